# Every option of jangada-server, each at its default. Start with `jangada-server --config FILE`; an option may
# also be given as `--set key=value`, with dots between the levels: --set raft.heartbeat_ms=100.
# A test keeps this file equal to what the program knows.

# The directory for all data of this node; created if it does not exist.
# Unit: path; default: ./data
data_dir: ./data

node:
  # This node's id: unique in the cluster, and the same for ever.
  # Unit: number; default: 1
  id: 1

  # The rack or zone; replicas of a partition are spread over them.
  # Unit: name; default: none
  rack: ""

  # The name of a StatefulSet's pod, such as jangada-0. It sets node.id to the pod's ordinal plus
  # one.
  # Unit: name; default: none
  pod_name: ""

cluster:
  # The nodes that bootstrap the cluster, with their peer addresses; the same list on each of them.
  # By default this node alone. On a command line: 1@host:port,2@host:port.
  # Unit: list of {id, address}; default: none
  seed_nodes: []

  # This node is not a seed node: it was, or will be, admitted by `jangada node add`.
  # Unit: true or false; default: false
  join: false

  # This node's cluster exists, so with an empty data_dir the node waits for it and founds no other.
  # `jangada node listen` sets it, and founds one all the same with --new-cluster.
  # Unit: true or false; default: false
  founded: false

  # A node with a new id and an empty data_dir joins without `jangada node add`. The same on all
  # nodes.
  # Unit: true or false; default: false
  admit_new_nodes: false

  # A member that returns with an empty data_dir is refilled, if the controller and all its
  # partitions can commit without it. Its old disk is then refused permanently. The same on all
  # nodes.
  # Unit: true or false; default: false
  replace_lost_disks: false

  # A lone node without records serves clients although another cluster lists its id and address.
  # Unit: true or false; default: false
  allow_second_cluster: false

  # An upgrade is finalized once all nodes have been live on the new version for this long. The
  # cluster then uses the new features, and no node can be downgraded. never: only `jangada cluster
  # finalize-upgrade` finalizes. The same on all nodes.
  # Unit: minutes; default: 1440
  finalize_upgrade_after_minutes: 1440

# Threads that own partitions; nodes may differ. 0 is 1, 2, 4 or 8, as far as the process may use so many
# cores. On two cores those two shards share a thread.
# Unit: threads; default: 0
shards: 0

grpc:
  # Where clients reach the gRPC API.
  # Unit: host:port; default: 127.0.0.1:7092
  listen: 127.0.0.1:7092

  # The address advertised to clients; by default that of grpc.listen.
  # Unit: host:port; default: none
  advertised: ""

peer:
  # Where the other nodes reach this one.
  # Unit: host:port; default: 127.0.0.1:6092
  listen: 127.0.0.1:6092

  # The address advertised to other nodes; by default that of peer.listen.
  # Unit: host:port; default: none
  advertised: ""

http:
  # Where /metrics (for Prometheus), /healthz and /readyz are served over HTTP.
  # Unit: host:port; default: 127.0.0.1:8092
  listen: 127.0.0.1:8092

  # The address advertised to HTTP clients; by default that of http.listen.
  # Unit: host:port; default: none
  advertised: ""

