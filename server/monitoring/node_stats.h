// NodeStats: everything that a node says of itself to its operator, gathered from its parts at
// about one moment. Plain values; the parts know nothing of how they are shown.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/shard_stats.h"
#include "server/broker/replica_totals.h"
#include "server/cluster/mirror_processes.h"
#include "server/cluster/node_status.h"
#include "server/cluster/scrub_state.h"
#include "server/grpc/grpc_stats.h"
#include "server/kafka/kafka_stats.h"
#include "server/monitoring/backup_families.h"
#include "server/monitoring/http_server.h"
#include "server/monitoring/process_stats.h"
#include "server/net/tls_stats.h"
#include "server/peer/transport_stats.h"
#include "server/quotas/quota_stats.h"
#include "server/reports/node_reporter.h"
#include "server/security/security_stats.h"
#include "storage/damage_table.h"
#include "storage/store_stats.h"

namespace jangada::server {

struct ShardSample {
  bool responding = false;      // it answered in time; else what it owns is missing below
  double response_seconds = 0;  // from the question to the answer, or for how long it was waited
  ShardStats stats;
};

/// The cluster, and group 0 on this node.
struct ClusterSample {
  bool controller_known = false;
  bool controller_leads = false;  // this node is the controller's leader
  size_t nodes = 0;
  size_t live_nodes = 0;
  size_t topics = 0;
  size_t partitions = 0;
  NodeReporter::Counts troubled;
};

struct RepairSample {
  size_t now = 0;        // replicas being repaired
  uint64_t started = 0;  // since the process began
  uint64_t ended = 0;
};

struct NodeStats {
  NodeId node;
  bool ready = false;
  double uptime_seconds = 0;
  ProcessStats process;
  std::map<std::string, size_t> connections;  // by API
  NodeCondition condition;
  int64_t clock_ahead_ms = 0;  // see NodeView
  ClusterSample cluster;
  RepairSample repairs;
  storage::DamageTable::Totals damage;
  ScrubState scrub;
  int64_t erased_before_ms = 0;
  int64_t damaged_store_bytes = 0;
  std::optional<BackupStats> backup;  // none: the node has no bucket
  std::vector<ShardSample> shards;
  int64_t longest_shard_turn_us = 0;  // see TurnClock
  int64_t longest_grpc_turn_us = 0;
  ReplicaTotals replicas;  // of the shards that answered, and of group 0
  storage::StoreStats store;
  TransportStats transport;
  security::SecurityStats security;
  quotas::QuotaStats quotas;
  std::map<std::string, uint64_t> troubles;  // by kind; see base/troubles.h
  GrpcStats grpc;
  KafkaStats kafka;
  double oldest_produce_seconds = 0;  // of Kafka's clients, that no answer has left for
  HttpServer::Stats http;
  TlsStats tls;
  std::vector<MirrorProcess> mirror_processes;
  bool per_partition = false;  // replicas.partitions was asked for
  bool names_groups = true;    // series for each consumer group
  bool names_clients = true;   // and for each client that is throttled
};

}  // namespace jangada::server
