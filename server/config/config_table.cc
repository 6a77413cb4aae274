// The options' rows. Pure.
#include "server/config/config_table.h"

#include <limits>
#include <utility>

#include "server/config/config_rows.h"
#include "server/config/log_level.h"
#include "server/config/sizes.h"

namespace jangada::server {
namespace {

std::vector<Option> NodeRows() {
  return {
      {"data_dir",
       "path",
       "The directory for all data of this node; created if it does not exist.",
       FIELD(data_dir),
       0,
       0,
       nullptr,
       {},
       true},
      {"node.id", "number", "This node's id: unique in the cluster, and the same for ever.",
       FIELD(node.id), 1, std::numeric_limits<int32_t>::max()},
      {"node.rack", "name", "The rack or zone; replicas of a partition are spread over them.",
       FIELD(node.rack)},
      {"node.pod_name", "name",
       "The name of a StatefulSet's pod, such as jangada-0. It sets node.id to the pod's ordinal "
       "plus one.",
       FIELD(node.pod_name)},
      {"cluster.seed_nodes", "list of {id, address}",
       "The nodes that bootstrap the cluster, with their peer addresses; the same list on each of "
       "them. By default this node alone. On a command line: 1@host:port,2@host:port.",
       FIELD(cluster.seed_nodes)},
      {"cluster.join", "true or false",
       "This node is not a seed node: it was, or will be, admitted by `jangada node add`.",
       FIELD(cluster.join)},
      {"cluster.founded", "true or false",
       "This node's cluster exists, so with an empty data_dir the node waits for it and founds no "
       "other. `jangada node listen` sets it, and founds one all the same with --new-cluster.",
       FIELD(cluster.founded)},
      {"cluster.admit_new_nodes", "true or false",
       "A node with a new id and an empty data_dir joins without `jangada node add`. The same on "
       "all nodes.",
       FIELD(cluster.admit_new_nodes)},
      {"cluster.replace_lost_disks", "true or false",
       "A member that returns with an empty data_dir is refilled, if the controller and all its "
       "partitions can commit without it. Its old disk is then refused permanently. The same on "
       "all nodes.",
       FIELD(cluster.replace_lost_disks)},
      {"cluster.allow_second_cluster", "true or false",
       "A lone node without records serves clients although another cluster lists its id and "
       "address.",
       FIELD(cluster.allow_second_cluster)},
      {"cluster.finalize_upgrade_after_minutes", "minutes",
       "An upgrade is finalized once all nodes have been live on the new version for this long. "
       "The cluster then uses the new features, and no node can be downgraded. never: only "
       "`jangada cluster finalize-upgrade` finalizes. The same on all nodes.",
       FIELD(cluster.finalize_upgrade_after_minutes), 0, 52'560'000, "never"},
      {"shards", "threads",
       "Threads that own partitions; nodes may differ. 0 is 1, 2, 4 or 8, as far as the process "
       "may "
       "use so many cores. On two cores those two shards share a thread.",
       FIELD(shards), 0, 1024},
  };
}

std::vector<Option> ListenerRows() {
  return {
      {"grpc.listen", "host:port", "Where clients reach the gRPC API.", FIELD(grpc.listen)},
      {"grpc.advertised", "host:port",
       "The address advertised to clients; by default that of grpc.listen.",
       FIELD(grpc.advertised)},
      {"peer.listen", "host:port", "Where the other nodes reach this one.", FIELD(peer.listen)},
      {"peer.advertised", "host:port",
       "The address advertised to other nodes; by default that of peer.listen.",
       FIELD(peer.advertised)},
      {"http.listen", "host:port",
       "Where /metrics (for Prometheus), /healthz and /readyz are served over HTTP.",
       FIELD(http.listen)},
      {"http.advertised", "host:port",
       "The address advertised to HTTP clients; by default that of http.listen.",
       FIELD(http.advertised)},
  };
}

std::vector<Option> KafkaRows() {
  return {
      {"kafka.listen", "host:port", "Where clients that speak the Kafka protocol reach this node.",
       FIELD(kafka.listen)},
      {"kafka.advertised", "host:port",
       "The address advertised to Kafka clients; by default the host of peer.advertised with the "
       "port of kafka.listen.",
       FIELD(kafka.advertised)},
      OneOf({"kafka.protocol", "protocol",
             "Of kafka.listen: PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL. auto: TLS as "
             "tls.kafka_mode says, and SASL if security.authentication is on.",
             FIELD(kafka.protocol)},
            {"auto", "PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}),
      OneOf({"kafka.listeners", "list of {name, listen, advertised, protocol}",
             "Further listeners, such as one for clients outside a NAT. A client is told the other "
             "nodes' listeners of the same name. On a command line: "
             "NAME=PROTOCOL://listen/advertised, separated by commas.",
             FIELD(kafka.listeners)},
            {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}),
      {"kafka.auto_create_topics", "true or false",
       "A topic that a Kafka client asks for by name is created if it does not exist and the "
       "client allows it (producers do).",
       FIELD(kafka.auto_create_topics)},
      {"kafka.default_partitions", "number",
       "Partitions of a topic that a Kafka client creates without a partition count.",
       FIELD(kafka.default_partitions), 1, 10'000},
      {"kafka.default_replicas", "number",
       "Replicas of such a topic's partitions; it is created once that many nodes are live. auto: "
       "three, or as many as there are nodes.",
       FIELD(kafka.default_replicas), 1, 99, "auto"},
      {"kafka.idle_timeout_ms", "ms", "A connection that is idle for this long is closed.",
       FIELD(kafka.idle_timeout_ms), 1'000, 24 * kHourMs},
      {"kafka.max_connections", "number",
       "Kafka connections that this node takes; more are refused.", FIELD(kafka.max_connections), 1,
       1'000'000},
      {"kafka.max_connections_per_address", "number", "The same for the clients of one address.",
       FIELD(kafka.max_connections_per_address), 1, 1'000'000},
      {"kafka.max_request_bytes", "bytes",
       "The largest request that a Kafka client may send. Some put a batch for each partition into "
       "one; the topic's max.message.bytes bounds each batch.",
       FIELD(kafka.max_request_bytes), 64 * kKiB, kGiB},
  };
}

std::vector<Option> TopicsRows() {
  return {
      {"topics.default_retention_ms", "ms",
       "Written as retention.ms into each new topic that sets none, and into a topic whose "
       "retention.ms is reset; -1 keeps records for ever. Otherwise existing, internal, restored "
       "and mirrored topics do not get it. The same on all nodes.",
       FIELD(topics.default_retention_ms), -1, kMaxInt},
  };
}

std::vector<Option> GroupsRows() {
  return {
      {"groups.partitions", "number",
       "Partitions of the topic that keeps consumer groups and their offsets; read once, when the "
       "first group creates the topic.",
       FIELD(groups.partitions), 1, 1'000},
      {"groups.initial_rebalance_delay_ms", "ms",
       "An empty group waits this long for more members after its first, and again while more "
       "come.",
       FIELD(groups.initial_rebalance_delay_ms), 0, kHourMs},
      {"groups.min_session_timeout_ms", "ms",
       "The shortest session timeout that a member may request; a member that sends no heartbeat "
       "within its timeout is removed from its group.",
       FIELD(groups.min_session_timeout_ms), 1, kHourMs},
      {"groups.max_session_timeout_ms", "ms", "The longest.", FIELD(groups.max_session_timeout_ms),
       1, 24 * kHourMs},
      {"groups.consumer_session_timeout_ms", "ms",
       "The session timeout of Kafka consumers with group.protocol=consumer, which do not choose "
       "their own.",
       FIELD(groups.consumer_session_timeout_ms), 100, kHourMs},
      {"groups.max_members", "number", "Members of one group, at most.", FIELD(groups.max_members),
       1, 100'000},
      {"groups.offsets_retention_minutes", "minutes",
       "A group without members is deleted this long after it was last used, with its offsets.",
       FIELD(groups.offsets_retention_minutes), 1, 52'560'000},
      {"transactions.partitions", "number",
       "Partitions of the topic that keeps transactional ids; read once, when the first of them "
       "creates the topic.",
       FIELD(transactions.partitions), 1, 1'000},
      {"transactions.max_timeout_ms", "ms",
       "The longest time-out that a producer may request for its transactions; an open "
       "transaction holds readers back for so long at most.",
       FIELD(transactions.max_timeout_ms), 1, 24 * 24 * kHourMs},
      {"transactions.id_retention_minutes", "minutes",
       "A transactional id is forgotten this long after it was last used.",
       FIELD(transactions.id_retention_minutes), 1, 52'560'000},
  };
}

std::vector<Option> RaftRows() {
  return {
      {"raft.heartbeat_ms", "ms", "How often an idle leader sends heartbeats to its followers.",
       FIELD(raft.heartbeat_ms), kTickMs, kHourMs},
      {"raft.election_timeout_ms", "ms",
       "A follower waits between one and two of these for its leader before it stands for "
       "election. At least 3 heartbeats.",
       FIELD(raft.election_timeout_ms), kTickMs, kHourMs},
      {"raft.disk_stall_ms", "ms",
       "A leader whose disk has not finished a write for this long steps down.",
       FIELD(raft.disk_stall_ms), kTickMs, kHourMs},
      {"raft.max_inflight_bytes", "bytes",
       "Sent to one follower of one partition and not yet acknowledged, at most.",
       FIELD(raft.max_inflight_bytes), kMiB, kGiB},
      {"raft.max_uncommitted_bytes", "bytes",
       "Accepted for one partition and not yet replicated, at most; beyond it producers are told "
       "to "
       "slow down.",
       FIELD(raft.max_uncommitted_bytes), kMiB, 16 * kGiB},
  };
}

std::vector<Option> StorageRows() {
  return {
      {"storage.min_free_bytes", "bytes",
       "With less free space than this the node refuses to append; it still votes, trims, deletes "
       "and serves reads. auto: 1 GiB or 5 % of the file system, whichever is less.",
       FIELD(storage.min_free_bytes), 0, kMaxInt, "auto"},
      {"storage.reserve_space", "true or false",
       "The node takes disk space ahead of need, above all for its ballast. Turn it off only for "
       "throwaway nodes: without ballast, a node exits when others fill its disk.",
       FIELD(storage.reserve_space)},
      {"storage.checkpoint_bytes", "bytes",
       "A replica writes a checkpoint after this much of its log: what a restart replays at most.",
       FIELD(storage.checkpoint_bytes), kMiB, kTiB},
      {"storage.cache_bytes", "bytes", "Recent entries kept in memory, for the whole node.",
       FIELD(storage.cache_bytes), kMiB, kTiB},
      {"storage.page_cache_bytes", "bytes",
       "How much of what the node wrote last stays in the kernel's page cache. Older records are "
       "read from the disk. auto: 1/32 of the node's memory. 0: the kernel decides, and writes "
       "cost more.",
       FIELD(storage.page_cache_bytes), 0, kMaxInt, "auto"},
      {"storage.scrub_interval_hours", "hours",
       "How often the node reads all that it stores, slowly, to find and repair damage. 0: only "
       "on `jangada node scrub`.",
       FIELD(storage.scrub_interval_hours), 0, 8'760},
      {"storage.erase_within_hours", "hours",
       "How soon the bytes of purged, trimmed and expired records are gone from every file of the "
       "node. `jangada node erase` does it now.",
       FIELD(storage.erase_within_hours), 1, 8'760},
      {"compaction.max_bytes_per_second", "bytes",
       "How fast the node reads and rewrites compacted topics. 0: no limit.",
       FIELD(compaction.max_bytes_per_second), 0, kTiB},
      {"compaction.memory_bytes", "bytes",
       "The cleaner's memory for keys; what does not fit goes to scratch files. The default "
       "shrinks "
       "to 1/32 of the node's memory.",
       FIELD(compaction.memory_bytes), kMiB, kTiB},
      {"trash.retention_ms", "ms",
       "How long `jangada topic undelete` can bring a deleted topic back; 0 erases deleted topics "
       "at once. The same on all nodes.",
       FIELD(trash.retention_ms), 0, 8'760 * kHourMs},
      {"trash.min_free_bytes", "bytes",
       "Deleted topics are erased early, oldest first, while a node that holds them has less free "
       "space than this. auto: 10 GiB or 10 % of the file system, whichever is less, plus "
       "storage.min_free_bytes if that is set. The same on all nodes.",
       FIELD(trash.min_free_bytes), 0, kMaxInt, "auto"},
      {"limits.max_request_bytes", "bytes", "The largest request that a gRPC client may send.",
       FIELD(limits.max_request_bytes), 64 * kKiB, kGiB},
  };
}

std::vector<Option> ObjectStorageRows() {
  return {
      {"object_storage.url", "s3://BUCKET[/PREFIX]",
       "The bucket that holds the cluster's continuous backup and the old records of tiered "
       "topics. The same on all nodes. To end a backup on purpose, write disabled.",
       FIELD(object_storage.url)},
      {"object_storage.endpoint", "URL",
       "The S3 server, as https://HOST[:PORT]. By default Amazon S3 in the region.",
       FIELD(object_storage.endpoint)},
      {"object_storage.region", "name",
       "The bucket's region. By default AWS_REGION, AWS_DEFAULT_REGION, or us-east-1.",
       FIELD(object_storage.region)},
      OneOf({"object_storage.addressing", "auto, path or virtual",
             "Whether requests name the bucket in their path or in the host's name. auto: in the "
             "path if object_storage.endpoint is set or the bucket's name has a dot.",
             FIELD(object_storage.addressing)},
            {"auto", "path", "virtual"}),
      {"object_storage.ca_file", "path",
       "The authorities (PEM) that the S3 server and the token service are checked against. By "
       "default the system's.",
       FIELD(object_storage.ca_file)},
      {"object_storage.proxy", "URL",
       "The proxy for the bucket, as http://HOST:PORT. By default https_proxy, http_proxy and "
       "no_proxy apply; only they may hold a password.",
       FIELD(object_storage.proxy)},
      {"object_storage.credentials_file", "path",
       "The bucket's keys, in the format of AWS's credentials file; read again when it changes. By "
       "default the node takes AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or else AWS_ROLE_ARN "
       "and AWS_WEB_IDENTITY_TOKEN_FILE.",
       FIELD(object_storage.credentials_file)},
      {"object_storage.sts_endpoint", "URL",
       "Where a web identity token is exchanged for credentials. By default Amazon's STS in the "
       "region for Amazon S3, and object_storage.endpoint for another server.",
       FIELD(object_storage.sts_endpoint)},
      {"object_storage.instance_metadata_url", "URL",
       "The instance metadata service (IMDSv2) that gives credentials if nothing else does: "
       "http://169.254.169.254 on EC2. By default it is never asked.",
       FIELD(object_storage.instance_metadata_url)},
      {"object_storage.interval_ms", "ms",
       "How often each node uploads its newest records, offsets and queue states: about what a "
       "restore loses.",
       FIELD(object_storage.interval_ms), 50, kHourMs},
      {"object_storage.chunk_bytes", "bytes",
       "A partition's records are uploaded as one chunk once it has gathered this much.",
       FIELD(object_storage.chunk_bytes), 16 * kKiB, 64 * kMiB},
      {"object_storage.chunk_age_ms", "ms",
       "A partition with fewer records uploads them as a chunk after this long.",
       FIELD(object_storage.chunk_age_ms), 100, 8'760 * kHourMs},
      {"object_storage.delete_delay_ms", "ms",
       "How long an object stays after the cluster has stopped needing it: how far back in time a "
       "restore can go. The same on all nodes.",
       FIELD(object_storage.delete_delay_ms), 100, 8'760 * kHourMs},
      {"object_storage.erase_within_hours", "hours",
       "How soon purged, trimmed and expired records are gone from the bucket. At least 4 times "
       "object_storage.delete_delay_ms.",
       FIELD(object_storage.erase_within_hours), 8, 87'600},
      {"object_storage.max_bytes_per_second", "bytes",
       "How fast each node uploads chunks. 0: no limit.",
       FIELD(object_storage.max_bytes_per_second), 0, kTiB},
      {"object_storage.cache_bytes", "bytes",
       "Records read from the bucket that are kept in memory, for the whole node.",
       FIELD(object_storage.cache_bytes), 32 * kMiB, kTiB},
  };
}

std::vector<Option> WatchRows() {
  return {
      {"metrics.per_partition", "true or false",
       "Adds series of each partition to /metrics: log start, high watermark, lag. A node with "
       "thousands of partitions then has thousands of series.",
       FIELD(metrics.per_partition)},
      {"status.external_listeners", "list of names",
       "Listeners whose advertised address nodes cannot reach by design, as behind NAT, so that "
       "`jangada status` does not try it: kafka, grpc, http, or names of kafka.listeners.",
       FIELD(status.external_listeners)},
      {"console.enabled", "true or false",
       "Serves the web console and its JSON API at http.listen. Unless that is a loopback address, "
       "the console also needs console.password_file.",
       FIELD(console.enabled)},
      {"console.password_file", "path",
       "A file with the console's password, 12 characters or more; read when the node starts. With "
       "it the console is served at any address, and always asks for the password.",
       FIELD(console.password_file)},
      {"log.level",
       "level",
       "How much is logged: trace, debug, info, warn or error.",
       FIELD(log.level),
       0,
       0,
       nullptr,
       {kLogLevels.begin(), kLogLevels.end()}},
      {"log.file", "path",
       "Where the log goes; by default to stderr. The node reopens the file on SIGHUP.",
       FIELD(log.file)},
  };
}

}  // namespace

const std::vector<Option>& OptionTable() {
  static const std::vector<Option> table = [] {
    std::vector<Option> rows;
    for (auto* section :
         {NodeRows, ListenerRows, KafkaRows, TlsRows, SecurityRows, OidcRows, TopicsRows,
          GroupsRows, RaftRows, StorageRows, ObjectStorageRows, WatchRows}) {
      for (Option& row : section()) rows.push_back(std::move(row));
    }
    return rows;
  }();
  return table;
}

}  // namespace jangada::server
