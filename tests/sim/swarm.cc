#include "tests/sim/swarm.h"

#include <algorithm>
#include <set>
#include <utility>

#include "tests/sim/bucket/bucket_plan.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"
#include "tests/sim/outage_plan.h"
#include "tests/sim/overload_run.h"

namespace jangada::sim {
namespace {

struct RaftTiming {
  int64_t heartbeat_ms;
  int64_t election_timeout_ms;
};
constexpr RaftTiming kDefaultTiming{server::Config::Raft().heartbeat_ms,
                                    server::Config::Raft().election_timeout_ms};
/// A replica behaves differently by the number of heartbeats in an election timeout. Three are the
/// least that a node accepts, a new group's quiet start grows up to five, and from five on commit
/// notices go unanswered.
constexpr std::array<RaftTiming, 8> kTimings = {{kDefaultTiming,
                                                 kDefaultTiming,
                                                 {100, 300},
                                                 {50, 200},
                                                 {50, 200},
                                                 {250, 1000},
                                                 {50, 250},
                                                 {50, 500}}};

/// From a stream of its own, once the pace of the disks is known.
void ChooseTiming(Random random, Swarm* swarm) {
  server::Config::Raft& raft = swarm->config.raft;
  const RaftTiming& timing = kTimings[random.Below(kTimings.size())];
  raft.heartbeat_ms = timing.heartbeat_ms;
  raft.election_timeout_ms = timing.election_timeout_ms;
  // A leader gives a hung disk up before an election timeout has passed, or after three, or as by
  // default. A disk that is slow from the start must not count as hung: no cluster would form.
  const uint64_t stall = random.Below(4);
  if (stall < 2) raft.disk_stall_ms = 3 * raft.election_timeout_ms;
  if (stall == 2 && swarm->disk.max_sync_us < raft.heartbeat_ms * kMs) {
    raft.disk_stall_ms = 2 * raft.heartbeat_ms;
  }
}

void ChooseWindows(Random& random, Swarm* swarm) {
  server::Config& config = swarm->config;
  // The default sizes, which no world fills: all is cached, and only a trim or a stop checkpoints.
  if (random.Chance(1, 10)) return;
  config.storage.checkpoint_bytes = LogUniform(random, 500, 64 << 10);
  config.storage.cache_bytes = LogUniform(random, 512, 1 << 20);
  config.raft.max_inflight_bytes = LogUniform(random, 1 << 10, 1 << 20);
  config.raft.max_uncommitted_bytes = LogUniform(random, 4 << 10, 4 << 20);
  server::PartitionOptions& base = swarm->base;
  base.replica.raft.max_inflight_entries = static_cast<size_t>(LogUniform(random, 1, 256));
  base.replica.raft.max_append_bytes = static_cast<size_t>(LogUniform(random, 64, 64 << 10));
  base.replica.trim_interval_us = LogUniform(random, 50 * kMs, 5 * kSecond);
  base.replica.proposal_timeout_us = LogUniform(random, 300 * kMs, 30 * kSecond);
  base.retention_check_us = kSecond;
  base.producer_expiry_check_us = 2 * kSecond;
  base.max_producers = static_cast<size_t>(random.Chance(1, 3) ? 8 : 10'000);
}

void ChooseTopics(Random& random, Swarm* swarm) {
  const int groups = static_cast<int>(LogUniform(random, 1, 8));
  const int32_t most = static_cast<int32_t>(std::min(swarm->nodes, 5));
  int left = groups;
  for (int i = 0; left > 0; ++i) {
    TopicPlan topic;
    topic.name = "topic-" + std::to_string(i);
    topic.partitions = static_cast<int32_t>(1 + random.Below(static_cast<uint64_t>(left)));
    topic.replicas = std::min<int32_t>(most, random.Chance(1, 5) && swarm->nodes >= 5 ? 5 : 3);
    // The fewer, the more often all of them move. But whoever has one may not lose its disk.
    if (random.Chance(1, 10)) topic.replicas = std::min<int32_t>(most, random.Chance(1, 2) ? 1 : 2);
    if (random.Chance(1, 3))
      topic.configs["retention.bytes"] = std::to_string(LogUniform(random, 500, 64'000));
    if (random.Chance(1, 4))
      topic.configs["retention.ms"] = std::to_string(LogUniform(random, 5'000, 60'000));
    if (random.Chance(1, 4)) topic.configs["message.timestamp.type"] = "LogAppendTime";
    // The machines' clocks are hours apart.
    topic.configs["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
    left -= topic.partitions;
    swarm->topics.push_back(topic);
  }
}

void ChooseWeather(Random& random, Swarm* swarm) {
  swarm->call_jitter_us = 400;
  LinkWeather& weather = swarm->weather;
  weather.max_delay_us = LogUniform(random, 200, 20 * kMs);
  weather.min_delay_us = std::min<int64_t>(100, weather.max_delay_us / 2);
  const auto sometimes = [&](uint32_t most) {
    return random.Chance(1, 2) ? 0u : static_cast<uint32_t>(LogUniform(random, 1, most));
  };
  weather.broken = sometimes(30);
  if (random.Chance(1, 2)) {  // worse than TCP
    weather.lost = sometimes(500);
    weather.doubled = sometimes(500);
    weather.late = sometimes(500);
  }
  swarm->disk.max_sync_us = LogUniform(random, 100, 20 * kMs);
  swarm->disk.max_read_us = LogUniform(random, 100, 5 * kMs);
}

/// How long a fault of this kind lasts at least and at most; 0: it is a moment.
std::pair<int64_t, int64_t> LengthOf(FaultKind kind) {
  switch (kind) {
    case FaultKind::kBreakStreams:
    case FaultKind::kFailedSync:
    case FaultKind::kReadErrors:
    case FaultKind::kRot:
    case FaultKind::kWallJump:
    case FaultKind::kTransfer:
    case FaultKind::kMove:
    case FaultKind::kTrim:
    case FaultKind::kChurnTopics:
    case FaultKind::kAlterConfigs: return {0, 0};
    default: return {50 * kMs, 8 * kSecond};
  }
}

/// The faults that make up a theme.
std::set<FaultKind> FaultsOf(Theme theme) {
  using Kind = FaultKind;
  switch (theme) {
    case Theme::kFallingBehind:
      return {Kind::kIsolate,  Kind::kOneWay, Kind::kPause, Kind::kSlowDisk,
              Kind::kTransfer, Kind::kTrim,   Kind::kAmbush};
    case Theme::kElections:
      return {Kind::kIsolate,  Kind::kSplit,    Kind::kOneWay,  Kind::kPause,
              Kind::kSlowLink, Kind::kSlowDisk, Kind::kTransfer};
    case Theme::kChanges:
      return {Kind::kMove,    Kind::kAmbush,   Kind::kTransfer,
              Kind::kIsolate, Kind::kSlowLink, Kind::kSlowDisk};
    case Theme::kForgetting:
      return {Kind::kPowerAll, Kind::kPower, Kind::kLoseTail,
              Kind::kRotMeta,  Kind::kRot,   Kind::kIsolate};
    default: return {};
  }
}

/// Logs are trimmed often, and a replica that restarts has no newer checkpoint than its last
/// trim's.
void MaybeCheckpointOnlyToTrim(Random& random, Swarm* swarm) {
  if (!random.Chance(1, 2)) return;
  swarm->config.storage.checkpoint_bytes = 1 << 20;
  swarm->ambushes_await_trims = true;
  swarm->max_value_bytes = 4'000;
  swarm->think_us = std::min(swarm->think_us, 20 * kMs);
}

/// From a stream of its own: what else is drawn stays as it is.
void ChooseTheme(Random random, Swarm* swarm) {
  const auto themes = static_cast<uint64_t>(Theme::kCount);
  swarm->theme = static_cast<Theme>(random.Below(themes));
  if (swarm->theme == Theme::kElections) {
    const auto often = [&random] { return static_cast<uint32_t>(LogUniform(random, 300, 4'000)); };
    swarm->weather.late = std::max(swarm->weather.late, often());
    swarm->weather.doubled = std::max(swarm->weather.doubled, often());
    // So that replicas change their leaders while writes wait.
    if (random.Chance(1, 3)) swarm->disk.max_sync_us = LogUniform(random, 50 * kMs, 400 * kMs);
    if (random.Chance(1, 2)) swarm->window = std::max(swarm->window, 3);
    swarm->informed_producers = random.Chance(1, 2);
    if (swarm->informed_producers) {
      swarm->call_timeout_us = LogUniform(random, 50 * kMs, 800 * kMs);
      swarm->think_us = std::min(swarm->think_us, 20 * kMs);
    }
    for (TopicPlan& topic : swarm->topics) {
      if (swarm->nodes >= 5 && random.Chance(1, 2)) topic.replicas = 5;
    }
  }
  if (swarm->theme == Theme::kForgetting && random.Chance(1, 2)) {  // what is read comes from disks
    swarm->config.storage.cache_bytes = LogUniform(random, 256, 2'000);
  }
  if (swarm->theme == Theme::kScenes) {
    swarm->nodes = 5;
    swarm->base.replica.trim_interval_us = 50 * kMs;
    swarm->think_us = std::max(swarm->think_us, 100 * kMs);  // a run has only so many events
  }
  if (swarm->theme != Theme::kFallingBehind) return;
  swarm->config.storage.checkpoint_bytes = LogUniform(random, 300, 3'000);
  swarm->base.replica.trim_interval_us = 50 * kMs;
  swarm->base.replica.proposal_timeout_us = 30 * kSecond;
  for (TopicPlan& topic : swarm->topics) {
    if (random.Chance(2, 3)) topic.configs["retention.bytes"] = "500";
  }
  // Five, so that one replica can be further behind than another that has just got a checkpoint.
  if (!random.Chance(1, 2)) return MaybeCheckpointOnlyToTrim(random, swarm);
  swarm->nodes = 5;
  while (swarm->drift_ppm.size() < 5) {
    swarm->drift_ppm.push_back(static_cast<int64_t>(random.Below(200)) - 100);
  }
  for (TopicPlan& topic : swarm->topics) topic.replicas = 5;
}

void ChooseFaults(Random& random, Swarm* swarm) {
  // Under many faults too little is written for a log to be trimmed.
  const std::set<FaultKind> often =
      swarm->ambushes_await_trims ? std::set{FaultKind::kAmbush} : FaultsOf(swarm->theme);
  for (size_t kind = 0; kind < static_cast<size_t>(FaultKind::kAbsence); ++kind) {
    const bool is_often = often.contains(static_cast<FaultKind>(kind));
    // Whoever comes back after a power loss must find nodes that were not there from the beginning.
    const bool is_due = static_cast<FaultKind>(kind) == FaultKind::kPowerAll &&
                        (swarm->seed_nodes < swarm->nodes || swarm->replaced > 0);
    // It keeps whole clusters down for longer than others do.
    const bool is_costly = static_cast<FaultKind>(kind) == FaultKind::kNewAddress;
    const bool on = random.Chance(1, is_costly ? 3 : 2) || is_often || is_due;
    const int64_t every_us = is_often ? LogUniform(random, kSecond / 4, 3 * kSecond)
                                      : LogUniform(random, 2 * kSecond, 30 * kSecond);
    Random own(random.Next());
    if (!on) continue;
    const auto [shortest, longest] = LengthOf(static_cast<FaultKind>(kind));
    int64_t at_us = 3 * kSecond;
    while (true) {
      at_us += static_cast<int64_t>(own.Below(static_cast<uint64_t>(2 * every_us)));
      if (at_us >= swarm->safety_us) break;
      Fault fault;
      fault.at_us = at_us;
      fault.kind = static_cast<FaultKind>(kind);
      fault.for_us = longest == 0 ? 0 : LogUniform(own, shortest, longest);
      fault.random = own.Next();
      swarm->faults.push_back(fault);
    }
  }
  std::stable_sort(swarm->faults.begin(), swarm->faults.end(),
                   [](const Fault& a, const Fault& b) { return a.at_us < b.at_us; });
  for (size_t i = 0; i < swarm->faults.size(); ++i) swarm->faults[i].id = static_cast<int>(i) + 1;
}

void ChooseClients(Random& random, Swarm* swarm) {
  swarm->producers = static_cast<int>(1 + random.Below(3));
  swarm->plain_producers = static_cast<int>(random.Below(2));
  swarm->consumers = static_cast<int>(1 + random.Below(2));
  swarm->window = random.Chance(1, 2) ? 1 : static_cast<int>(2 + random.Below(4));
  swarm->max_records = random.Chance(1, 2) ? 1 : static_cast<int>(LogUniform(random, 2, 12));
  swarm->max_value_bytes = static_cast<int>(LogUniform(random, 8, 4'000));
  swarm->think_us = LogUniform(random, 5 * kMs, 200 * kMs);
  swarm->call_timeout_us = LogUniform(random, 500 * kMs, 10 * kSecond);
  swarm->patience_us = LogUniform(random, 2 * kSecond, 60 * kSecond);
  for (TopicPlan& topic : swarm->topics) {
    // Twice a producer's patience: what it sends again is then still remembered.
    if (random.Chance(2, 3)) {
      topic.configs["producer.id.expiration.ms"] = std::to_string(2 * swarm->patience_us / kMs);
    }
  }
}

/// Consumer groups, in half of the worlds, and where their shards are to get more replicas. From a
/// stream of its own.
void ChooseGroups(Random random, bool faults, Swarm* swarm) {
  if (random.Chance(1, 2) && (swarm->seed_nodes > 1 || swarm->nodes == 1)) return;
  swarm->groups = random.Chance(1, 3) ? 2 : 1;
  swarm->group_members = static_cast<int>(1 + random.Below(4));
  swarm->session_us = LogUniform(random, 400 * kMs, 3 * kSecond);
  // Members must hear of a rebalance before it is over.
  swarm->rebalance_us = std::max(swarm->session_us, LogUniform(random, 250 * kMs, 2 * kSecond));
  swarm->commit_every_us = LogUniform(random, 20 * kMs, kSecond);
  swarm->mishap_every_us = LogUniform(random, kSecond / 2, 8 * kSecond);
  if (!faults) swarm->mishap_every_us = 0;
  swarm->kafka_producers = random.Chance(2, 3);
  server::Config::Groups& config = swarm->config.groups;
  config.partitions = static_cast<int64_t>(1 + random.Below(2));
  config.initial_rebalance_delay_ms = random.Chance(1, 2) ? 0 : LogUniform(random, 50, 500);
  config.min_session_timeout_ms = 300;
  config.consumer_session_timeout_ms = swarm->session_us / kMs;
  if (random.Chance(1, 2)) return;
  swarm->group_protocols = random.Chance(1, 2) ? GroupProtocols::kConsumer : GroupProtocols::kMixed;
  swarm->group_members = std::max(swarm->group_members, 2);
  swarm->mishap_every_us /= 2;
}

/// For coordinators (Nemesis::AmbushLeader); each lasts until another one is elected.
void AddAmbushes(Random& random, Swarm* swarm) {
  const int64_t for_us = 3 * swarm->config.raft.election_timeout_ms * kMs;
  for (int64_t at_us = kSecond; at_us < swarm->safety_us; at_us += 3 * for_us) {
    swarm->faults.push_back({.id = static_cast<int>(swarm->faults.size()) + 1,
                             .at_us = at_us,
                             .kind = FaultKind::kAmbush,
                             .for_us = for_us,
                             .random = random.Next()});
  }
}

/// Transactions, in a third of the worlds. From a stream of its own.
void ChooseTransactions(Random random, bool faults, Swarm* swarm) {
  if (!random.Chance(1, 3)) return;
  TransactionPlan& plan = swarm->transactions;
  for (const char* name : {"orders", "ledger"}) {
    TopicPlan topic = swarm->topics[random.Below(swarm->topics.size())];
    topic.name = name;
    topic.partitions = static_cast<int32_t>(1 + random.Below(2));
    topic.replicas = std::min(swarm->nodes, 3);
    plan.topics.push_back(topic);
  }
  plan.writers = static_cast<int>(1 + random.Below(3));
  plan.processors = random.Chance(1, 3) ? 0 : static_cast<int>(1 + random.Below(3));
  plan.timeout_ms = LogUniform(random, 500, 8'000);
  plan.think_us = LogUniform(random, 10 * kMs, 100 * kMs);
  plan.call_timeout_us = LogUniform(random, 200 * kMs, 6 * kSecond);
  plan.mishap_every_us = faults ? LogUniform(random, kSecond / 4, 4 * kSecond) : 0;
  // A run has only so many events.
  if (random.Chance(2, 3)) swarm->think_us = std::max(swarm->think_us, 100 * kMs);
  if (random.Chance(1, 3)) swarm->base.max_producers = 4;
  if (random.Chance(4, 5)) swarm->base.max_recent_aborts = random.Below(3);
  swarm->config.transactions.partitions = static_cast<int64_t>(1 + random.Below(2));
  if (faults && random.Chance(1, 3)) AddAmbushes(random, swarm);
  if (swarm->groups > 0) return;
  server::Config::Groups& groups = swarm->config.groups;
  groups.partitions = 1;
  groups.initial_rebalance_delay_ms = 0;
  groups.min_session_timeout_ms = 300;
}

TopicPlan ChooseCompactedTopic(Random& random, int nodes) {
  TopicPlan topic{.name = "table",
                  .partitions = random.Chance(1, 3) ? 2 : 1,
                  .replicas = nodes >= 5 && random.Chance(1, 4) ? 5 : std::min(nodes, 3),
                  .configs = {{"cleanup.policy", "compact"},
                              {"message.timestamp.after.max.ms", std::to_string(INT64_MAX)}}};
  const auto set = [&](const char* key, int64_t low, int64_t high) {
    topic.configs[key] = std::to_string(LogUniform(random, low, high));
  };
  set("delete.retention.ms", 100, 3'000);
  set("segment.ms", 20, 2'000);
  if (random.Chance(1, 3)) set("min.compaction.lag.ms", 100, 2'000);
  if (random.Chance(1, 2)) set("max.compaction.lag.ms", 2'000, 6'000);
  if (random.Chance(2, 3)) topic.configs["min.cleanable.dirty.ratio"] = "0.05";
  if (!random.Chance(1, 4)) return topic;
  topic.configs["cleanup.policy"] = "compact,delete";
  random.Chance(1, 2) ? set("retention.bytes", 500, 8'000) : set("retention.ms", 5'000, 30'000);
  return topic;
}

/// Under many faults too little is written, and tombstones never go: most worlds have fewer.
void AddCompactionFaults(Random& random, Swarm* swarm) {
  using Kind = FaultKind;
  std::vector<Fault>& faults = swarm->faults;
  if (random.Chance(3, 4)) std::erase_if(faults, [&](const Fault&) { return random.Chance(4, 5); });
  for (int64_t at_us = kSecond; at_us < swarm->safety_us; at_us += 2 * kSecond) {
    for (const Kind kind : {Kind::kAbsence, Kind::kWallJump, Kind::kRot, Kind::kLoseTail,
                            Kind::kMove, Kind::kTransfer}) {
      if (!random.Chance(1, 4)) continue;
      const int64_t for_us =
          LogUniform(random, kSecond / 2, kSecond) * (kind == Kind::kAbsence ? 6 : 1);
      faults.push_back(
          {0, at_us + LogUniform(random, kMs, 2 * kSecond), kind, for_us, random.Next()});
    }
  }
  for (size_t i = 0; i < faults.size(); ++i) faults[i].id = static_cast<int>(i) + 1;
}

/// A compacted topic, in a quarter of the worlds. From a stream of its own.
void ChooseCompaction(Random random, bool faults, Swarm* swarm) {
  if (!random.Chance(1, 4)) return;
  CompactionPlan& plan = swarm->compaction;
  plan.topics = {ChooseCompactedTopic(random, swarm->nodes)};
  plan.keys = static_cast<uint64_t>(LogUniform(random, 4, 120));
  plan.max_records = static_cast<uint64_t>(LogUniform(random, 1, 12));
  plan.transactional_writers = random.Below(3);
  plan.think_us = LogUniform(random, 15 * kMs, 120 * kMs);
  swarm->base.compaction_check_us = LogUniform(random, 50 * kMs, kSecond);
  swarm->base.min_dirty_bytes = LogUniform(random, 100, 8'000);
  swarm->cleaner.memory_bytes = static_cast<size_t>(LogUniform(random, 256, 16 << 10));
  swarm->cleaner.read_bytes = static_cast<size_t>(LogUniform(random, 512, 64 << 10));
  swarm->cleaner.step_bytes = static_cast<size_t>(LogUniform(random, 64, 8 << 10));
  swarm->cleaner.step_entries = static_cast<size_t>(LogUniform(random, 1, 128));
  swarm->cleaner.max_bytes_per_second = LogUniform(random, 64 << 10, 4 << 20);
  // A run has only so many events.
  swarm->think_us = std::max(swarm->think_us, 100 * kMs);
  if (!swarm->transactions.IsOn()) {
    swarm->transactions.call_timeout_us = LogUniform(random, 500 * kMs, 3 * kSecond);
    swarm->config.transactions.partitions = 1;
    swarm->base.max_recent_aborts = random.Chance(1, 2) ? 64 : random.Below(3);
  }
  if (faults) AddCompactionFaults(random, swarm);
}

/// A queue, in a quarter of the worlds. From a stream of its own.
void ChooseQueue(Random random, Swarm* swarm) {
  if (!random.Chance(1, 4)) return;
  const int32_t replicas = std::min(swarm->nodes, 3);
  swarm->queues = {
      .topics = {{"jobs", random.Chance(1, 3) ? 2 : 1, replicas, {}}, {"letters", 1, replicas, {}}},
      .workers = static_cast<int>(random.Between(1, 4)),
      .think_us = LogUniform(random, 50 * kMs, 300 * kMs),
      .delivery_limit = static_cast<int64_t>(random.Between(2, 5)),
      .max_locks = LogUniform(random, 8, 2'000),
      .backoff_ms = random.Chance(1, 2) ? 0 : LogUniform(random, 10, 500),
      .grows = random.Chance(1, 2),
      .trims = random.Chance(1, 4),
      .redrives = random.Chance(1, 4),
      .remakes = random.Chance(1, 2),
      .keys = random.Chance(1, 2) ? LogUniform(random, 8, 200) : 0};
  // A run has only so many events.
  swarm->think_us = std::max(swarm->think_us, 50 * kMs);
  int64_t& timeout_us = swarm->transactions.call_timeout_us;
  if (timeout_us == 0) timeout_us = LogUniform(random, 500 * kMs, 3 * kSecond);
  if (swarm->groups == 0) swarm->config.groups.partitions = 1;
}

/// A mirror and racing writers, in a sixth of the worlds that have no bucket and forget no
/// producer. From a stream of its own.
void ChooseMirror(Random random, Swarm* swarm) {
  swarm->mirrors = random.Chance(1, 6) && !swarm->bucket.is_on && !swarm->IsCrowded();
  int64_t& timeout_us = swarm->transactions.call_timeout_us;
  if (swarm->mirrors && timeout_us == 0) timeout_us = LogUniform(random, 200 * kMs, 3 * kSecond);
}

/// Scenes take the place of most other faults, which would break them off.
void AddScenes(Random random, Swarm* swarm) {
  std::vector<Fault>& faults = swarm->faults;
  std::erase_if(faults, [&](const Fault&) { return random.Chance(9, 10); });
  const std::vector kinds = {FaultKind::kLateReplies, FaultKind::kFullTrim,
                             FaultKind::kStalledMove};
  for (int64_t at_us = kSecond; at_us < swarm->safety_us; at_us += kSecond) {
    faults.push_back({.at_us = at_us, .kind = OneOf(kinds, random), .random = random.Next()});
  }
  for (size_t i = 0; i < faults.size(); ++i) faults[i].id = static_cast<int>(i) + 1;
  swarm->grows_in_peace = true;
}

/// Most clusters are bootstrapped by all their nodes; others grow, or lose the nodes that
/// bootstrapped them. From a stream of its own.
void ChooseOrigin(Random random, Swarm* swarm) {
  swarm->seed_nodes = swarm->nodes;
  if (swarm->nodes > 1 && random.Chance(1, 3)) {
    swarm->seed_nodes = swarm->nodes > 3 && random.Chance(1, 3) ? 3 : 1;
  }
  if (random.Chance(1, 3)) {
    swarm->replaced = static_cast<int>(1 + random.Below(static_cast<uint64_t>(swarm->seed_nodes)));
  }
  swarm->grows_in_peace = random.Chance(1, 2);
  while (swarm->drift_ppm.size() < static_cast<size_t>(swarm->machines())) {
    swarm->drift_ppm.push_back(static_cast<int64_t>(random.Below(200)) - 100);
  }
  for (int i = 1; i <= swarm->seed_nodes; ++i) {
    swarm->config.cluster.seed_nodes.push_back({NodeId(i), {"node-" + std::to_string(i), 6092}});
  }
}

}  // namespace

Swarm MakeSwarm(uint64_t seed, bool faults) {
  if (faults && IsOverloadSeed(seed)) return MakeOverloadSwarm(seed);
  Random random(seed * 0x9e3779b97f4a7c15 + 0x737761726d);
  Swarm swarm;
  swarm.seed = seed;
  // On more nodes than a partition has replicas a move changes something.
  const uint64_t size = random.Below(20);
  swarm.nodes = size == 0 ? 1 : size < 10 ? 3 : size < 14 ? 4 : 5;
  swarm.shards = static_cast<int>(1 + random.Below(3));
  swarm.safety_us = LogUniform(random, 6 * kSecond, 48 * kSecond);
  ChooseWindows(random, &swarm);
  ChooseTopics(random, &swarm);
  ChooseClients(random, &swarm);
  if (faults) ChooseWeather(random, &swarm);
  for (int i = 0; i < swarm.nodes; ++i) {
    // Machines' clocks differ by some ten parts in a million; a few are broken.
    const int64_t most = random.Chance(1, 4) ? 50'000 : 100;
    swarm.drift_ppm.push_back(static_cast<int64_t>(random.Below(static_cast<uint64_t>(2 * most))) -
                              most);
  }
  if (faults) ChooseTheme(Random(seed * 0x9e3779b97f4a7c15 + 0x7468656d65), &swarm);
  ChooseTiming(Random(seed * 0x9e3779b97f4a7c15 + 0x74696d696e67), &swarm);
  ChooseOrigin(Random(seed * 0x9e3779b97f4a7c15 + 0x6f726967696e), &swarm);
  if (faults) ChooseFaults(random, &swarm);
  // Of a stream of its own: what is drawn above stays as it was before there were such clients.
  Random later(seed * 0x9e3779b97f4a7c15 + 0x6d657461);
  swarm.metadata_clients = later.Chance(1, 2) ? 0 : static_cast<int>(1 + later.Below(2));
  // Deleted topics are erased at once, or while faults strike, or stay to the end of the run.
  const uint64_t trash = later.Below(3);
  if (trash < 2) swarm.config.trash.retention_ms = trash == 0 ? 0 : LogUniform(later, 500, 8'000);
  // A few groups then wait in line and slow their heartbeats as thousands do on a real node.
  if (later.Chance(1, 3)) swarm.base.replica.max_elections = 1 + later.Below(2);
  ChooseGroups(Random(seed * 0x9e3779b97f4a7c15 + 0x67726f757073), faults, &swarm);
  ChooseTransactions(Random(seed * 0x9e3779b97f4a7c15 + 0x74786e34), faults, &swarm);
  ChooseCompaction(Random(seed * 0x9e3779b97f4a7c15 + 0x636f6d70616374), faults, &swarm);
  ChooseQueue(Random(seed * 0x9e3779b97f4a7c15 + 0x7175657565), &swarm);
  if (swarm.theme == Theme::kScenes) AddScenes(Random(later.Next()), &swarm);
  ChooseBucket(Random(seed * 0x9e3779b97f4a7c15 + 0x6275636b6574), faults, &swarm);
  ChooseMirror(Random(seed * 0x9e3779b97f4a7c15 + 0x6d6972726f72), &swarm);
  if (faults) ChooseOutage(Random(seed * 0x9e3779b97f4a7c15 + 0x6c617374696e67), &swarm);
  return swarm;
}

}  // namespace jangada::sim
