#include "tests/sim/outage.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"
#include "tests/sim/outage_victims.h"
#include "tests/sim/rot.h"
#include "tests/sim/run_until.h"

namespace jangada::sim {
namespace {

/// How long anything may stand still, beyond a client's own time-outs.
constexpr int64_t kLongestPauseUs = 15 * kSecond;
/// So long a node that is cut off keeps a connection on which it can name some leaders.
constexpr int64_t kPartialServiceUs = 10 * kSecond;
/// The workloads draw a node for each try, so they may meet a frozen one many times in a row.
constexpr int64_t kMostWorkloadTimeouts = 30;
/// By then a node knows that it is cut off, and its peers have closed their streams to it.
constexpr int64_t kFaultsKnownUs = 8 * kSecond;
/// The controller replaces a voter that has been dead for a minute.
constexpr int64_t kVotersReplacedUs = 60 * kSecond + kLongestPauseUs;
constexpr int64_t kSettleUs = 60 * kSecond;
constexpr int64_t kSpreadUs = 20 * kSecond;
constexpr int64_t kAdminTimeoutUs = 2 * kSecond;

}  // namespace

Outage::Outage(ClientContext& context, Cluster& cluster, Nemesis& nemesis)
    : context_(context),
      cluster_(cluster),
      nemesis_(nemesis),
      random_(context.world.Stream(0x6f7574616765)),
      faults_(cluster, nemesis) {}

// ---- the course of it ----

bool Outage::Run(std::vector<ProgressCounter> workloads) {
  workloads_ = std::move(workloads);
  nemesis_.HealAllBut({});
  // Replacing several nodes may take longer. The next phase judges whether the cluster gets there.
  if (AwaitSettledCluster()) RunFaults();
  for (const auto& probe : probes_) probe->Finish();
  faults_.End();
  return !context_.world.stopped();
}

bool Outage::AwaitSettledCluster() {
  constexpr int64_t kScrubEveryUs = 5 * kSecond;
  int64_t scrub_at_us = 0;
  const auto is_settled = [&] {
    if (!nemesis_.Unfinished().empty() || !nemesis_.WhoIsDown().empty()) return false;
    // The only sound copy of an entry must not be on a node that fails.
    const bool has_rot = !WhoHoldsRot(cluster_).empty();
    if (has_rot && context_.world.now_us() >= scrub_at_us) {
      scrub_at_us = context_.world.now_us() + kScrubEveryUs;
      ScrubAll(cluster_);
    }
    return !has_rot && AreVotersSettled(cluster_);
  };
  if (!RunWorldUntil(context_.world, kSettleUs, is_settled)) return false;
  // A controller that is not spread by then gets no allowance: the faults show what that costs.
  RunWorldUntil(context_.world, kSpreadUs,
                [this] { return IsControllerSpread(cluster_, context_.swarm); });
  return RunWorldUntil(context_.world, kSettleUs, is_settled);
}

bool Outage::RunFaults() {
  World& world = context_.world;
  const OutageVictims victims = ChooseVictims(cluster_, context_.swarm, random_);
  running_ = StartProbes(victims.first);
  const auto is_idle = [](const KafkaProbe* probe) { return probe->cycles() == 0; };
  if (!RunWorldUntil(world, kSettleUs, [&] { return std::ranges::none_of(running_, is_idle); })) {
    const auto idle = std::ranges::find_if(running_, is_idle);
    if (idle != running_.end())
      context_.judge.Fail("liveness", "not served: " + (*idle)->Describe());
    return false;
  }
  // The probes may have made the topics of the coordinators.
  if (!RunWorldUntil(world, kSettleUs, [this] { return AreVotersSettled(cluster_); })) return false;

  const int64_t struck_us = world.now_us();
  const auto run_to = [&](int64_t after_us) {
    return RunWorldFor(world, struck_us + after_us - world.now_us());
  };
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  for (const GroupId group : metadata->StoredGroups()) {
    voters_[group] = metadata->FindGroup(group)->replicas;
  }
  Strike(victims.first);
  if (!victims.has_further_failure && random_.Chance(1, 2)) {
    // After the victims' last messages have arrived, and before anybody misses them.
    world.After(10 * kMs, [this] { ShrinkOntoFaultyNode(); });
  }
  if (!AwaitProgress(false) || !run_to(kFaultsKnownUs) || !AwaitProgress(true)) return false;
  if (!victims.has_further_failure) return true;

  if (!run_to(kVotersReplacedUs)) return false;
  const FaultyNodes further = ChooseFurtherVictim(cluster_, faults_, random_);
  if (!further.empty()) context_.reached.Count(Rare::kFailureAfterDeadVoters);
  Strike(further);
  return AwaitProgress(true);
}

void Outage::Strike(const FaultyNodes& victims) {
  context_.reached.Count(Rare::kLastingFault, victims.size());
  faults_.Strike(victims);
}

/// An operator takes a sound replica from a partition, so that the rest would have no majority. The
/// change must wait, and the partition must go on with the voters that it has.
void Outage::ShrinkOntoFaultyNode() {
  const auto topic = cluster_.Metadata()->FindTopic(kProbeTopic);
  for (const server::PartitionInfo& partition : Shuffled(topic->partitions, random_)) {
    const std::optional<NodeId> leader = cluster_.LeaderOf(partition.group);
    const auto faulty = std::ranges::find_if(
        partition.replicas, [this](NodeId node) { return faults_.IsUnreachable(node); });
    if (!leader || !faults_.IsSound(*leader) || faulty == partition.replicas.end()) continue;
    if (!KeepsMajority(partition.group)) continue;
    const server::TopicPartition where{kProbeTopic, partition.partition};
    const std::vector<NodeId> replicas = {*leader, *faulty};
    log::Warn("==== group {} is to keep only nodes {} and {}", partition.group.value(),
              leader->value(), faulty->value());
    return context_.client_network.Ask<Unit>(
        *leader, kAdminTimeoutUs,
        [where, replicas](server::Broker& broker, Callback<Result<Unit>> reply) {
          broker.MovePartition(where, replicas, AsUnit(std::move(reply)));
        },
        [this](const Result<Unit>& moved) {
          if (moved.ok()) context_.reached.Count(Rare::kShrunkOntoFaultyNode);
        });
  }
}

// ---- the probes ----

/// One of each role, connected to a victim. The group member reads what the other two write.
Outage::Probes Outage::StartProbes(const FaultyNodes& victims) {
  using Role = KafkaProbe::Role;
  const int32_t partition = ChooseProbedPartition(victims);
  Probes started;
  for (const auto& [role, name] : {std::pair{Role::kProducer, "producer-"},
                                   {Role::kTransactor, "transactor-"},
                                   {Role::kGroupMember, "member-"}}) {
    std::vector<NodeId> nodes = Shuffled(cluster_.ids(), random_);
    const auto first = std::ranges::find_if(nodes, [&](NodeId id) { return victims.contains(id); });
    std::rotate(nodes.begin(), first, nodes.end());
    probes_.push_back(std::make_unique<KafkaProbe>(
        context_, KafkaProbe::Options{
                      .role = role,
                      .name = kProbePrefix + std::string(name) + std::to_string(probes_.size()),
                      .partition = partition,
                      .addresses = {nodes.begin(), nodes.end()}}));
    started.push_back(probes_.back().get());
    started.back()->Start();
  }
  return started;
}

/// If possible one that keeps its majority, and among those one that a victim leads.
int32_t Outage::ChooseProbedPartition(const FaultyNodes& victims) {
  const auto rank = [&](const server::PartitionInfo& partition) {
    const auto lost =
        std::ranges::count_if(partition.replicas, [&](NodeId id) { return victims.contains(id); });
    const std::optional<NodeId> leader = cluster_.LeaderOf(partition.group);
    return std::pair(2 * lost < std::ssize(partition.replicas),
                     leader && victims.contains(*leader));
  };
  const std::vector<server::PartitionInfo> partitions =
      Shuffled(cluster_.Metadata()->FindTopic(kProbeTopic)->partitions, random_);
  return std::ranges::max_element(partitions, {}, rank)->partition;
}

// ---- what must make progress ----

std::vector<NodeId> Outage::SoundNodes() const {
  std::vector<NodeId> nodes = cluster_.ids();
  std::erase_if(nodes, [this](NodeId node) { return !faults_.IsSound(node); });
  return nodes;
}

/// It goes by the voters from before the faults, so a change that loses the majority is no excuse.
/// The controller must keep its majority in any case.
bool Outage::KeepsMajority(GroupId group) {
  if (group == kControllerGroup) return true;
  const auto is_majority = [this](const std::vector<NodeId>& voters) {
    const auto is_sound = [this](NodeId node) { return faults_.IsSound(node); };
    return 2 * std::ranges::count_if(voters, is_sound) > std::ssize(voters);
  };
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  const server::PartitionInfo* const partition = metadata->FindGroup(group);
  if (partition == nullptr) return false;  // it was purged from the trash
  // A partition that is created during the faults has only its replicas to go by.
  const auto before = voters_.find(group);
  return is_majority(before == voters_.end() ? partition->replicas : before->second);
}

bool Outage::CanBeServed(const ProgressCounter::Needs& needs) {
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  return std::ranges::all_of(metadata->StoredGroups(), [&](GroupId group) {
    const server::TopicPartition where{metadata->FindTopicOfGroup(group)->name,
                                       metadata->FindGroup(group)->partition};
    return !needs(where) || KeepsMajority(group);
  });
}

bool Outage::AwaitProgress(bool of_workloads) {
  const Probes started = StartProbes(faults_.faulty());
  std::vector<Demand> demands = {DemandControllerWrite()};
  for (const GroupId group : cluster_.Metadata()->StoredGroups()) {
    demands.push_back(DemandCommit(group));
  }
  for (const KafkaProbe* probe : running_) demands.push_back(DemandCycles(*probe));
  for (const KafkaProbe* probe : started) demands.push_back(DemandCycles(*probe));
  if (of_workloads) {
    for (const ProgressCounter& counter : workloads_) demands.push_back(DemandWork(counter));
  }
  const int64_t began_us = context_.world.now_us();
  const auto is_met = [&](const Demand& demand) {
    const std::optional<Stall> stall = demand();
    if (stall && context_.world.now_us() - began_us > stall->limit_us) {
      context_.judge.Fail("outage", "no progress in " + std::to_string(stall->limit_us / kSecond) +
                                        " s beside " + faults_.Describe() + ": " + stall->what);
    }
    return !stall;
  };
  while (!demands.empty() && RunWorldFor(context_.world, 100 * kMs)) std::erase_if(demands, is_met);
  log::Warn("==== the wait for progress ends after {} ms",
            (context_.world.now_us() - began_us) / kMs);
  for (KafkaProbe* probe : started) probe->Finish();
  return !context_.world.stopped();
}

/// The group gets a leader that the sound nodes reach, and commits all that this leader holds.
Outage::Demand Outage::DemandCommit(GroupId group) {
  return [this, group, held = raft::Position()]() mutable -> std::optional<Stall> {
    if (!KeepsMajority(group)) return std::nullopt;
    const std::optional<NodeId> leader = cluster_.LeaderOf(group);
    if (leader && !faults_.IsUnreachable(*leader)) {
      const raft::RaftStatus status = cluster_.node(*leader).FindReplica(group)->status();
      if (status.last.term != held.term) held = status.last;
      if (status.commit >= held.index) return std::nullopt;
    }
    return Stall{"group " + std::to_string(group.value()) + cluster_.Describe(group),
                 kLongestPauseUs};
  };
}

/// The controller commits a change, and every sound node learns of it.
Outage::Demand Outage::DemandControllerWrite() {
  const auto version = std::make_shared<uint64_t>(0);
  WriteToController(version);
  return [this, version]() -> std::optional<Stall> {
    if (*version == 0) {
      return Stall{"the controller" + cluster_.Describe(kControllerGroup), kLongestPauseUs};
    }
    for (const NodeId id : SoundNodes()) {
      SimNode& node = cluster_.node(id);
      if (node.IsUp() && node.broker().metadata()->version >= *version) continue;
      return Stall{"the metadata of node " + std::to_string(id.value()), kLongestPauseUs};
    }
    return std::nullopt;
  };
}

/// Tries until it is done, and then sets `version` to one of the metadata that includes the change.
void Outage::WriteToController(const std::shared_ptr<uint64_t>& version) {
  const std::string bytes = std::to_string((1 << 20) + ++controller_writes_);
  context_.client_network.Ask<Unit>(
      OneOf(SoundNodes(), random_), kAdminTimeoutUs,
      [bytes](server::Broker& broker, Callback<Result<Unit>> reply) {
        broker.AlterTopicConfigs(kProbeTopic, {{"max.message.bytes", bytes}},
                                 AsUnit(std::move(reply)));
      },
      [this, version](const Result<Unit>& altered) {
        if (altered.ok()) {
          *version = cluster_.Metadata()->version;
          return;
        }
        context_.world.After(200 * kMs, [this, version] { WriteToController(version); });
      });
}

/// Two cycles, because the first may have begun earlier, and a transaction has only ended
/// everywhere when the next one can write.
Outage::Demand Outage::DemandCycles(const KafkaProbe& probe) {
  return [this, &probe, cycles = probe.cycles(),
          timeouts = probe.timeouts()]() -> std::optional<Stall> {
    if (probe.cycles() >= cycles + 2) {
      context_.reached.Count(Rare::kProbeServed);
      return std::nullopt;
    }
    if (!CanBeServed([&probe](const auto& where) { return probe.Needs(where); })) {
      return std::nullopt;
    }
    // It may wait once for each faulty address, for its leader and for its coordinator.
    const int64_t waits =
        std::min(probe.timeouts() - timeouts + 1, std::ssize(faults_.faulty()) + 2);
    const int64_t cut_off = std::ranges::count_if(
        probe.partial_nodes(), [this](NodeId node) { return faults_.IsUnreachable(node); });
    // The first of those fits into the pause.
    const int64_t held_us = std::max<int64_t>(cut_off - 1, 0) * kPartialServiceUs;
    return Stall{probe.Describe(),
                 kLongestPauseUs + held_us + waits * context_.swarm.outage.client_timeout_us};
  };
}

Outage::Demand Outage::DemandWork(const ProgressCounter& counter) {
  const Swarm& swarm = context_.swarm;
  const int64_t timeout_us =
      std::max({swarm.call_timeout_us, swarm.transactions.call_timeout_us, 5 * kSecond});
  return [this, &counter, timeout_us, before = counter.count()]() -> std::optional<Stall> {
    if (counter.count() > before) {
      context_.reached.Count(Rare::kWorkloadServed);
      return std::nullopt;
    }
    if (!CanBeServed(counter.needs)) return std::nullopt;
    return Stall{counter.client, kLongestPauseUs + kMostWorkloadTimeouts * timeout_us};
  };
}

}  // namespace jangada::sim
