# The values of the chart; docs/operate/kubernetes.md says how they are used. Choose either allowAnonymous or tls.

# For the `condition` of a chart that depends on this one. This chart does not read it.
enabled: true

# The name of the StatefulSet and the Services; by default the release's, with "-jangada" unless that is part of it.
# Choose it when you install: another name is another cluster, with empty volumes.
fullnameOverride: ""

# The number of nodes. Raise it to grow. Remove the nodes from the cluster before you lower it.
replicas: 3

image:
  repository: localhost/jangada
  tag: ""  # by default the chart's appVersion
  digest: ""  # sha256:...; it decides which image runs, whatever the tag
  pullPolicy: IfNotPresent
  pullSecrets: []  # names of Secrets

# Whoever reaches the ports may do everything.
allowAnonymous: false

# TLS on all ports and, unless allowAnonymous is set, authentication and ACLs.
tls:
  secret: ""  # holds tls.crt, tls.key and ca.crt for all nodes
  issuerRef: {}  # or {name, kind}: the chart asks cert-manager for that Secret

# A super user that a Job creates once. It needs tls.
firstUser:
  name: admin
  passwordSecret: ""  # holds the key `password`

# With allowAnonymous the console needs a password of 12 characters or more; otherwise it asks for a user.
console:
  passwordSecret: ""  # holds the key `password`

# Clients may log in with the tokens of an identity provider. It needs tls.
# A file is {secret: NAME} or, unless it is confidential, {configMap: NAME}; add `key` if the object has another.
oidc:
  issuer: ""  # exactly as the claim `iss` spells it
  audience: ""  # a name, or a list of names
  principalClaim: sub
  groupsClaim: groups  # empty: tokens have no groups
  prefix: "oidc:"  # of its principals and groups, as in User:oidc:alice
  keysUrl: ""  # by default the provider's discovery document says where its keys are
  keys: {}  # or a file with them, key `keys.json`
  ca: {}  # a file with the authorities of the provider's certificate, key `ca.crt`; by default the system's
  bearerToken: {}  # a file with a token with which the nodes ask for the keys, key `token`
  moreIssuers: []  # each with the nine values above, of which issuer, audience and prefix are required
  keysRefreshMs: null  # by default five minutes
  scopes: ""  # that the console and `jangada login` ask for; by default openid
  cliClientId: ""  # the public client of `jangada login`
  console:
    clientId: ""  # with it the console signs people in at the provider
    clientSecret: {}  # a file, key `client-secret`, unless the client is a public one
    url: ""  # where browsers reach the console, if a proxy stands before it
  # Trusts the service accounts of this Kubernetes cluster, with or without the issuers above.
  serviceAccounts:
    enabled: false
    issuer: ""  # by default https://kubernetes.default.svc.cluster.local, with clusterDomain
    audience: jangada  # that a pod names when it mounts a token
    prefix: "k8s:"

# A bucket for the continuous backup and for tiered topics. Its other options go under `config`.
objectStorage:
  url: ""  # s3://BUCKET[/PREFIX], or disabled to end a backup on purpose
  endpoint: ""  # https://HOST[:PORT]; by default Amazon S3
  region: ""
  ca: {}  # a file as under `oidc` with the authorities of the server's certificate, key `ca.crt`; by default the system's
  # Choose one of these two, or give the nodes credentials by extraEnv or config.
  credentials: {}  # {secret: NAME} with a file in the format of AWS's credentials, key `credentials`
  webIdentity:  # the nodes exchange a token of their service account for credentials
    roleArn: ""
    audience: sts.amazonaws.com

# A Deployment that copies topics from Kafka or another Jangada: docs/operate/mirroring.md.
mirror:
  sourceSecret: ""  # holds source.properties, and the files that it names below /etc/jangada-source
  topics: ".*"
  exclude: ""  # topics that are left out
  groups: ".*"  # empty: none
  resources:
    requests: {cpu: 100m, memory: 256Mi}
    limits: {memory: 1Gi}

# A Job that runs `jangada apply`: docs/operate/kubernetes.md#topics-and-acls-from-a-file.
apply:
  file: ""  # the file's text, as from --set-file apply.file=cluster.yaml
  confirm: ""  # the SHA-256 of a file whose changes need --yes; it confirms no other file

# A new pod joins, and a pod with an empty volume is refilled, without a command.
admitNewNodes: true
replaceLostDisks: true

# Further options of the server, nested or with dots: {kafka.auto_create_topics: false}. A change restarts the pods.
config: {}

# Further variables of the nodes' containers: {name, value} or {name, valueFrom}.
extraEnv: []

rollout:
  # auto: pods restart one by one, but `helm upgrade` restarts none while a pod is down.
  # RollingUpdate: they restart even then. OnDelete: a pod changes only when you delete it.
  strategy: auto
  # The API server refuses a change that would restart pods while one is down, also from Argo CD, kubectl and
  # `helm rollback`, and pauses a rollout during which a pod fails. Needs Kubernetes 1.30, and the right to create a
  # ValidatingAdmissionPolicy.
  admissionPolicy: false

# Kubernetes cannot change these two once the StatefulSet exists.
storage:
  size: 20Gi
  className: ""  # by default the cluster's

resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# preferred or required
spread:
  zones: preferred
  machines: preferred

# A pod's rack is its label topology.kubernetes.io/zone. Where Kubernetes does not copy that label from the machine,
# name an image with sh and kubectl: an init container then reads it, with the right to get Node objects.
rack:
  lookupImage: ""

# Access from outside Kubernetes: a Service for each pod, and one for the first connection and for gRPC.
external:
  type: ""  # NodePort or LoadBalancer
  host: ""  # where clients find a pod's Service; {pod} or __pod__ stands for the pod's name
  firstNodePort: 30092  # of pod 0; each further pod has the next
  annotations: {}  # of each pod's Service, also with {pod}
  bootstrapAnnotations: {}
  sourceRanges: []  # that a LoadBalancer lets in; by default all

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  clientCertificateSecret: ""  # holds tls.crt and tls.key, for tls.http_client_certificates: required

# The alert rules, for this cluster alone. They need serviceMonitor.
prometheusRule:
  enabled: false
  labels: {}  # of the object, by which Prometheus selects it
  alertLabels: {}  # of each alert, by which Alertmanager routes it
  disabled: []  # names of alerts

# Only the nodes reach the peer port. Each list has entries as in a NetworkPolicy's `from`; an empty one admits everyone.
networkPolicy:
  enabled: false
  clients: []  # Kafka and gRPC
  http: []  # metrics and the console
  external: []  # with external.type: the external Kafka listener, and gRPC

podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
nodeSelector: {}
affinity: {}  # the chart adds the term of spread.machines
tolerations: []
priorityClassName: ""
