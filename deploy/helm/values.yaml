# The values of the chart; docs/kubernetes.md says how they are used. Choose either allowAnonymous or tls.

# The number of nodes. Raise it to grow. Remove the nodes from the cluster before you lower it.
replicas: 3

image:
  repository: localhost/jangada
  tag: ""  # by default the chart's appVersion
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

# A new pod joins, and a pod with an empty volume is refilled, without a command.
admitNewNodes: true
replaceLostDisks: true

# Further options of the server, with dots: {kafka.auto_create_topics: false}. A change restarts the pods one by one.
config: {}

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
  host: ""  # where clients find a pod's Service; {pod} stands for the pod's name
  firstNodePort: 30092  # of pod 0; each further pod has the next
  annotations: {}  # of each pod's Service, also with {pod}
  bootstrapAnnotations: {}
  sourceRanges: []  # that a LoadBalancer lets in; by default all

# For the Prometheus operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}

podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

clusterDomain: cluster.local
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
