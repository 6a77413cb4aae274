#include "tests/sim/overload_run.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/log.h"
#include "storage/record_batch/record_batch.h"
#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"
#include "tests/sim/durations.h"
#include "tests/sim/run_until.h"

namespace jangada::sim {
namespace {

constexpr uint64_t kSeedsPerOverload = 32;
constexpr uint64_t kFirstOverloadSeed = 23;
constexpr const char* kOverloadTopic = "events";
constexpr int64_t kOverloadSetupUs = 60 * kSecond;
constexpr int64_t kRecordEveryUs = 250 * kMs;
constexpr int64_t kRecordTimeoutUs = 5 * kSecond;
/// From the end of the overload until every partition has a leader and no record fails any more.
constexpr int64_t kServesAgainUs = 30 * kSecond;
/// Until the leaderships are back at the preferred leaders too, and nothing changes any more.
constexpr int64_t kCalmAgainUs = 120 * kSecond;
/// For so long each must hold: longer than a leader waits before it yields to the preferred one.
constexpr int64_t kSteadyUs = 8 * kSecond;

class OverloadRun final : public Judge {
 public:
  explicit OverloadRun(uint64_t seed)
      : swarm_(MakeOverloadSwarm(seed)),
        world_(seed),
        cluster_(world_, swarm_, *this, outcome_.reached),
        random_(world_.Stream(0x6f7665726c6f6164)) {
    outcome_.seed = seed;
  }

  Outcome Run() {
    log::Warn("==== {}", swarm_.Describe());
    if (SetUp() && Overload() && Recover()) CheckRecords();
    outcome_.hash = world_.hash();
    outcome_.events = world_.events();
    outcome_.virtual_us = world_.now_us();
    return std::move(outcome_);
  }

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
  void CreateTopic();
  void KeepProducing();
  bool Overload();
  bool Recover();
  bool AwaitSteady(int64_t deadline_us, bool calm, const std::string& failure);
  void CheckRecords();

