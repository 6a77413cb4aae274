#include "tests/sim/growth.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/broker/group_broker.h"
#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr int64_t kLookAtGrowthEveryUs = 100'000;
constexpr int64_t kGrowthPatienceUs = 5 * kSecond;
constexpr int64_t kAskToGrowAgainUs = kSecond / 2;

}  // namespace

Growth::Growth(Cluster& cluster, const Swarm& swarm)
    : cluster_(cluster),
      swarm_(swarm),
      random_(cluster.world().Stream(0x67726f77)),
      admitted_(swarm.seed_nodes) {}

void Growth::Begin() {
  if (swarm_.seed_nodes == swarm_.machines()) return;
  step_ = Step::kAdmit;
  if (swarm_.groups > 0) BeginGroups();
  Look();
}

/// The first who asks for a group makes the shards of all, on the nodes that there are.
void Growth::BeginGroups() {
  using server::FoundCoordinator;
  asking_ = true;
  cluster_.client_network().Ask<FoundCoordinator>(
      OneOf(cluster_.ids(), random_), kGrowthPatienceUs,
      [](server::Broker& broker, Callback<Result<FoundCoordinator>> reply) {
        broker.groups().FindCoordinator("group-0",
                                        [reply = std::move(reply)](FoundCoordinator found) mutable {
                                          reply(std::move(found));
                                        });
      },
      [this](const Result<FoundCoordinator>&) { asking_ = false; });
}

void Growth::Look() {
  if (!IsUnderWay()) return;
  if (!asking_) TakeStep();
  cluster_.world().After(kLookAtGrowthEveryUs, [this] { Look(); });
}

void Growth::TakeStep() {
  if (step_ == Step::kAdmit) {
    const NodeId next(admitted_ + 1);
    return Ask([next](server::Broker& broker,
                      Callback<Status> reply) { broker.AddNode(next, std::move(reply)); },
               ErrorCode::kAlreadyExists,
               [this, next] {
                 cluster_.Enlist(next);
                 step_ = Step::kAwaitMember;
               });
  }
  if (step_ == Step::kRemove) {
    const NodeId next(removed_ + 1);
    return Ask([next](server::Broker& broker,
                      Callback<Status> reply) { broker.RemoveNode(next, std::move(reply)); },
               ErrorCode::kNotFound, [this] { step_ = Step::kAwaitRemoved; });
  }
  // Only where nothing newer can have been decided.
  const std::optional<NodeId> leader = cluster_.LeaderOf(kControllerGroup);
  if (!leader) return;
  const server::ClusterMetadataPtr metadata = cluster_.node(*leader).broker().metadata();
  NoteShards(*metadata);
  if (step_ == Step::kAwaitMember) return AwaitMember(*metadata);
  if (step_ == Step::kSpread) return Spread(*metadata);
  if (step_ == Step::kAwaitRemoved) AwaitRemoved(*metadata);
}

void Growth::AwaitMember(const server::ClusterMetadata& metadata) {
  const NodeId next(admitted_ + 1);
  SimNode& node = cluster_.node(next);
  const server::NodeInfo* const known = metadata.FindNode(next);
  if (known == nullptr) {
    step_ = Step::kAdmit;  // the answer was that of metadata that was cut off
  } else if (known->disk_id == node.disk().identity().disk_id) {
    log::Warn("==== node {} has joined the cluster", next.value());
    cluster_.reached().Count(Rare::kNodeAdmitted);
    step_ = ++admitted_ < swarm_.machines() ? Step::kAdmit : Step::kSpread;
  } else if (!node.IsUp()) {
    cluster_.Direct(next);
    node.Start();
  }
}

size_t Growth::WantedReplicas(const server::TopicInfo& topic) const {
  const auto plan = std::find_if(swarm_.topics.begin(), swarm_.topics.end(),
                                 [&](const TopicPlan& each) { return each.name == topic.name; });
  const int32_t wanted = plan == swarm_.topics.end() ? 3 : plan->replicas;
  return static_cast<size_t>(std::min<int32_t>(wanted, swarm_.nodes));
}

