// Swarm: what one seed's run is like: how big the cluster is, how small its windows are, which
// faults come how often, what its clients do. Each is on with probability one half and its
// intensity log-uniform, so that every seed is another world, and rare combinations come.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"
#include "server/bucket/bucket.h"
#include "server/config/config.h"
#include "server/partition/partition.h"
#include "storage/cleaner/cleaner.h"
#include "tests/sim/network.h"
#include "tests/sim/node.h"

namespace jangada::sim {

/// One line each in kFaultNames, in the same order.
enum class FaultKind : uint8_t {
  kKill,
  kPower,
  kPowerAll,
  kPause,
  kStop,
  kIsolate,
  kSplit,
  kOneWay,
  kBridge,
  kRing,
  kFlap,
  kSlowLink,
  kBreakStreams,
  kCutClients,
  kSlowDisk,
  kHungDisk,
  kFailedSync,
  kFullDisk,
  kReadErrors,
  kRot,
  kLoseTail,
  kEmptyDisk,
  kWallJump,
  kLag,
  kTransfer,
  kMove,
  kTrim,
  kChurnTopics,
  kAlterConfigs,
  kRotMeta,
  kAmbush,
  kNewAddress,
  kLostLog,
  kAbsence,  // only where a topic is compacted
  // Only where there is a bucket.
  kBucketAway,
  kBucketSlow,
  kBucketFlaky,
  // Scenes (scenes.h), only in worlds of their theme.
  kLateReplies,
  kFullTrim,
  kStalledMove,
  kCount,
};
/// What a world is made to meet often: rare events need two or three others close together.
enum class Theme : uint8_t {
  kNone,
  kFallingBehind,  // short logs and checkpoints, and followers that need them
  kElections,      // leaders that are replaced and do not know it, and old messages
  kChanges,        // of who votes, while leaders are struck
  kForgetting,     // disks that lose votes and entries
  kScenes,         // few random faults, so that the scenes of scenes.h can play to their ends
  kCount,
};
inline constexpr std::array<const char*, static_cast<size_t>(Theme::kCount)> kThemeNames = {
    "none", "falling-behind", "elections", "changes", "forgetting", "scenes"};
/// Where a theme is asked for, these stand for the worlds with such clients, of whatever theme.
inline constexpr const char* kTransactionWorlds = "transactions";
inline constexpr const char* kCompactionWorlds = "compaction";
inline constexpr const char* kQueueWorlds = "queues";
inline constexpr const char* kKeyOrderWorlds = "key-order";
inline constexpr const char* kBucketWorlds = "bucket";
inline constexpr const char* kMirrorWorlds = "mirror";
inline constexpr const char* kChainWorlds = "chain";
inline constexpr const char* kConsumerProtocolWorlds = "consumer-protocol";
inline constexpr const char* kOutageWorlds = "outage";
inline constexpr const char* kRackWorlds = "racks";
inline constexpr const char* kOverloadWorlds = "overload";

inline constexpr size_t kFaultKinds = static_cast<size_t>(FaultKind::kCount);
inline constexpr std::array<const char*, kFaultKinds> kFaultNames = {
    "kill",          "power",        "power-all", "pause",        "stop",          "isolate",
    "split",         "one-way",      "bridge",    "ring",         "flap",          "slow-link",
    "break-streams", "cut-clients",  "slow-disk", "hung-disk",    "failed-sync",   "full-disk",
    "read-errors",   "rot",          "lose-tail", "empty-disk",   "wall-jump",     "lag",
    "transfer",      "move",         "trim",      "churn-topics", "alter-configs", "rot-meta",
    "ambush",        "new-address",  "lost-log",  "absence",      "bucket-away",   "bucket-slow",
    "bucket-flaky",  "late-replies", "full-trim", "stalled-move",
};

/// One thing that will go wrong. `random` chooses where, when it happens.
struct Fault {
  int id = 0;  // for --without
  int64_t at_us = 0;
  FaultKind kind = FaultKind::kKill;
  int64_t for_us = 0;
  uint64_t random = 0;
};

struct TopicPlan {
  std::string name;
  int32_t partitions = 1;
  int32_t replicas = 3;
  std::map<std::string, std::string> configs;
};
std::vector<server::TopicPartition> PartitionsOf(const std::vector<TopicPlan>& topics);

/// The topics that the nemesis makes and deletes have names that begin so.
inline constexpr const char* kChurnPrefix = "churn-";
/// No client uses this topic; only scenes do.
inline constexpr const char* kIdleTopic = "idle";
/// Those of MirrorWorkload and OffsetRace.
inline constexpr const char* kMirrorTopic = "copy";
inline constexpr const char* kRaceTopic = "race";
/// Of the programs that commit its offsets in their transactions.
inline constexpr const char* kPipelineGroup = "pipeline";
/// Of KafkaProbe: its topic, and how the names of its groups and transactions begin.
inline constexpr const char* kProbeTopic = "probes";
inline constexpr const char* kProbePrefix = "probe-";

/// The clients with transactions. They have topics of their own, so that all others can be held to
/// logs without holes.
struct TransactionPlan {
  std::vector<TopicPlan> topics;  // none: the world has no transactions
  int writers = 0;
  int processors = 0;  // members of kPipelineGroup
  int64_t timeout_ms = 0;
  int64_t think_us = 0;
  int64_t call_timeout_us = 0;
  int64_t mishap_every_us = 0;  // 0: never

