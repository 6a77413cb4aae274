#include "tests/sim/run.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <numeric>
#include <utility>

#include "base/log.h"
#include "tests/history/checker.h"
#include "tests/sim/bucket/bucket_workload.h"
#include "tests/sim/bucket/sim_bucket.h"
#include "tests/sim/choice.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"
#include "tests/sim/compaction_workload.h"
#include "tests/sim/dead_nodes.h"
#include "tests/sim/durations.h"
#include "tests/sim/group_workload.h"
#include "tests/sim/leader_prober.h"
#include "tests/sim/metadata_client.h"
#include "tests/sim/mirror_workload.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/outage.h"
#include "tests/sim/overload_run.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/recorder.h"
#include "tests/sim/rot.h"
#include "tests/sim/run_until.h"
#include "tests/sim/transaction_workload.h"

namespace jangada::sim {
namespace {

constexpr int64_t kSetupUs = 60 * kSecond;
/// After everything was mended: elections, restarts, repairs.
constexpr int64_t kConvergeUs = 60 * kSecond;
/// By then whoever holds a dead connection knows that.
constexpr int64_t kNoticeUs = 5 * kSecond;
constexpr int64_t kReadUs = 120 * kSecond;
constexpr int64_t kRetryUs = 200'000;
/// Of clients and faults together: a world that is as busy as that has seen enough, and what it
/// costs to compare states grows with them.
constexpr uint64_t kSafetyEvents = 300'000;

class SimRun final : public Judge {
 public:
  explicit SimRun(const RunOptions& options)
      : options_(options),
        swarm_(MakeSwarm(options.seed, options.faults)),
        world_(options.seed),
        recorder_(world_),
        bucket_(world_, swarm_.bucket.max_latency_us, outcome_.reached),
        cluster_(world_, swarm_, *this, outcome_.reached, swarm_.bucket.is_on ? &bucket_ : nullptr),
        nemesis_(cluster_, swarm_),
        random_(world_.Stream(0x72756e)),
        metadata_(world_),
        group_watch_(world_, recorder_, *this, outcome_.reached),
        clients_{world_,
                 cluster_.client_network(),
                 recorder_,
                 *this,
                 outcome_.reached,
                 swarm_,
                 [this](const server::TopicPartition& where) {
                   return cluster_.LeaderOf(GroupOf(where));
                 },
                 [this](const server::TopicPartition& where) {
                   const GroupId group = GroupOf(where);
                   return group == GroupId() ? std::numeric_limits<int64_t>::max()
                                             : cluster_.checker().end(group);
                 }},
        transactions_(clients_, cluster_, nemesis_),
        groups_(clients_, cluster_, group_watch_),
        compaction_(clients_, cluster_),
        queues_(clients_, cluster_),
        mirror_(clients_, cluster_),
        backup_(clients_, cluster_, nemesis_, transactions_.checker()),
        outage_(clients_, cluster_, nemesis_) {
    outcome_.seed = options.seed;
    cluster_.checker().SetGroupsHook(
        [this](const server::groups::Command& command) { group_watch_.OnCommand(command); });
  }

  Outcome Run() {
    log::Warn("==== {}", swarm_.Describe());
    SetUp() && Safety() && RunOutage() && Liveness() && End();
    outcome_.hash = world_.hash();
    outcome_.events = world_.events();
    outcome_.committed = cluster_.checker().total_committed();
    outcome_.acknowledged = recorder_.acknowledged();
    outcome_.virtual_us = world_.now_us();
    outcome_.faults = nemesis_.struck();
    outcome_.fault_ids = nemesis_.struck_ids();
    return std::move(outcome_);
  }

  const std::vector<history::Operation>& history() const { return recorder_.history(); }

  void Fail(const std::string& checker, const std::string& what) override {
    if (!outcome_.checker.empty()) return;
    log::Critical("==== {}: {}", checker, what);
    outcome_.checker = checker;
    outcome_.what = what;
    outcome_.failed_at_us = world_.now_us();
    world_.Stop();
  }

 private:
  bool SetUp();
  bool Safety();
  bool RunOutage();
  bool Liveness();
  bool End();