kafka:
  # Where clients that speak the Kafka protocol reach this node.
  # Unit: host:port; default: 127.0.0.1:9092
  listen: 127.0.0.1:9092

  # The address advertised to Kafka clients; by default the host of peer.advertised with the port of
  # kafka.listen.
  # Unit: host:port; default: none
  advertised: ""

  # Of kafka.listen: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. auto: TLS as tls.kafka_mode says,
  # and SASL if security.authentication is on.
  # Unit: protocol; default: auto
  protocol: auto

  # Further listeners, such as one for clients outside a NAT. A client is told the other nodes'
  # listeners of the same name. On a command line: NAME=PROTOCOL://listen/advertised, separated by
  # commas.
  # Unit: list of {name, listen, advertised, protocol}; default: none
  listeners: []

  # A topic that a Kafka client asks for by name is created if it does not exist and the client
  # allows it (producers do).
  # Unit: true or false; default: true
  auto_create_topics: true

  # Partitions of a topic that a Kafka client creates without a partition count.
  # Unit: number; default: 1
  default_partitions: 1

  # Replicas of such a topic's partitions; it is created once that many nodes are live. auto: three,
  # or as many as there are nodes.
  # Unit: number; default: auto
  default_replicas: auto

  # A connection that is idle for this long is closed.
  # Unit: ms; default: 600000
  idle_timeout_ms: 600000

  # Kafka connections that this node takes; more are refused.
  # Unit: number; default: 10000
  max_connections: 10000

  # The same for the clients of one address.
  # Unit: number; default: 5000
  max_connections_per_address: 5000

  # The largest request that a Kafka client may send. Some put a batch for each partition into one;
  # the topic's max.message.bytes bounds each batch.
  # Unit: bytes; default: 104857600
  max_request_bytes: 104857600

tls:
  # A directory with tls.crt, tls.key and ca.crt, as `jangada cert create` makes one for each node. New
  # connections use changed files without a restart.
  # Unit: path; default: none
  dir: ""

  # The node's certificate and then its intermediates, in PEM; by default tls.crt in tls.dir.
  # Unit: path; default: none
  certificate_file: ""

  # Its private key, in PEM without a passphrase; by default tls.key in tls.dir.
  # Unit: path; default: none
  key_file: ""

  # The authorities that sign the certificates of nodes and clients, in PEM; by default ca.crt in
  # tls.dir.
  # Unit: path; default: none
  ca_file: ""

  # TLS between nodes, and the default of the other ports: off, transition (TLS and plaintext) or
  # required. auto: required if the node has a certificate.
  # Unit: mode; default: auto
  mode: auto

  # Of grpc.listen: transition or required. auto: as tls.mode.
  # Unit: mode; default: auto
  grpc_mode: auto

  # Of kafka.listen: off, transition or required. auto: as tls.mode.
  # Unit: mode; default: auto
  kafka_mode: auto

  # Of http.listen: off, transition or required. auto: as tls.mode.
  # Unit: mode; default: auto
  http_mode: auto

  # Whether Kafka and gRPC clients show a certificate over TLS: none, requested or required.
  # Unit: word; default: requested
  client_certificates: requested

  # The same for the HTTP port: none or required.
  # Unit: word; default: none
  http_client_certificates: none

  # The subjects of the nodes' certificates, separated by semicolons; * stands for any text within
  # one attribute. Whoever has such a certificate may do everything.
  # Unit: list of subjects; default: CN=*,OU=jangada-nodes
  node_subjects: CN=*,OU=jangada-nodes

security:
  # Clients must authenticate, by password or by certificate. Needs the node's certificate.
  # Unit: true or false; default: false
  authentication: false

  # Clients may do only what an ACL allows; with false every client may do everything. Needs
  # security.authentication, and must be set where that is on.
  # Unit: true or false; default: false
  # acls: true

  # Who may do everything, separated by semicolons; by default the administrator of `jangada cert
  # create`.
  # Unit: list of principals; default: User:CN=admin,OU=jangada-admins
  super_users: User:CN=admin,OU=jangada-admins

  # A resource without any ACL is open to every client that is let in.
  # Unit: true or false; default: false
  allow_everyone_if_no_acl: false

  # The SASL mechanisms that Kafka clients may use. With oidc.issuer OAUTHBEARER is always among
  # them.
  # Unit: list of mechanisms; default: SCRAM-SHA-256;SCRAM-SHA-512;PLAIN
  sasl_mechanisms: SCRAM-SHA-256;SCRAM-SHA-512;PLAIN

  # How a certificate's subject becomes a user's name, as in Kafka's ssl.principal.mapping.rules.
  # DEFAULT: the whole subject.
  # Unit: rules; default: DEFAULT
  principal_mapping_rules: DEFAULT

  # A Kafka client that uses SASL must authenticate again within this time; 0 is never.
  # Unit: ms; default: 0
  session_lifetime_ms: 0

  # How long the token is valid that a gRPC client gets for its password.
  # Unit: ms; default: 900000
  token_lifetime_ms: 900000

  # The audit log. By default audit.log in data_dir if security.authentication is on, else none.
  # Unit: path; default: none
  audit_file: ""

  # Bounds the audit log; its oldest lines are dropped.
  # Unit: bytes; default: 67108864
  audit_max_bytes: 67108864