  const Swarm swarm_;
  Outcome outcome_;
  World world_;
  Cluster cluster_;
  Random random_;
  std::shared_ptr<const server::TopicInfo> topic_;
  std::map<GroupId, int64_t> acknowledged_end_;
  int64_t record_failed_us_ = 0;
};

void OverloadRun::CreateTopic() {
  server::CreateTopic request;
  request.name = kOverloadTopic;
  request.partitions = swarm_.topics.front().partitions;
  request.replication_factor = swarm_.topics.front().replicas;
  cluster_.client_network().Ask<Uuid>(
      NodeId(1), kOverloadSetupUs,
      [request](server::Broker& broker, Callback<Result<Uuid>> reply) {
        broker.CreateTopic(request, std::move(reply));
      },
      [this](const Result<Uuid>& made) {
        if (made.ok() || made.error().code == ErrorCode::kAlreadyExists) return;
        world_.After(kSecond, [this] { CreateTopic(); });
      });
}

bool OverloadRun::SetUp() {
  cluster_.network().UseRealSizes();
  for (const NodeId id : cluster_.ids()) {
    cluster_.node(id).clock().Synchronize();
    cluster_.node(id).disk().UseRealSizes();
    cluster_.node(id).Start();
  }
  world_.After(kSecond, [this] { CreateTopic(); });
  const auto has_topic = [this] {
    topic_ = cluster_.Metadata()->FindTopic(kOverloadTopic);
    return topic_ != nullptr;
  };
  if (!RunWorldUntil(world_, kOverloadSetupUs, has_topic)) {
    Fail("liveness", "no cluster and topic within a minute of the first start");
    return false;
  }
  KeepProducing();
  if (!AwaitSteady(kOverloadSetupUs, /*calm=*/true, "the new topic does not come to rest")) {
    return false;
  }
  cluster_.network().LimitUplinks(swarm_.uplink_bytes_per_second);
  return RunWorldFor(world_, static_cast<int64_t>(random_.Below(2 * kSecond)));
}

/// Each record is tried once, at the leader of a random partition.
void OverloadRun::KeepProducing() {
  world_.After(kRecordEveryUs, [this] { KeepProducing(); });
  const server::PartitionInfo& partition =
      topic_->partitions[random_.Below(topic_->partitions.size())];
  const std::optional<NodeId> leader = cluster_.LeaderOf(partition.group);
  if (!leader) {
    record_failed_us_ = world_.now_us();
    return;
  }
  Record record;
  record.value = "record";
  record.timestamp_ms = cluster_.node(*leader).broker().DateMs();
  storage::BatchBuilder builder;
  builder.Add(record);
  const server::ProduceRequest request{.where = {kOverloadTopic, partition.partition},
                                       .batch = *builder.Build()};
  cluster_.client_network().Ask<server::ProduceResult>(
      *leader, kRecordTimeoutUs,
      [request](server::Broker& broker, Callback<Result<server::ProduceResult>> reply) {
        broker.Produce(request, std::move(reply));
      },
      [this, group = partition.group](const Result<server::ProduceResult>& stored) {
        if (stored.ok()) {
          ++outcome_.acknowledged;
          acknowledged_end_[group] = std::max(acknowledged_end_[group], stored->base_offset + 1);
        } else if (stored.error().code == ErrorCode::kTimeout) {  // not a handover's refusal
          record_failed_us_ = world_.now_us();
        }
      });
}

bool OverloadRun::Overload() {
  enum class Cause : uint8_t { kStall, kRestart, kPause };
  const auto cause = static_cast<Cause>(random_.Below(3));
  const int64_t for_us = LogUniform(random_, 2 * kSecond, 8 * kSecond);
  SimNode& victim = cluster_.node(OneOf(cluster_.ids(), random_));
  if (cause == Cause::kStall) {
    log::Warn("==== all links stall for {} ms", for_us / kMs);
    for (const NodeId id : cluster_.ids()) cluster_.network().StallUplink(id, for_us);
  } else if (cause == Cause::kRestart) {
    log::Warn("==== node {} is down for {} ms", victim.id().value(), for_us / kMs);
    victim.Crash(/*power=*/false);
    world_.After(for_us, [&victim] { victim.Start(); });
  } else {
    log::Warn("==== node {} stands still for {} ms", victim.id().value(), for_us / kMs);
    victim.Pause();
    world_.After(for_us, [&victim] { victim.Resume(); });
  }
  return RunWorldFor(world_, for_us);
}

bool OverloadRun::Recover() {
  const int64_t ended_us = world_.now_us();
  return AwaitSteady(ended_us + kServesAgainUs, /*calm=*/false,
                     "the cluster does not serve again after the overload") &&
         AwaitSteady(ended_us + kCalmAgainUs, /*calm=*/true,
                     "leaders keep changing after the overload");
}

/// From some time before `deadline_us` on, and for kSteadyUs: no record fails, and no partition is
/// without a leader at two looks in a row. If `calm`, no leader changes either.
bool OverloadRun::AwaitSteady(int64_t deadline_us, bool calm, const std::string& failure) {
  std::map<GroupId, std::optional<NodeId>> leaders;
  int64_t since_us = world_.now_us();
  while (world_.now_us() < since_us + kSteadyUs) {
    if (!RunWorldFor(world_, kSecond)) return false;
    size_t leaderless = 0;
    size_t changed = 0;
    for (const server::PartitionInfo& partition : topic_->partitions) {
      const std::optional<NodeId> leader = cluster_.LeaderOf(partition.group);
      const auto before = leaders.try_emplace(partition.group, leader).first;
      leaderless += !leader && !before->second ? 1 : 0;
      changed += std::exchange(before->second, leader) != leader ? 1 : 0;
    }
    since_us = std::max(since_us, record_failed_us_);
    if (leaderless > 0 || (calm && changed > 0)) since_us = world_.now_us();
    if (since_us <= deadline_us) continue;
    Fail("overload", failure + ": " + std::to_string(leaderless) + " of " +
                         std::to_string(leaders.size()) + " partitions have no leader, and " +
                         std::to_string(changed) + " changed theirs in the last second");
    return false;
  }
  log::Warn("==== {} since {} ms", calm ? "calm" : "serving", since_us / kMs);
  return true;
}

void OverloadRun::CheckRecords() {
  for (const auto& [group, end] : acknowledged_end_) {
    const std::optional<NodeId> leader = cluster_.LeaderOf(group);
    if (leader && cluster_.node(*leader).FindPartition(group)->high_watermark() >= end) continue;
    Fail("overload", "group " + std::to_string(group.value()) + " lacks the acknowledged offset " +
                         std::to_string(end - 1) + cluster_.Describe(group));
  }
}

}  // namespace

bool IsOverloadSeed(uint64_t seed) { return seed % kSeedsPerOverload == kFirstOverloadSeed; }

Swarm MakeOverloadSwarm(uint64_t seed) {
  Random random((seed * 0x9e3779b97f4a7c15) + 0x75706c696e6b);
  Swarm swarm;
  swarm.seed = seed;
  swarm.checks_logs = false;
  swarm.shards = static_cast<int>(1 + random.Below(2));
  swarm.producers = swarm.consumers = 0;
  const int64_t partitions = LogUniform(random, 400, 700);
  swarm.topics.push_back(
      {.name = kOverloadTopic, .partitions = static_cast<int32_t>(partitions), .configs = {}});
  // The heartbeats of one partition, and their answers, take about 70 bytes a second of each node.
  swarm.uplink_bytes_per_second = partitions * LogUniform(random, 30, 45);
  swarm.weather.max_delay_us = LogUniform(random, 200, 20 * kMs);
  swarm.disk.max_sync_us = LogUniform(random, 100, 10 * kMs);
  for (int i = 1; i <= swarm.nodes; ++i) {
    swarm.drift_ppm.push_back(static_cast<int64_t>(random.Below(200)) - 100);
    swarm.config.cluster.seed_nodes.push_back({NodeId(i), {"node-" + std::to_string(i), 6092}});
  }
  return swarm;
}

Outcome RunOverloadSeed(uint64_t seed) { return OverloadRun(seed).Run(); }

}  // namespace jangada::sim