  bool IsOn() const { return !topics.empty(); }
  bool Has(const std::string& topic) const;
  /// What the processors read.
  const TopicPlan& input() const { return topics.front(); }
  std::vector<server::TopicPartition> Partitions() const { return PartitionsOf(topics); }
};

/// A compacted topic, with clients of its own. In its world the wall clocks show the true time,
/// but for one.
struct CompactionPlan {
  std::vector<TopicPlan> topics;  // one or none
  uint64_t keys = 0;
  uint64_t max_records = 0;  // of a batch
  size_t transactional_writers = 0;
  int64_t think_us = 0;

  bool IsOn() const { return !topics.empty(); }
  const TopicPlan& topic() const { return topics.front(); }
  std::vector<server::TopicPartition> Partitions() const { return PartitionsOf(topics); }
};

inline constexpr const char* kSimQueue = "workers";
inline constexpr int64_t kSimLockMs = 1'000;

/// A queue, with clients of its own. The wall clocks of its world are as those of a compacted one.
struct QueuePlan {
  std::vector<TopicPlan> topics;  // two or none
  int workers = 0;
  int64_t think_us = 0;
  int64_t delivery_limit = 0;
  int64_t max_locks = 0;
  int64_t backoff_ms = 0;
  // What its operator does.
  bool grows = false;
  bool trims = false;
  bool redrives = false;
  bool remakes = false;  // see RemadeJobs

  int64_t keys = 0;  // of its jobs; with any, the queue keeps each key's order

  bool IsOn() const { return !topics.empty(); }
  const TopicPlan& jobs() const { return topics.front(); }
  const TopicPlan& letters() const { return topics.back(); }
};

/// A bucket, to which all topics are uploaded. The wall clocks of its world are as those of a
/// compacted one. Its options are in `config.object_storage`.
struct BucketPlan {
  /// How the run ends: bucket/restore_scene.h.
  enum class Restore : uint8_t { kNone, kAfterDisaster, kAfterShutdown, kRehearsal };

  bool is_on = false;
  server::bucket::Tuning tuning;
  int64_t max_latency_us = 0;  // of each way to it
  std::vector<TopicPlan> tiered;
  std::vector<TopicPlan> chain;  // the topics of bucket/chain.h; none: it does not run
  int64_t chain_think_us = 0;
  bool loses_objects = false;

  // What its operator does.
  bool erases = false;
  bool uploads_again = false;
  bool is_slow_at_end = false;
  Restore restore = Restore::kNone;