# Lets clients in that do not authenticate, as User:ANONYMOUS. A node that listens beyond loopback
# needs this or security.authentication.
# Unit: true or false; default: false
allow_anonymous: false

oidc:
  # An identity provider whose tokens name clients, exactly as the claim `iss` spells it. Needs
  # security.authentication.
  # Unit: URL; default: none
  issuer: ""

  # A token's claim `aud` must hold one of these. Required with oidc.issuer.
  # Unit: list of names; default: none
  audience: []

  # The claim that names the client.
  # Unit: claim; default: sub
  principal_claim: sub

  # The claim that lists its groups; dots lead into objects. Empty: tokens have no groups.
  # Unit: claim; default: groups
  groups_claim: groups

  # Sets the provider's names apart from all others, as in User:oidc:alice and Group:oidc:ops. With
  # `none` a token can name a local user.
  # Unit: name and colon; default: oidc:
  prefix: "oidc:"

  # Where the provider's keys are. By default its discovery document says so.
  # Unit: URL; default: none
  keys_url: ""

  # The provider's keys as a JWK set, for a node that cannot reach it.
  # Unit: path; default: none
  keys_file: ""

  # The authorities of the provider's certificate. By default the system's.
  # Unit: path; default: none
  ca_file: ""

  # A token with which the node asks for the keys, as Kubernetes requires.
  # Unit: path; default: none
  bearer_token_file: ""

  # Up to seven further providers, each with the nine options above. On a command line: [{issuer:
  # 'URL', audience: NAME, prefix: 'k8s:'}].
  # Unit: list of {issuer, audience, prefix, ...}; default: none
  more_issuers: []

  # How often keys are fetched, and so how long a withdrawn key is still accepted.
  # Unit: ms; default: 300000
  keys_refresh_ms: 300000

  # The scopes that the console and `jangada login` ask oidc.issuer for, separated by spaces.
  # Unit: words; default: openid
  scopes: openid

  # The public client at oidc.issuer as which `jangada login` acts.
  # Unit: name; default: none
  cli_client_id: ""

  # The client at oidc.issuer as which the console signs people in. Empty: it asks for a user's
  # password.
  # Unit: name; default: none
  console_client_id: ""

  # That client's secret, unless it is a public one.
  # Unit: path; default: none
  console_client_secret_file: ""

  # Where browsers reach this node's console, if a proxy stands before it.
  # Unit: URL; default: none
  console_url: ""

topics:
  # Written as retention.ms into each new topic that sets none, and into a topic whose retention.ms
  # is reset; -1 keeps records for ever. Otherwise existing, internal, restored and mirrored topics
  # do not get it. The same on all nodes.
  # Unit: ms; default: none
  default_retention_ms: ""

groups:
  # Partitions of the topic that keeps consumer groups and their offsets; read once, when the first
  # group creates the topic.
  # Unit: number; default: 16
  partitions: 16

  # An empty group waits this long for more members after its first, and again while more come.
  # Unit: ms; default: 3000
  initial_rebalance_delay_ms: 3000

  # The shortest session timeout that a member may request; a member that sends no heartbeat within
  # its timeout is removed from its group.
  # Unit: ms; default: 6000
  min_session_timeout_ms: 6000

  # The longest.
  # Unit: ms; default: 1800000
  max_session_timeout_ms: 1800000

  # The session timeout of Kafka consumers with group.protocol=consumer, which do not choose their
  # own.
  # Unit: ms; default: 45000
  consumer_session_timeout_ms: 45000

  # Members of one group, at most.
  # Unit: number; default: 1000
  max_members: 1000

  # A group without members is deleted this long after it was last used, with its offsets.
  # Unit: minutes; default: 10080
  offsets_retention_minutes: 10080

