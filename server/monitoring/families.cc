#include "server/monitoring/families.h"

#include <algorithm>
#include <string>

#include "base/version.h"
#include "server/monitoring/compaction_families.h"
#include "server/monitoring/fetch_families.h"
#include "server/monitoring/group_families.h"
#include "server/monitoring/mirror_families.h"
#include "server/monitoring/port_families.h"
#include "server/monitoring/queue_families.h"
#include "server/monitoring/quota_families.h"
#include "server/monitoring/shard_families.h"
#include "server/monitoring/transaction_families.h"

namespace jangada::server {
namespace {

using Families = std::vector<Family>;

constexpr double kUsPerSecond = 1e6;
constexpr double kMillisPerSecond = 1e3;

Family& Counter(Families& out, const char* name, const char* help) {
  return out.emplace_back(name, MetricType::kCounter, help);
}
Family& Gauge(Families& out, const char* name, const char* help) {
  return out.emplace_back(name, MetricType::kGauge, help);
}
Family& Histogram(Families& out, const char* name, const char* help) {
  return out.emplace_back(name, MetricType::kHistogram, help);
}

double Number(uint64_t value) { return static_cast<double>(value); }
double Number(int64_t value) { return static_cast<double>(value); }
double Number(bool value) { return value ? 1 : 0; }

Labels PeerLabel(NodeId peer) { return {{"peer", std::to_string(peer.value())}}; }

// ---- the node and its process ----

void AddNode(const NodeStats& stats, Families& out) {
  Gauge(out, "jangada_build_info", "Always 1; the labels say which node and which version this is.")
      .Add({{"version", std::string(Version())}, {"node", std::to_string(stats.node.value())}}, 1);
  Gauge(out, "jangada_ready", "1 if the node is ready for work, as /readyz says.")
      .Add(Number(stats.ready));
  Gauge(out, "jangada_draining", "1 while the node is being stopped.")
      .Add(Number(stats.condition.draining));
  Gauge(out, "jangada_bad_link", "1 while the node avoids leading because its link keeps stalling.")
      .Add(Number(stats.condition.bad_link));
  Gauge(out, "jangada_uptime_seconds", "Time since the node's process began.")
      .Add(stats.uptime_seconds);
  Gauge(out, "jangada_clock_ahead_seconds",
        "By how much this node's clock is ahead of most nodes'; negative: behind.")
      .Add(Number(stats.clock_ahead_ms) / kMillisPerSecond);
  Family& connections = Gauge(out, "jangada_connections",
                              "Established connections, by listener: gRPC, Kafka, peer and HTTP.");
  for (const auto& [api, count] : stats.connections) {
    connections.Add({{"door", api}}, Number(count));
  }
  Family& troubles =
      Counter(out, "jangada_troubles_total",
              "Times that the node refused, dropped or lacked something, by the kinds of status.");
  for (const auto& [kind, count] : stats.troubles) troubles.Add({{"kind", kind}}, Number(count));
}

void AddProcess(const ProcessStats& process, Families& out) {
  Counter(out, "process_cpu_seconds_total", "User and system CPU time of the process.")
      .Add(process.cpu_seconds);
  Gauge(out, "process_start_time_seconds", "When the process began, in seconds since 1970 UTC.")
      .Add(process.start_time_seconds);
  Gauge(out, "process_resident_memory_bytes", "Memory of the process that is in RAM.")
      .Add(Number(process.resident_bytes));
  Gauge(out, "process_virtual_memory_bytes", "Address space of the process.")
      .Add(Number(process.virtual_bytes));
  Gauge(out, "process_open_fds", "Open file descriptors.").Add(Number(process.open_fds));
  Gauge(out, "process_max_fds", "The limit of open file descriptors.").Add(Number(process.max_fds));
  Gauge(out, "process_threads", "Threads of the process.").Add(Number(process.threads));
}

void AddCluster(const ClusterSample& cluster, Families& out) {
  Gauge(out, "jangada_nodes", "Nodes of the cluster: live if heard from within 3 s, else dead.")
      .Add({{"state", "live"}}, Number(cluster.live_nodes))
      .Add({{"state", "dead"}}, Number(cluster.nodes - cluster.live_nodes));
  Gauge(out, "jangada_controller_known", "1 if this node knows who leads the controller group.")
      .Add(Number(cluster.controller_known));
  Gauge(out, "jangada_controller_leads", "1 if this node leads the controller group.")
      .Add(Number(cluster.controller_leads));
  Gauge(out, "jangada_topics", "Topics of the cluster.").Add(Number(cluster.topics));
  Gauge(out, "jangada_partitions", "Partitions of the cluster.").Add(Number(cluster.partitions));
  Gauge(out, "jangada_partitions_without_leader", "Partitions of the cluster that have no leader.")
      .Add(Number(cluster.troubled.without_leader));
  Gauge(out, "jangada_partitions_read_only",
        "Partitions of the cluster that refuse records because disks are full.")
      .Add(Number(cluster.troubled.read_only));
  Gauge(out, "jangada_partitions_short_of_replicas",
        "Partitions of the cluster that have a leader and fewer replicas in sync than they should.")
      .Add(Number(cluster.troubled.short_of_replicas));
  Gauge(out, "jangada_partitions_at_risk",
        "Partitions of the cluster that are short of replicas and would stop at one more failure.")
      .Add(Number(cluster.troubled.at_risk));
  Gauge(out, "jangada_partitions_moving",
        "Partitions of the cluster whose replicas are being moved to other nodes.")
      .Add(Number(cluster.troubled.moving));
}

// ---- replicas ----

void AddReplicas(const ReplicaTotals& replicas, Families& out) {
  Gauge(out, "jangada_replicas", "Replicas on this node.").Add(Number(replicas.replicas));
  Gauge(out, "jangada_leaders", "Partitions that this node leads and is ready to serve.")
      .Add(Number(replicas.leaders));
  Gauge(out, "jangada_replicas_without_leader", "Replicas on this node that know no leader.")
      .Add(Number(replicas.leaderless));
  Gauge(out, "jangada_replicas_behind",
        "Replicas here that lack more than 100 entries that they know to be committed.")
      .Add(Number(replicas.behind));
  Gauge(out, "jangada_unfolded_bytes", "Log that a restart of this node would replay.")
      .Add(Number(replicas.replay_bytes));
  Gauge(out, "jangada_waiting_fetches", "Fetches at the end of a partition that wait for records.")
      .Add(Number(replicas.waiting_fetches));
  const ReplicaCounters& counters = replicas.counters;
  Counter(out, "jangada_elections_started_total", "Elections that a replica of this node started.")
      .Add(Number(counters.elections_started));
  Counter(out, "jangada_elections_won_total", "Elections that a replica of this node won.")
      .Add(Number(counters.elections_won));
  Counter(out, "jangada_checkpoints_written_total", "Checkpoints that replicas here wrote.")
      .Add(Number(counters.checkpoints_written));
  Counter(out, "jangada_checkpoints_sent_total",
          "Checkpoints sent to followers that need entries that are already trimmed.")
      .Add(Number(counters.checkpoints_sent));
  Counter(out, "jangada_checkpoints_installed_total", "Checkpoints installed from a leader.")
      .Add(Number(counters.checkpoints_installed));
}

void AddTraffic(const ReplicaCounters& counters, Families& out) {
  Counter(out, "jangada_appended_batches_total", "Batches that leaders here took from producers.")
      .Add(Number(counters.appended_batches));
  Counter(out, "jangada_appended_records_total", "Records in those batches.")
      .Add(Number(counters.appended_records));
  Counter(out, "jangada_appended_bytes_total", "Bytes of those batches: what producers brought in.")
      .Add(Number(counters.appended_bytes));
  Counter(out, "jangada_committed_batches_total",
          "Batches that were committed and applied while their leader here still led.")
      .Add(Number(counters.committed_batches));
  Counter(
      out, "jangada_applied_entries_total",
      "Committed entries that replicas here applied, those that a start applies again included.")
      .Add(Number(counters.applied_entries));
  Counter(out, "jangada_applied_bytes_total", "Bytes of those entries.")
      .Add(Number(counters.applied_bytes));
}

void AddDamage(const NodeStats& stats, Families& out) {
  Counter(out, "jangada_damage_found_total",
          "Times that a replica of this node was found damaged, at its start or later.")
      .Add(Number(stats.replicas.counters.damage_found));
  Counter(out, "jangada_refills_started_total",
          "Damaged replicas of this node whose repair from their peers began.")
      .Add(Number(stats.repairs.started));
  Counter(out, "jangada_refills_ended_total",
          "Damaged replicas of this node that have been repaired.")
      .Add(Number(stats.repairs.ended));
  Gauge(out, "jangada_replicas_refilling", "Replicas of this node that are being repaired now.")
      .Add(Number(stats.repairs.now));
  Counter(out, "jangada_store_damaged_entries_total",
          "Entries that failed their checks when the store read them.")
      .Add(Number(stats.store.writer.damage_found));
  Gauge(out, "jangada_store_lost_groups",
        "1 if the disk lost more than can be listed: every replica here counts as damaged until "
        "all are restored.")
      .Add(Number(stats.store.writer.lost_groups));
  Gauge(out, "jangada_store_waiting_entries", "Damaged entries that wait for a sound copy.")
      .Add(Number(uint64_t{stats.damage.damaged - stats.damage.lost}));
  Gauge(out, "jangada_store_lost_entries", "Damaged entries of which no replica has a sound copy.")
      .Add(Number(uint64_t{stats.damage.lost}));
  Counter(out, "jangada_store_repaired_entries_total",
          "Damaged entries that were replaced by sound copies.")
      .Add(Number(stats.damage.repaired));
  Counter(out, "jangada_store_repaired_bytes_total", "Bytes of those copies.")
      .Add(Number(stats.damage.repaired_bytes));
  Gauge(out, "jangada_scrub_completed_timestamp_seconds",
        "When the node last ended a check of all that it stores, since 1970; 0: never.")
      .Add(Number(stats.scrub.completed_at_ms / 1000));
  Gauge(out, "jangada_scrub_remaining_bytes", "What the running check has yet to read.")
      .Add(Number(stats.scrub.total_bytes - stats.scrub.checked_bytes));
  Gauge(out, "jangada_store_moved_aside_bytes",
        "Damaged stores that the node keeps beside its own.")
      .Add(Number(stats.damaged_store_bytes));
  Gauge(out, "jangada_erased_before_timestamp_seconds",
        "Records that were deleted before this time, since 1970, are in no file of the node.")
      .Add(Number(stats.erased_before_ms / 1000));
  Counter(out, "jangada_store_tidied_bytes_total",
          "Bytes of entries that were copied out of nearly dead segments.")
      .Add(Number(stats.store.writer.moved_bytes));
}

void AddPeerLag(const std::map<NodeId, PeerLag>& peers, Families& out) {
  const auto each = [&peers](Family& family, auto field) {
    for (const auto& [peer, lag] : peers) family.Add(PeerLabel(peer), Number(uint64_t{lag.*field}));
  };
  each(Gauge(out, "jangada_peer_replicas",
             "Followers on the peer of partitions that this node leads."),
       &PeerLag::replicas);
  each(Gauge(out, "jangada_peer_replicas_behind",
             "Of those: live, and more than 100 entries behind the high watermark."),
       &PeerLag::behind);
  each(Gauge(out, "jangada_peer_replicas_unheard",
             "Followers on the peer that were not heard from for an election timeout."),
       &PeerLag::unheard);
  each(Gauge(out, "jangada_peer_lag_entries",
             "The lag behind the high watermark: committed entries not known to be on the peer's "
             "disk, over all partitions led here."),
       &PeerLag::lag_entries);
  each(Gauge(out, "jangada_peer_max_lag_entries",
             "The same, of the partition whose follower on the peer is furthest behind."),
       &PeerLag::max_lag_entries);
}

void AddPartitions(const std::vector<PartitionGauges>& partitions, Families& out) {
  const auto each = [&partitions](Family& family, auto value) {
    for (const PartitionGauges& one : partitions) {
      family.Add({{"topic", one.topic}, {"partition", std::to_string(one.partition)}}, value(one));
    }
  };
  each(Gauge(out, "jangada_partition_leads", "1 if this node leads the partition."),
       [](const auto& one) { return Number(one.leads); });
  each(Gauge(out, "jangada_partition_log_start_offset", "The lowest offset that may be read."),
       [](const auto& one) { return Number(one.log_start_offset); });
  each(Gauge(out, "jangada_partition_high_watermark_offset",
             "The offset after the last record that this node knows to be committed."),
       [](const auto& one) { return Number(one.high_watermark); });
  each(Gauge(out, "jangada_partition_lag_entries",
             "Entries that this replica lacks; at the leader, the follower furthest behind."),
       [](const auto& one) { return Number(one.lag_entries); });
}

// ---- disk ----

void AddStore(const NodeStats& stats, Families& out) {
  const storage::WriterStats& writer = stats.store.writer;
  Histogram(out, "jangada_sync_duration_seconds",
            "Synced writes of the store, each for all replicas that had something to write.")
      .Add(writer.sync);
  Counter(out, "jangada_store_writes_total",
          "Writes of single replicas, merged into synced writes.")
      .Add(Number(writer.group_writes));
  Counter(out, "jangada_store_written_bytes_total", "Bytes of those writes.")
      .Add(Number(writer.written_bytes));
  Counter(out, "jangada_store_refused_writes_total",
          "Writes refused for lack of space on the disk.")
      .Add(Number(writer.refused_writes));
  Counter(out, "jangada_store_dropped_bytes_total",
          "Bytes of entries that were trimmed or erased; their space is freed later.")
      .Add(Number(writer.dropped_bytes));
  Gauge(out, "jangada_store_queue_writes", "Writes that wait for the store's writer.")
      .Add(Number(writer.queue));
  Gauge(out, "jangada_sync_under_way_seconds",
        "How long the synced write that is under way has taken so far; 0: there is none.")
      .Add(Number(writer.writing_us) / kUsPerSecond);
  Histogram(out, "jangada_cold_read_duration_seconds", "Reads from the disk, waiting included.")
      .Add(stats.store.cold_read);
  Gauge(out, "jangada_disk_free_bytes", "Free space on the disk of the data directory.")
      .Add(Number(stats.condition.disk_free_bytes));
  Gauge(out, "jangada_disk_total_bytes", "Size of the disk of the data directory.")
      .Add(Number(stats.condition.disk_total_bytes));
  Gauge(out, "jangada_disk_accepts_records",
        "0 while less is free than storage.min_free_bytes: the node refuses records.")
      .Add(Number(stats.condition.accepts_produce));
}

void AddCache(const storage::CacheStats& cache, Families& out) {
  const Labels log{{"use", "log"}}, fetch{{"use", "fetch"}};
  Counter(out, "jangada_cache_hits_total",
          "Look-ups that found entries in memory: for followers and to apply (log), for consumers "
          "(fetch).")
      .Add(log, Number(cache.log_hits))
      .Add(fetch, Number(cache.fetch_hits));
  Counter(out, "jangada_cache_misses_total", "Look-ups that did not.")
      .Add(log, Number(cache.log_misses))
      .Add(fetch, Number(cache.fetch_misses));
  Gauge(out, "jangada_cache_bytes", "Entries held in memory.").Add(Number(cache.bytes));
  Gauge(out, "jangada_cache_capacity_bytes", "The most that may be held: storage.cache_bytes.")
      .Add(Number(cache.capacity_bytes));
}

// ---- peers, APIs ----

void AddTransport(const TransportStats& transport, Families& out) {
  const auto each = [&transport](Family& family, auto field) {
    for (const auto& [peer, traffic] : transport.peers) {
      family.Add(PeerLabel(peer), Number(uint64_t{traffic.*field}));
    }
  };
  each(Gauge(out, "jangada_peer_lanes",
             "Established connections to the peer, of three: one for votes and heartbeats, one for "
             "records, one for checkpoints."),
       &PeerTraffic::connected);
  each(Counter(out, "jangada_peer_connects_total", "Connections to the peer that came up."),
       &PeerTraffic::connections);
  each(Counter(out, "jangada_peer_sent_bytes_total", "Bytes sent to the peer."),
       &PeerTraffic::sent_bytes);
  each(Counter(out, "jangada_peer_received_bytes_total", "Bytes received from the peer."),
       &PeerTraffic::received_bytes);
  each(Gauge(out, "jangada_peer_queue_bytes", "Bytes that wait to leave for the peer."),
       &PeerTraffic::queued_bytes);
  Counter(out, "jangada_peer_frames_sent_total", "Frames sent to peers, each of many messages.")
      .Add(Number(transport.frames_sent));
  Counter(out, "jangada_peer_messages_sent_total", "Messages in those frames.")
      .Add(Number(transport.messages_sent));
  Counter(out, "jangada_peer_messages_received_total", "Messages received from peers.")
      .Add(Number(transport.messages_received));
  Counter(out, "jangada_peer_messages_dropped_total",
          "Messages for peers that were unreachable, or whose queue was full; they are sent again.")
      .Add(Number(transport.messages_dropped));
  Counter(out, "jangada_peer_messages_malformed_total",
          "Messages from peers that could not be decoded.")
      .Add(Number(transport.messages_malformed));
}

void AddGrpc(const GrpcStats& api, Families& out) {
  Family& requests =
      Counter(out, "jangada_grpc_requests_total",
              "Clients' gRPC calls that ended, by status, of every service but health and "
              "reflection. Each refused request of a ProduceStream counts too.");
  for (const MethodStats& method : api.methods) {
    for (size_t code = 0; code < kGrpcCodes; ++code) {
      if (method.by_code[code] == 0 && code != 0) continue;
      requests.Add(
          {{"service", method.service}, {"method", method.method}, {"code", kGrpcCodeNames[code]}},
          Number(method.by_code[code]));
    }
  }
  Family& latency = Histogram(out, "jangada_grpc_request_duration_seconds",
                              "From a gRPC request to its answer. Each request of a ProduceStream "
                              "counts, and a Fetch includes its long poll.");
  Family open("jangada_grpc_open_calls", MetricType::kGauge, "gRPC calls under way.");
  for (const MethodStats& method : api.methods) {
    const Labels labels{{"service", method.service}, {"method", method.method}};
    latency.Add(labels, method.latency);
    open.Add(labels, Number(method.open));
  }
  out.push_back(std::move(open));
  Counter(out, "jangada_grpc_forwarded_total", "gRPC calls passed on to the node that leads.")
      .Add(Number(api.forwarded));
  Counter(out, "jangada_grpc_anonymous_calls_total",
          "gRPC calls let in without a token or a certificate.")
      .Add(Number(api.anonymous_calls));
  Counter(out, "jangada_grpc_throttled_total",
          "Produce requests refused because too many bytes were unanswered.")
      .Add(Number(api.throttled));
  Gauge(out, "jangada_produce_in_flight_bytes", "Produce requests received and not answered.")
      .Add(Number(api.produce_bytes));
  Gauge(out, "jangada_produce_in_flight_limit_bytes",
        "The limit on unanswered produce bytes; requests beyond it are refused.")
      .Add(Number(api.produce_limit_bytes));
  Gauge(out, "jangada_consume_in_flight_bytes",
        "Records fetched for Consume calls that their clients have not read: at most 256 MiB, and "
        "64 KiB or one batch for each partition.")
      .Add(Number(api.consume_bytes));
}

void AddKafka(const KafkaStats& api, Families& out) {
  Family& requests =
      Counter(out, "jangada_kafka_requests_total", "Requests of Kafka's clients that ended.");
  Family errors("jangada_kafka_request_errors_total", MetricType::kCounter,
                "Of those: answered with an error, perhaps of one partition only, or by closing "
                "the connection.");
  Family latency("jangada_kafka_request_duration_seconds", MetricType::kHistogram,
                 "From a Kafka request to its answer. A Fetch includes its long poll, and a "
                 "JoinGroup the rebalance.");
  for (const KafkaRequestStats& request : api.requests) {
    const Labels labels{{"request", request.request}};
    requests.Add(labels, Number(request.latency.count()));
    errors.Add(labels, Number(request.errors));
    latency.Add(labels, request.latency);
  }
  out.push_back(std::move(errors));
  out.push_back(std::move(latency));
  Counter(out, "jangada_kafka_unserved_requests_total",
          "Requests of Kafka's clients of a key or version that is not served here, and input that "
          "was not a request.")
      .Add(Number(api.unserved));
  Counter(out, "jangada_kafka_anonymous_requests_total",
          "Requests of Kafka's clients without a name, while authentication is on.")
      .Add(Number(api.anonymous));
  Counter(out, "jangada_kafka_plaintext_requests_total",
          "Requests of Kafka's clients without TLS on a listener in transition mode.")
      .Add(Number(api.plaintext));
}

void AddSecurity(const security::SecurityStats& stats, Families& out) {
  Counter(out, "jangada_logins_total",
          "Accepted passwords, by SASL or for a token, and providers' tokens that were verified.")
      .Add(Number(stats.logins));
  Counter(out, "jangada_failed_logins_total",
          "Logins with wrong or missing credentials, or with a token that had ended.")
      .Add(Number(stats.failed_logins));
  Counter(out, "jangada_throttled_logins_total", "Logins that were told to try again later.")
      .Add(Number(stats.throttled_logins));
  Counter(out, "jangada_denied_operations_total",
          "Operations that the ACLs did not allow; one for each resource of a request.")
      .Add(Number(stats.denied_requests));
  Counter(out, "jangada_audit_dropped_lines_total", "Lines that were left out of the audit log.")
      .Add(Number(stats.dropped_audit_lines));
  Family& keys =
      Gauge(out, "jangada_oidc_keys", "Keys of an identity provider that the node knows.");
  for (const auto& one : stats.issuers) keys.Add({{"issuer", one.issuer}}, Number(one.keys));
  Family& current = Gauge(out, "jangada_oidc_keys_current",
                          "1 if the last fetch of the issuer's keys succeeded.");
  for (const auto& one : stats.issuers)
    current.Add({{"issuer", one.issuer}}, one.is_current ? 1 : 0);
  Family& fetches =
      Counter(out, "jangada_oidc_key_fetches_total", "Fetches of the issuer's keys: ok or failed.");
  for (const auto& one : stats.issuers) {
    fetches.Add({{"issuer", one.issuer}, {"outcome", "ok"}}, Number(one.good_fetches));
    fetches.Add({{"issuer", one.issuer}, {"outcome", "failed"}}, Number(one.failed_fetches));
  }
}

}  // namespace

std::vector<Family> FamiliesOf(const NodeStats& stats) {
  Families out;
  AddNode(stats, out);
  AddProcess(stats.process, out);
  AddCluster(stats.cluster, out);
  AddReplicas(stats.replicas, out);
  AddTraffic(stats.replicas.counters, out);
  AddFetchFamilies(stats.replicas.counters, stats.kafka, out);
  AddDamage(stats, out);
  AddPeerLag(stats.replicas.peers, out);
  AddStore(stats, out);
  AddCache(stats.replicas.cache, out);
  AddShardFamilies(stats, out);
  AddTransport(stats.transport, out);
  AddGrpc(stats.grpc, out);
  AddGroupLagFamilies(stats.grpc, stats.names_groups, out);
  AddGroupFamilies(stats.replicas, out);
  AddTransactionFamilies(stats.replicas, stats.per_partition, out);
  AddQueueFamilies(stats.replicas.queues, stats.names_groups, out);
  AddMirrorFamilies(stats.replicas.mirrors, stats.mirror_processes, stats.names_groups, out);
  AddCompactionFamilies(stats.replicas, stats.per_partition, out);
  AddBackupFamilies(stats.backup, out);
  AddKafka(stats.kafka, out);
  Gauge(out, "jangada_kafka_oldest_produce_seconds",
        "For how long the oldest Produce of a Kafka client has waited for its answer.")
      .Add(stats.oldest_produce_seconds);
  AddQuotaFamilies(stats.quotas, stats.names_clients, out);
  AddSecurity(stats.security, out);
  AddPortFamilies(stats, out);
  if (stats.per_partition) AddPartitions(stats.replicas.partitions, out);
  return out;
}

}  // namespace jangada::server