/// One partition after the other gets the replicas that it lacks, on nodes that are to stay.
void Growth::Spread(const server::ClusterMetadata& metadata) {
  for (const auto& [name, topic] : metadata.topics) {
    const size_t wanted = WantedReplicas(*topic);
    for (const server::PartitionInfo& partition : topic->partitions) {
      if (partition.replicas.size() >= wanted) continue;
      std::vector<NodeId> replicas = partition.replicas;
      for (const NodeId id : Shuffled(cluster_.ids(), random_)) {
        const bool has_one = std::find(replicas.begin(), replicas.end(), id) != replicas.end();
        if (replicas.size() < wanted && !has_one && id.value() > swarm_.replaced) {
          replicas.push_back(id);
        }
      }
      const server::TopicPartition where{name, partition.partition};
      const bool is_shard = topic->kind != server::TopicKind::kRecords;
      return Ask(
          [where, replicas](server::Broker& broker, Callback<Status> reply) {
            broker.MovePartition(where, replicas, std::move(reply));
          },
          ErrorCode::kUnknownTopic,  // it was deleted meanwhile
          [this, is_shard] {
            if (!is_shard) cluster_.reached().Count(Rare::kPartitionSpread);
          });
    }
  }
  if (swarm_.seed_nodes == 1) cluster_.reached().Count(Rare::kGrownFromOne);
  step_ = removed_ < swarm_.replaced ? Step::kRemove : Step::kDone;
}

/// Shards usually get their replicas from the controller, as soon as a third node has registered,
/// and only otherwise from Spread. So they are counted by what the metadata says.
void Growth::NoteShards(const server::ClusterMetadata& metadata) {
  for (const auto& [name, topic] : metadata.topics) {
    if (topic->kind == server::TopicKind::kRecords) continue;
    for (const server::PartitionInfo& partition : topic->partitions) {
      const size_t replicas = partition.replicas.size();
      size_t& most = shard_replicas_.try_emplace(partition.group, replicas).first->second;
      if (replicas <= most) continue;
      most = replicas;
      cluster_.reached().Count(Rare::kShardSpread);
    }
  }
}

void Growth::AwaitRemoved(const server::ClusterMetadata& metadata) {
  const NodeId next(removed_ + 1);
  const server::NodeInfo* const known = metadata.FindNode(next);
  if (known != nullptr) {
    if (!known->removing) step_ = Step::kRemove;
    return;
  }
  log::Warn("==== node {} has left the cluster", next.value());
  cluster_.Dismiss(next);
  step_ = ++removed_ < swarm_.replaced ? Step::kRemove : Step::kDone;
  if (!IsUnderWay()) cluster_.reached().Count(Rare::kFirstNodesReplaced);
}

/// Of a node that stays, again and again until it is done, or was before.
void Growth::Ask(std::function<void(server::Broker&, Callback<Status>)> ask, ErrorCode done_before,
                 std::function<void()> done) {
  std::vector<NodeId> others = cluster_.ids();
  if (step_ == Step::kRemove) std::erase(others, NodeId(removed_ + 1));
  asking_ = true;
  cluster_.client_network().Ask<Unit>(
      OneOf(others, random_), kGrowthPatienceUs,
      [ask = std::move(ask)](server::Broker& broker, Callback<Result<Unit>> reply) {
        ask(broker, AsUnit(std::move(reply)));
      },
      [this, done_before, done = std::move(done)](const Result<Unit>& answer) {
        if (answer.ok() || answer.error().code == done_before) {
          asking_ = false;
          return done();
        }
        log::Info("growing: {}", answer.error().message);
        cluster_.world().After(kAskToGrowAgainUs, [this] { asking_ = false; });
      });
}

void Growth::CountPowerLoss() const {
  if (swarm_.seed_nodes == 1 && admitted_ > 1) cluster_.reached().Count(Rare::kGrownPowerLost);
  if (removed_ > 0) cluster_.reached().Count(Rare::kReplacedPowerLost);
}

std::string Growth::Describe() const {
  switch (step_) {
    case Step::kAdmit:
    case Step::kAwaitMember:
      return "node " + std::to_string(admitted_ + 1) + " has not joined the cluster yet";
    case Step::kSpread: return "some partitions lack replicas that they are to get";
    case Step::kRemove:
    case Step::kAwaitRemoved:
      return "node " + std::to_string(removed_ + 1) + " has not left the cluster yet";
    case Step::kDone: break;
  }
  return "";
}

int64_t LeavingReplicas(const server::ClusterMetadata& metadata) {
  int64_t count = 0;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const server::PartitionInfo& partition : topic->partitions) {
      count += std::ssize(partition.leaving);
    }
  }
  return count;
}

}  // namespace jangada::sim