transactions:
  # Partitions of the topic that keeps transactional ids; read once, when the first of them creates
  # the topic.
  # Unit: number; default: 16
  partitions: 16

  # The longest time-out that a producer may request for its transactions; an open transaction holds
  # readers back for so long at most.
  # Unit: ms; default: 900000
  max_timeout_ms: 900000

  # A transactional id is forgotten this long after it was last used.
  # Unit: minutes; default: 10080
  id_retention_minutes: 10080

raft:
  # How often an idle leader sends heartbeats to its followers.
  # Unit: ms; default: 100
  heartbeat_ms: 100

  # A follower waits between one and two of these for its leader before it stands for election. At
  # least 3 heartbeats.
  # Unit: ms; default: 500
  election_timeout_ms: 500

  # A leader whose disk has not finished a write for this long steps down.
  # Unit: ms; default: 3000
  disk_stall_ms: 3000

  # Sent to one follower of one partition and not yet acknowledged, at most.
  # Unit: bytes; default: 16777216
  max_inflight_bytes: 16777216

  # Accepted for one partition and not yet replicated, at most; beyond it producers are told to slow
  # down.
  # Unit: bytes; default: 67108864
  max_uncommitted_bytes: 67108864

storage:
  # With less free space than this the node refuses to append; it still votes, trims, deletes and
  # serves reads. auto: 1 GiB or 5 % of the file system, whichever is less.
  # Unit: bytes; default: auto
  min_free_bytes: auto

  # The node takes disk space ahead of need, above all for its ballast. Turn it off only for
  # throwaway nodes: without ballast, a node exits when others fill its disk.
  # Unit: true or false; default: true
  reserve_space: true

  # A replica writes a checkpoint after this much of its log: what a restart replays at most.
  # Unit: bytes; default: 67108864
  checkpoint_bytes: 67108864

  # Recent entries kept in memory, for the whole node.
  # Unit: bytes; default: 67108864
  cache_bytes: 67108864

  # How much of what the node wrote last stays in the kernel's page cache. Older records are read
  # from the disk. auto: 1/32 of the node's memory. 0: the kernel decides, and writes cost more.
  # Unit: bytes; default: auto
  page_cache_bytes: auto

  # How often the node reads all that it stores, slowly, to find and repair damage. 0: only on
  # `jangada node scrub`.
  # Unit: hours; default: 168
  scrub_interval_hours: 168

  # How soon the bytes of purged, trimmed and expired records are gone from every file of the node.
  # `jangada node erase` does it now.
  # Unit: hours; default: 24
  erase_within_hours: 24

compaction:
  # How fast the node reads and rewrites compacted topics. 0: no limit.
  # Unit: bytes; default: 134217728
  max_bytes_per_second: 134217728

  # The cleaner's memory for keys; what does not fit goes to scratch files. The default shrinks to
  # 1/32 of the node's memory.
  # Unit: bytes; default: 50331648
  memory_bytes: 50331648

trash:
  # How long `jangada topic undelete` can bring a deleted topic back; 0 erases deleted topics at
  # once. The same on all nodes.
  # Unit: ms; default: 86400000
  retention_ms: 86400000

  # Deleted topics are erased early, oldest first, while a node that holds them has less free space
  # than this. auto: 10 GiB or 10 % of the file system, whichever is less, plus
  # storage.min_free_bytes if that is set. The same on all nodes.
  # Unit: bytes; default: auto
  min_free_bytes: auto