  bool RunFor(int64_t us) { return RunWorldFor(world_, us); }
  bool RunUntil(int64_t limit_us, const std::function<bool()>& condition) {
    return RunWorldUntil(world_, limit_us, condition);
  }
  bool Elect();
  bool Converge(const char* when);
  bool SettleGroups();
  bool SettleTransactions();
  bool SettleCompaction();
  bool SettleQueue();
  bool AwaitCleaning();
  bool EndQueue();
  GroupId GroupOf(const server::TopicPartition& where);
  void CreateTopic(size_t number);
  std::vector<server::TopicPartition> Partitions() const { return PartitionsOf(swarm_.topics); }
  void JudgeHistory();
  void JudgeMetadata();

  const RunOptions options_;
  const Swarm swarm_;
  Outcome outcome_;
  World world_;
  Recorder recorder_;
  SimBucket bucket_;
  Cluster cluster_;
  Nemesis nemesis_;
  Random random_;
  MetadataRecorder metadata_;
  GroupWatch group_watch_;
  ClientContext clients_;
  TransactionWorkload transactions_;
  GroupWorkload groups_;
  CompactionWorkload compaction_;
  QueueWorkload queues_;
  MirrorWorkload mirror_;
  BucketWorkload backup_;
  Outage outage_;
  const std::vector<TopicPlan> topics_ = swarm_.AllTopics();
  size_t topics_made_ = 0;
  std::vector<std::unique_ptr<PartitionProducer>> producers_;
  std::vector<std::unique_ptr<Consumer>> consumers_;
  std::vector<std::unique_ptr<MetadataClient>> metadata_clients_;
  std::optional<LeaderProber> prober_;
};

// ---- the phases ----

void SimRun::CreateTopic(size_t number) {
  if (number == topics_.size()) return;
  const TopicPlan& topic = topics_[number];
  const auto ids = cluster_.ids();
  server::CreateTopic request;
  request.name = topic.name;
  request.partitions = topic.partitions;
  request.replication_factor = std::min(topic.replicas, static_cast<int32_t>(ids.size()));
  request.configs = topic.configs;
  cluster_.client_network().Ask<Uuid>(
      OneOf(ids, random_), 10 * kSecond,
      [request](server::Broker& broker, Callback<Result<Uuid>> reply) {
        broker.CreateTopic(request, std::move(reply));
      },
      [this, number](const Result<Uuid>& made) {
        if (made.ok() || made.error().code == ErrorCode::kAlreadyExists) {
          topics_made_ = number + 1;
          return CreateTopic(number + 1);
        }
        world_.After(kRetryUs, [this, number] { CreateTopic(number); });
      });
}

bool SimRun::SetUp() {
  for (const NodeId id : cluster_.ids()) {
    world_.After(static_cast<int64_t>(random_.Below(kSecond)), [this, id] {
      if (!cluster_.node(id).IsUp()) cluster_.node(id).Start();
    });
  }
  world_.After(kSecond, [this] { CreateTopic(0); });
  const bool made = RunUntil(kSetupUs, [this] { return topics_made_ == topics_.size(); });
  if (!made) Fail("liveness", "no cluster and topics within a minute of the first start");
  nemesis_.growth().Begin();
  if (!made || !swarm_.grows_in_peace) return made;
  const bool whole = RunUntil(kSetupUs, [this] { return !nemesis_.growth().IsUnderWay(); });
  if (!whole) Fail("liveness", "the cluster does not grow in peace: " + nemesis_.Unfinished());
  return whole;
}

bool SimRun::Safety() {
  const std::vector<server::TopicPartition> partitions = Partitions();
  uint64_t number = 0;
  const auto add = [&](const server::TopicPartition& where, bool idempotent) {
    producers_.push_back(std::make_unique<PartitionProducer>(
        clients_,
        PartitionProducer::Options{.where = where,
                                   .idempotent = idempotent,
                                   .number = ++number,
                                   .by_kafka = swarm_.kafka_producers && number % 2 == 0}));
    producers_.back()->Start();
  };
  for (const server::TopicPartition& where : partitions) {
    for (int i = 0; i < swarm_.producers; ++i) add(where, true);
    for (int i = 0; i < swarm_.plain_producers; ++i) add(where, false);
  }
  for (int i = 0; i < swarm_.consumers; ++i) {
    consumers_.push_back(std::make_unique<Consumer>(clients_, partitions, ++number));
    consumers_.back()->Start();
  }
  for (int i = 0; i < swarm_.metadata_clients; ++i) {
    metadata_clients_.push_back(std::make_unique<MetadataClient>(clients_, metadata_, ++number));
    metadata_clients_.back()->Start();
  }
  groups_.Start(&number);
  transactions_.Start();
  compaction_.Start();
  queues_.Start();
  mirror_.Start();
  backup_.Start();
  prober_.emplace(clients_, cluster_, partitions);
  prober_->Start();
  nemesis_.Start(options_.without);
  return RunWorldFor(world_, swarm_.safety_us, kSafetyEvents);
}

bool SimRun::RunOutage() {
  if (!swarm_.outage.is_on) return true;
  prober_->Finish();  // its calls would pile up at a frozen leader
  groups_.Settle();
  transactions_.Settle();
  queues_.Settle();
  std::vector<ProgressCounter> counters;
  for (const auto& producer : producers_) counters.push_back(producer->Progress());
  groups_.AddProgressCounters(&counters);
  transactions_.AddProgressCounters(&counters);
  queues_.AddProgressCounters(&counters);
  return outage_.Run(std::move(counters));
}

/// Once the last disk moves again, and dead connections can be known to be dead, ten election
/// timeouts bring every group a leader.
bool SimRun::Elect() {
  const auto hangs = [this](NodeId id) { return cluster_.node(id).IsDiskHung(); };
  const auto led = [this](GroupId group) { return cluster_.LeaderOf(group).has_value(); };
  const auto ids = cluster_.ids();
  if (!RunUntil(kConvergeUs, [&] { return std::ranges::none_of(ids, hangs); })) return false;
  const int64_t limit_us = kNoticeUs + 10 * swarm_.config.raft.election_timeout_ms * 1000;
  GroupId waiting;
  const bool all = RunUntil(limit_us, [&] {
    if (!led(waiting = kControllerGroup)) return false;
    for (const GroupId group : cluster_.Metadata()->StoredGroups()) {
      if (!led(waiting = group)) return false;
    }
    return true;
  });
  if (!all) {
    Fail("liveness", "group " + std::to_string(waiting.value()) +
                         " has no leader within ten election timeouts of the mending" +
                         cluster_.Describe(waiting));
  }
  return all;
}

bool SimRun::Converge(const char* when) {
  std::string why;
  bool scrubbed = false;
  const auto rests = [&] {
    why = nemesis_.Unfinished();
    if (why.empty()) why = nemesis_.WhoIsDown();
    if (why.empty()) why = cluster_.WhyNotConverged();
    if (why.empty() && !std::exchange(scrubbed, true)) ScrubAll(cluster_);
    if (why.empty()) why = WhoHoldsRot(cluster_);
    return why.empty();
  };
  // Nodes are replaced one by one, perhaps onto slow disks: each step and replica has its own time.
  const auto step = [this] {
    return std::pair(nemesis_.Unfinished(), LeavingReplicas(*cluster_.Metadata()));
  };
  std::set steps = {step()};
  bool converged = RunUntil(kConvergeUs, rests);
  while (!converged && !step().first.empty() && steps.insert(step()).second)
    converged = RunUntil(kConvergeUs, rests);
  if (!converged) Fail("liveness", std::string("not at rest ") + when + ": " + why);
  return converged;
}

bool SimRun::Liveness() {
  std::set<NodeId> dead;
  if (options_.faults && !random_.Chance(1, 2) && nemesis_.Unfinished().empty()) {
    dead = ChooseDead(cluster_, swarm_, random_);
  }
  nemesis_.HealAllBut(dead);
  log::Warn("==== all is mended; {} nodes stay dead", dead.size());
  groups_.Settle();
  transactions_.Settle();
  compaction_.Settle();
  queues_.Settle();
  backup_.Settle();
  if (!Elect()) return false;
  // Clients go on for a while: everything must be served again.
  const auto acknowledged_by_all = [this](const std::vector<uint64_t>& before) {
    for (size_t i = 0; i < producers_.size(); ++i) {
      if (producers_[i]->acknowledged() == before[i]) return false;
    }
    return true;
  };
  std::vector<uint64_t> before;
  for (const auto& producer : producers_) before.push_back(producer->acknowledged());
  const bool served =
      RunUntil(swarm_.patience_us + kConvergeUs, [&] { return acknowledged_by_all(before); });
  if (!served) {
    for (size_t i = 0; i < producers_.size(); ++i) {
      if (producers_[i]->acknowledged() == before[i]) {
        log::Warn("==== not served: {}", producers_[i]->Describe());
      }
    }
    Fail("liveness", "a producer was not served again after everything was mended; " +
                         cluster_.WhyNotConverged());
    return false;
  }
  for (const auto& producer : producers_) producer->Finish();
  for (const auto& consumer : consumers_) consumer->Finish();
  for (const auto& client : metadata_clients_) client->Finish();
  prober_->Finish();
  mirror_.Finish();
  const bool idle = RunUntil(swarm_.patience_us + kConvergeUs, [this] {
    return mirror_.IsIdle() && std::ranges::all_of(producers_, &PartitionProducer::IsIdle);
  });
  if (!idle) Fail("liveness", "a batch was not answered after everything was mended");
  if (!idle || !SettleCompaction() || !SettleQueue()) return false;
  if (!SettleTransactions() || !SettleGroups()) return false;
  if (!Converge("on the nodes that live")) return false;
  if (dead.empty()) return true;
  nemesis_.HealAllBut({});
  return Converge("after the last nodes came back");
}

bool SimRun::SettleCompaction() {
  if (!swarm_.compaction.IsOn()) return true;
  const bool served =
      RunUntil(kConvergeUs, [this] { return compaction_.WhoIsNotServed().empty(); });
  if (!served) Fail("liveness", "a compacted topic takes nothing: " + compaction_.WhoIsNotServed());
  compaction_.Finish();
  return served;
}

bool SimRun::SettleQueue() {
  const bool served =
      queues_.IsServed() || RunUntil(kConvergeUs, [this] { return queues_.IsServed(); });
  if (!served) Fail("queue-stuck", "no job is accepted after everything was mended");
  queues_.Finish();
  return served;
}

bool SimRun::EndQueue() {
  if (!swarm_.queues.IsOn()) return true;
  // What the feeder has sent last may still be written.
  if (!RunFor(swarm_.transactions.call_timeout_us + kNoticeUs)) return false;
  queues_.BeginEnd();
  const bool ended = RunUntil(kReadUs, [this] { return queues_.WhyNotEnded().empty(); });
  if (!ended) Fail("queue-stuck", queues_.WhyNotEnded());
  return ended;
}

/// Nobody writes any more, and all nodes run.
bool SimRun::AwaitCleaning() {
  if (!swarm_.compaction.IsOn()) return true;
  // What the writers have sent last may still be written.
  if (!RunFor(swarm_.transactions.call_timeout_us)) return false;
  std::string why;
  const bool clean = RunUntil(kConvergeUs, [&] {
    why = compaction_.WhyNotClean();
    return why.empty();
  });
  if (!clean) Fail("never-clean", why);
  return clean;
}

bool SimRun::SettleTransactions() {
  if (!swarm_.transactions.IsOn()) return true;
  if (!RunUntil(kConvergeUs, [this] { return transactions_.WhoIsNotServed().empty(); })) {
    Fail("liveness", "no commit after everything was mended: " + transactions_.WhoIsNotServed());
    return false;
  }
  transactions_.Finish();
  // What the programs have sent last may still open a transaction.
  const bool rests = RunFor(swarm_.transactions.call_timeout_us + kNoticeUs) &&
                     RunUntil(kConvergeUs, [this] { return transactions_.WhyNotAtRest().empty(); });
  if (!rests) Fail("hanging-transaction", transactions_.WhyNotAtRest());
  return rests;
}

GroupId SimRun::GroupOf(const server::TopicPartition& where) {
  const auto topic = cluster_.Metadata()->FindTopic(where.topic);
  return topic == nullptr ? GroupId()
                          : topic->partitions[static_cast<size_t>(where.partition)].group;
}

bool SimRun::SettleGroups() {
  std::string why;
  // A fetch from the bucket brings one block, and those are tiny here.
  const int64_t limit_us = (swarm_.bucket.is_on ? 5 : 1) * kConvergeUs;
  const bool settled = RunUntil(limit_us, [&] { return (why = groups_.WhyNotSettled()).empty(); });
  if (!settled) {
    groups_.LogMembers();
    Fail("rebalance", "the groups have not come to rest: " + why);
  }
  groups_.Finish();
  return settled;
}

bool SimRun::End() {
  if (world_.stopped() || !AwaitCleaning() || !EndQueue()) return false;
  Consumer last(clients_, Partitions(), 1'000'000);
  bool read = false;
  last.ReadToTheEnd([&read] { read = true; });
  transactions_.BeginEnd();
  compaction_.BeginEnd();
  const auto has_read = [&] { return read && transactions_.HasEnded() && compaction_.HasEnded(); };
  if (!RunUntil(kReadUs, has_read)) {
    Fail("liveness", "what was written could not be read to its end");
    return false;
  }
  JudgeHistory();
  JudgeMetadata();
  backup_.End();
  return !world_.stopped();
}

void SimRun::JudgeMetadata() {
  for (const NodeId id : cluster_.ids()) {
    for (uint64_t number = 0; number < MetadataClient::kTopics; ++number) {
      const std::string topic = MetadataClient::TopicName(number);
      metadata_.AddRead(topic, SeenIn(*cluster_.node(id).broker().metadata(), topic));
    }
  }
  const std::vector<history::Anomaly> anomalies = history::CheckMetadata(metadata_.history());
  if (!anomalies.empty()) Fail(anomalies.front().name, anomalies.front().what);
}

void SimRun::JudgeHistory() {
  history::Operation starts{.process = recorder_.NewProcess(),
                            .type = history::Type::kOk,
                            .function = history::Function::kLogStart};
  std::map<history::Key, history::Offset> ends;
  for (const auto& [where, key] : recorder_.keys()) {
    const server::ClusterMetadataPtr metadata = cluster_.Metadata();
    const auto topic = metadata->FindTopic(where.topic);
    if (topic == nullptr) continue;
    const GroupId group = topic->partitions[static_cast<size_t>(where.partition)].group;
    const int64_t log_start = cluster_.checker().log_start(group);
    starts.ends[key] = log_start;
    ends[key] = cluster_.checker().end(group);
    const bool retains =
        !topic->configs.contains("retention.ms") && !topic->configs.contains("retention.bytes");
    const auto asked = nemesis_.trims().find(where);
    const int64_t most = asked == nemesis_.trims().end() ? 0 : asked->second;
    if (retains && log_start > most) {
      Fail("trim", "records up to " + std::to_string(log_start) + " were deleted, asked for was " +
                       std::to_string(most));
    }
  }
  group_watch_.End(ends, starts.ends);
  recorder_.Add(std::move(starts));
  const std::vector<history::Anomaly> anomalies = history::Check(recorder_.history());
  if (anomalies.empty()) return;
  Fail(anomalies.front().name,
       anomalies.front().what + " (" + std::to_string(anomalies.size()) + " anomalies)");
}

}  // namespace

uint64_t Outcome::fault_count() const { return std::reduce(faults.begin(), faults.end()); }

Outcome RunSeed(const RunOptions& options, std::vector<history::Operation>* history) {
  if (options.faults && IsOverloadSeed(options.seed)) return RunOverloadSeed(options.seed);
  SimRun run(options);
  Outcome outcome = run.Run();
  if (history != nullptr) *history = run.history();
  return outcome;
}

}  // namespace jangada::sim