  bool IsInChain(const std::string& topic) const;
};

/// After the passing faults, a minority of the nodes fails for good: outage.h.
struct OutagePlan {
  bool is_on = false;
  int racks = 0;                  // 0: the nodes name no rack
  int64_t client_timeout_us = 0;  // of a KafkaProbe's requests
};

/// What the members of groups speak. Where it is mixed, each of their processes chooses.
enum class GroupProtocols : uint8_t { kClassic, kConsumer, kMixed };

struct Swarm {
  uint64_t seed = 0;
  int nodes = 3;       // of the whole cluster
  int seed_nodes = 3;  // they found it; the others are admitted later
  int replaced = 0;    // so many of the first nodes leave it for others with new ids
  /// Before the faults begin; else while they strike.
  bool grows_in_peace = true;
  int shards = 2;
  server::Config config;  // of every node, but for its id and address
  Theme theme = Theme::kNone;
  bool checks_logs = true;            // false: RaftChecker and RuleChecker do not watch
  bool ambushes_await_trims = false;  // and nothing else
  server::PartitionOptions base;
  storage::CleanerOptions cleaner;
  std::vector<TopicPlan> topics;
  LinkWeather weather;
  int64_t uplink_bytes_per_second = 0;  // of each node in a world of overload_run.h; 0: no limit
  DiskPace disk;
  std::vector<int64_t> drift_ppm;  // of each node's clock
  int64_t safety_us = 0;
  std::vector<Fault> faults;

  // clients
  int producers = 2;  // idempotent
  int plain_producers = 1;
  int consumers = 2;
  int metadata_clients = 0;
  bool informed_producers = false;  // most of their calls go to the newest leader at once
  int window = 1;                   // batches of one producer under way in one partition
  int max_records = 3;              // of a batch
  int max_value_bytes = 64;
  int64_t think_us = 20'000;
  int64_t call_timeout_us = 2'000'000;
  /// A call and its answer take up to this much longer than the next one's, which overtakes it.
  int64_t call_jitter_us = 0;
  int64_t patience_us = 30'000'000;  // then a producer gives a batch up

  // consumer groups; 0: none
  int groups = 0;
  bool kafka_producers = false;  // every other producer comes by the Kafka client network
  int group_members = 1;         // of each
  GroupProtocols group_protocols = GroupProtocols::kClassic;
  int64_t session_us = 6'000'000;
  int64_t rebalance_us = 6'000'000;
  int64_t commit_every_us = 500'000;
  int64_t mishap_every_us = 5'000'000;  // a member leaves, dies or stands still; 0: never

  TransactionPlan transactions;  // its call_timeout_us also holds for the clients of the next four
  CompactionPlan compaction;
  QueuePlan queues;
  BucketPlan bucket;
  bool mirrors = false;
  OutagePlan outage;

  bool HasTrueClocks() const { return compaction.IsOn() || queues.IsOn() || bucket.is_on; }
  bool HasTransactions() const {
    return transactions.IsOn() || compaction.transactional_writers > 0 || !bucket.chain.empty();
  }
  /// By a name of kThemeNames, or one of those that stand for a theme.
  bool HasTheme(const std::string& name) const;
  /// Whether partitions remember so few producers that they may forget any idle one.
  bool IsCrowded() const { return base.max_producers < 1'000; }
  /// Those of all other plans too, and kIdleTopic where scenes play.
  std::vector<TopicPlan> AllTopics() const;
  /// All that ever belong to the cluster: their ids are 1 to this.
  int machines() const { return nodes + replaced; }
  /// Nodes with adjacent ids share a rack. Empty: the world has no racks.
  std::string RackOf(NodeId node) const;
  std::string Describe() const;
};

/// `faults` false: a run in which nothing goes wrong.
Swarm MakeSwarm(uint64_t seed, bool faults = true);

}  // namespace jangada::sim
