// What a cluster reports and is asked about: topics, partitions, nodes, offsets. Plain
// values; any thread. Meanings and units are those of proto/jangada/v1/admin.proto and log.proto.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <ostream>
#include <string>
#include <vector>

namespace jangada::client {

struct TopicPartition {
  std::string topic = {};
  int32_t partition = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
  friend std::ostream& operator<<(std::ostream& out, const TopicPartition& where) {
    return out << where.topic << "/" << where.partition;
  }
};

struct NodeView {
  int32_t id = 0;
  std::string rack;
  std::string grpc_address;  // host:port; empty: the node was added and has not registered yet
  std::string kafka_address;
  std::string http_address;
  std::string peer_address;
  bool live = false;  // heard from recently by the node that answered
  // Its last reported status; empty for a node that is gone.
  bool draining = false;
  bool disk_full = false;  // it accepts no records
  int64_t disk_free_bytes = 0;
  int64_t disk_total_bytes = 0;
  int32_t refilling_replicas = 0;  // damaged, and being repaired from their peers
  int64_t refilled_replicas = 0;   // ... ended, since its process began
  std::string version;
  uint32_t feature_level = 0;   // the newest that its program knows; 0: not known
  int64_t disk_stalled_ms = 0;  // for how long its disk has not finished a write; 0: it works
  int64_t clock_ahead_ms = 0;   // of most nodes' clocks; negative: behind; 0 also: not known
  std::string commit;           // that its program was built from; empty: not known
  bool replacing = false;       // it still takes over the replicas that a removed node had
};

struct TopicView {
  struct Partition {
    std::vector<int32_t> replicas;  // desired; the first is the preferred leader
    int32_t leader = 0;             // where the node that answered believes it; 0: not known
    uint64_t group = 0;             // the Raft group, as the logs name it
  };
  std::string name;
  std::string id;  // UUID: a topic that is deleted and recreated has another one
  int32_t replication_factor = 0;
  std::vector<Partition> partitions;           // index = partition
  std::map<std::string, std::string> configs;  // only what was set
  bool configs_hidden = false;                 // `configs` is left empty: an ACL is missing
  bool compacted = false;                      // superseded records are removed
  /// Its policy includes `compact` since before the cluster knew compaction, and no record is
  /// removed for that until Client::CompactTopic is called or the policy gets another value.
  bool awaits_compaction = false;
  bool is_mirror = false;  // a copy of another cluster's topic, which refuses producers
};

struct TopicsView {
  std::vector<TopicView> topics;
  std::vector<NodeView> nodes;  // all nodes of the cluster
  int32_t controller = 0;       // as in ClusterView
};

struct ClusterView {
  std::string cluster_id;
  int32_t answered_by = 0;
  /// Leader of group 0; 0: the answering node knows none, so its view may be stale.
  int32_t controller = 0;
  std::vector<NodeView> nodes;
  uint32_t feature_level = 1;       // what the cluster uses of what its programs know
  uint32_t next_feature_level = 0;  // what FinalizeUpgrade would make of it; 0: nothing waits
  std::string upgrade_hindrance;    // what FinalizeUpgrade would be refused with; empty: nothing
};

struct TopicEntry {
  std::string name;
  std::string id;
  int32_t partitions = 0;
  int32_t replication_factor = 0;
};

struct ReplicaStateView {
  int32_t node = 0;
  bool voter = false;
  bool live = false;
  bool caught_up = false;    // live, and holds what was committed at the time of the call
  uint64_t match_index = 0;  // last Raft index known to be on its disk
  uint64_t lag_entries = 0;  // behind the best replica, in Raft entries
};

/// admin.proto says what each means.
enum class ReplicaCondition {
  kUnspecified,
  kNodeUnknown,
  kNodeDead,
  kRefilling,
  kDiskFull,
  kJoining,
  kNotHeard,
  kCatchingUp,
};

struct ReplicaProblemView {
  int32_t node = 0;
  ReplicaCondition condition = ReplicaCondition::kUnspecified;
  uint64_t lag_entries = 0;
};

enum class PartitionHealth { kUnspecified, kHealthy, kShortOfReplicas, kReadOnly, kWithoutLeader };

/// The oldest open transaction of a partition, at which readers of committed records wait.
struct HoldingTransaction {
  std::string transactional_id;  // empty: an ACL is missing
  int64_t last_stable_offset = 0;
  int64_t start_ms = 0;  // when it first wrote to the partition, since 1970 UTC
};

/// How far a partition of a compacted topic is cleaned: CompactionState of admin.proto.
struct CompactionState {
  int64_t clean_point = 0;  // every replica is to remove the superseded records below it
  int64_t cleaned_on_leader = 0;
  int64_t cleaned_everywhere = 0;
  int64_t delete_horizon = 0;  // tombstones below it are removed
  int64_t dirty_bytes = 0;     // from the clean point on
  int64_t log_bytes = 0;
  int32_t progress_permille = 0;  // of the slowest member that answers
  int64_t pending_ms = 0;         // for how long the leader's own pass has been due; 0: none is
  int64_t last_pass_ms = 0;       // the end of the leader's last pass, since 1970 UTC; 0: none
  int64_t last_pass_duration_ms = 0;
  int64_t last_pass_removed_records = 0;
  std::vector<int32_t> waiting_for = {};  // members that have not cleaned up to the clean point
  std::vector<int32_t> absent = {};       // those of them that do not answer
  std::string failure = {};               // why a member's last pass failed; empty: none did
  int32_t failed_node = 0;
};

struct PartitionStateView {
  TopicPartition where;
  uint64_t group = 0;
  int32_t leader = 0;         // 0: not known
  uint64_t leader_epoch = 0;  // the Raft term
  bool from_leader = false;   // the leader itself answered; else what it alone knows is empty
  std::vector<ReplicaStateView> replicas;
  int64_t log_start_offset = 0;
  int64_t high_watermark = 0;
  bool reassigning = false;
  std::vector<int32_t> desired_replicas;
  PartitionHealth health = PartitionHealth::kUnspecified;
  std::vector<ReplicaProblemView> problems;  // desired replicas that are not in sync
  std::string why;                           // one sentence; empty where it is healthy
  std::optional<HoldingTransaction> holding_transaction = {};  // nullopt: none is open
  std::optional<CompactionState> compaction = {};              // nullopt: it is not compacted
};

struct LogLevelView {
  int32_t node = 0;
  std::string level;  // trace, debug, info, warn or error
};

struct ConfigView {
  struct Option {
    std::string key;
    std::string value;
    std::string default_value;  // empty: none
    std::string unit;
    std::string help;
  };
  int32_t node = 0;
  std::vector<Option> options;
};

struct NewTopic {
  std::string name = {};
  int32_t partitions = 0;          // 0: the cluster's default, 1
  int32_t replication_factor = 0;  // 0: the cluster's default, 3 or as many as there are nodes
  std::map<std::string, std::string> configs = {};  // keys and units are Kafka's: retention.ms, ...
  /// Placement by hand: the nodes of each partition, the preferred leader first. The two numbers
  /// above must then be 0.
  std::vector<std::vector<int32_t>> assignment = {};
  bool validate_only = false;  // check everything, change nothing
};

/// What a topic's configs should become: all of it, or nothing.
struct ConfigChanges {
  std::map<std::string, std::string> set = {};
  std::vector<std::string> reset = {};  // back to the default; no key may be in both
};

/// A place in a partition: a point in time, an end, or the record with the greatest timestamp.
struct OffsetQuery {
  enum class At {
    kEarliest,   // the log start offset
    kLatest,     // the high watermark: the offset of the record that comes next
    kTimestamp,  // the first record at or after timestamp_ms
    kMaxTimestamp,
  };
  TopicPartition where = {};
  At at = At::kEarliest;
  int64_t timestamp_ms = 0;  // kTimestamp: since 1970 UTC
};

struct OffsetAnswer {
  int64_t offset = -1;        // -1: no record at or after the timestamp
  int64_t timestamp_ms = -1;  // of that record; -1 where the question was not about a time
  int32_t leader_epoch = 0;
  /// For kLatest: where readers of committed records end, before the oldest open transaction.
  int64_t last_stable_offset = -1;
  /// For kLatest: the offset after the last record that is committed or outside transactions.
  int64_t records_end_offset = -1;
  /// For kEarliest: from here to `offset` only markers and aborted records were deleted.
  int64_t deleted_records_end_offset = -1;
};

}  // namespace jangada::client