limits:
  # The largest request that a gRPC client may send.
  # Unit: bytes; default: 16777216
  max_request_bytes: 16777216

object_storage:
  # The bucket that holds the cluster's continuous backup and the old records of tiered topics. The
  # same on all nodes. To end a backup on purpose, write disabled.
  # Unit: s3://BUCKET[/PREFIX]; default: none
  url: ""

  # The S3 server, as https://HOST[:PORT]. By default Amazon S3 in the region.
  # Unit: URL; default: none
  endpoint: ""

  # The bucket's region. By default AWS_REGION, AWS_DEFAULT_REGION, or us-east-1.
  # Unit: name; default: none
  region: ""

  # Whether requests name the bucket in their path or in the host's name. auto: in the path if
  # object_storage.endpoint is set or the bucket's name has a dot.
  # Unit: auto, path or virtual; default: auto
  addressing: auto

  # The authorities (PEM) that the S3 server and the token service are checked against. By default
  # the system's.
  # Unit: path; default: none
  ca_file: ""

  # The proxy for the bucket, as http://HOST:PORT. By default https_proxy, http_proxy and no_proxy
  # apply; only they may hold a password.
  # Unit: URL; default: none
  proxy: ""

  # The bucket's keys, in the format of AWS's credentials file; read again when it changes. By
  # default the node takes AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or else AWS_ROLE_ARN and
  # AWS_WEB_IDENTITY_TOKEN_FILE.
  # Unit: path; default: none
  credentials_file: ""

  # Where a web identity token is exchanged for credentials. By default Amazon's STS in the region
  # for Amazon S3, and object_storage.endpoint for another server.
  # Unit: URL; default: none
  sts_endpoint: ""

  # The instance metadata service (IMDSv2) that gives credentials if nothing else does:
  # http://169.254.169.254 on EC2. By default it is never asked.
  # Unit: URL; default: none
  instance_metadata_url: ""

  # How often each node uploads its newest records, offsets and queue states: about what a restore
  # loses.
  # Unit: ms; default: 5000
  interval_ms: 5000

  # A partition's records are uploaded as one chunk once it has gathered this much.
  # Unit: bytes; default: 33554432
  chunk_bytes: 33554432

  # A partition with fewer records uploads them as a chunk after this long.
  # Unit: ms; default: 3600000
  chunk_age_ms: 3600000

  # How long an object stays after the cluster has stopped needing it: how far back in time a
  # restore can go. The same on all nodes.
  # Unit: ms; default: 86400000
  delete_delay_ms: 86400000

  # How soon purged, trimmed and expired records are gone from the bucket. At least 4 times
  # object_storage.delete_delay_ms.
  # Unit: hours; default: 720
  erase_within_hours: 720

  # How fast each node uploads chunks. 0: no limit.
  # Unit: bytes; default: 0
  max_bytes_per_second: 0

  # Records read from the bucket that are kept in memory, for the whole node.
  # Unit: bytes; default: 134217728
  cache_bytes: 134217728

metrics:
  # Adds series of each partition to /metrics: log start, high watermark, lag. A node with thousands
  # of partitions then has thousands of series.
  # Unit: true or false; default: false
  per_partition: false

status:
  # Listeners whose advertised address nodes cannot reach by design, as behind NAT, so that `jangada
  # status` does not try it: kafka, grpc, http, or names of kafka.listeners.
  # Unit: list of names; default: none
  external_listeners: []

console:
  # Serves the web console and its JSON API at http.listen. Unless that is a loopback address, the
  # console also needs console.password_file.
  # Unit: true or false; default: true
  enabled: true

  # A file with the console's password, 12 characters or more; read when the node starts. With it
  # the console is served at any address, and always asks for the password.
  # Unit: path; default: none
  password_file: ""

log:
  # How much is logged: trace, debug, info, warn or error.
  # Unit: level; default: info
  level: info

  # Where the log goes; by default to stderr. The node reopens the file on SIGHUP.
  # Unit: path; default: none
  file: ""
