// What operators do to a cluster: the part of the nemesis that asks the product's own admin calls.
#include <algorithm>
#include <functional>
#include <utility>

#include "server/broker/local_broker.h"
#include "tests/sim/bucket/bucket_plan.h"
#include "tests/sim/choice.h"
#include "tests/sim/cluster.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/rot.h"

namespace jangada::sim {
namespace {

constexpr int64_t kPatienceUs = 5'000'000;
/// Of one fault: enough to create a topic, delete it and undelete it, also where some calls fail.
constexpr int kChurnSteps = 6;
constexpr uint64_t kLongestChurnPauseUs = 1'500'000;

}  // namespace

bool Nemesis::StrikeCluster(const Fault& fault, Random random) {
  switch (fault.kind) {
    case FaultKind::kTransfer:
    case FaultKind::kMove:
    case FaultKind::kTrim: return StrikePartition(fault.kind, random);
    case FaultKind::kChurnTopics: {
      const std::string name = kChurnPrefix + std::to_string(random.Below(3));
      ChurnTopic(name, kChurnSteps, random);
      return true;
    }
    case FaultKind::kAbsence: return SendAway(fault, random);
    case FaultKind::kBucketAway:
    case FaultKind::kBucketSlow:
    case FaultKind::kBucketFlaky: {
      const NodeId victim = Victim(random);
      StrikeBucket(fault, victim, random, &cluster_.bucket());
      return true;
    }
    case FaultKind::kAlterConfigs: AlterConfigs(random); return true;
    default: return false;
  }
}

bool Nemesis::StrikePartition(FaultKind kind, Random random) {
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  std::vector<GroupId> groups = metadata->StoredGroups();
  std::erase_if(groups, [&](GroupId one) {
    return metadata->FindTopicOfGroup(one)->deleted_at_ms.has_value();
  });
  if (groups.empty()) return false;
  const GroupId group = GroupToStrike(cluster_, groups, random);
  const server::TopicPartition where{metadata->FindTopicOfGroup(group)->name,
                                     metadata->FindGroup(group)->partition};
  const std::optional<NodeId> leader = cluster_.LeaderOf(group);
  const NodeId any = OneOf(cluster_.ids(), random);
  if (kind == FaultKind::kMove) {
    std::vector<NodeId> replicas = Shuffled(cluster_.ids(), random);
    replicas.resize(metadata->FindGroup(group)->replicas.size());
    AskAdmin(
        any,
        [where, replicas](server::Broker& broker, Callback<Status> reply) {
          broker.MovePartition(where, replicas, std::move(reply));
        },
        Rare::kPartitionMoved);
    return true;
  }
  if (!leader) return false;
  if (kind == FaultKind::kTransfer) {
    AskAdmin(*leader, [where, any](server::Broker& broker, Callback<Status> reply) {
      broker.TransferLeadership(where, any, std::move(reply));
    });
    return true;
  }
  const server::Partition* const partition = cluster_.node(*leader).FindPartition(group);
  if (partition == nullptr) return false;  // a shard of consumer groups has no records
  if (swarm_.queues.IsOn() && where.topic == swarm_.queues.letters().name) return false;
  if (swarm_.bucket.IsInChain(where.topic)) return false;  // its programs need all their input
  const auto end = static_cast<uint64_t>(partition->high_watermark());
  const auto offset = static_cast<int64_t>(random.Below(end + 1));
  trims_[where] = std::max(trims_[where], offset);
  cluster_.client_network().Ask<int64_t>(
      *leader, kPatienceUs,
      [where, offset](server::Broker& broker, Callback<Result<int64_t>> reply) {
        broker.DeleteRecords(where, offset, std::move(reply));
      },
      [](const Result<int64_t>&) {});
  if (random.Chance(1, 2)) {
    cluster_.world().After(static_cast<int64_t>(random.Below(kPatienceUs)),
                           [this] { EraseAll(cluster_); });
  }
  return true;
}

/// Topics that no client reads come, grow, go and come back, so that groups begin and end among all
/// the rest.
void Nemesis::ChurnTopic(const std::string& name, int steps, Random random) {
  if (over_ || steps == 0) return;
  const Random next(random.Next());
  cluster_.world().After(static_cast<int64_t>(random.Below(kLongestChurnPauseUs)),
                         [this, name, steps, next] { ChurnTopic(name, steps - 1, next); });
  const NodeId any = OneOf(cluster_.ids(), random);
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  const auto topic = metadata->FindTopic(name);
  if (topic == nullptr && !metadata->trash.empty() && random.Chance(3, 4)) {
    const auto deleted = server::TrashByAge(*metadata).back();
    const server::request::UndeleteTopic request{{}, deleted->name, deleted->id, name};
    AskAdmin(
        any,
        [request](server::Broker& broker, Callback<Status> reply) {
          dynamic_cast<server::LocalBroker&>(broker).Submit(request, std::move(reply));
        },
        Rare::kTopicUndeleted);
  } else if (topic == nullptr) {
    server::CreateTopic request;
    request.name = name;
    request.partitions = static_cast<int32_t>(1 + random.Below(2));
    request.replication_factor = std::min(swarm_.nodes, 3);
    cluster_.client_network().Ask<Uuid>(
        any, kPatienceUs,
        [request](server::Broker& broker, Callback<Result<Uuid>> reply) {
          broker.CreateTopic(request, std::move(reply));
        },
        [](const Result<Uuid>&) {});
  } else if (random.Chance(1, 4)) {
    const auto total = static_cast<int32_t>(topic->partitions.size() + 1);
    AskAdmin(any, [name, total](server::Broker& broker, Callback<Status> reply) {
      broker.CreatePartitions({name, total, {}}, std::move(reply));
    });
  } else {
    AskAdmin(
        any,
        [name](server::Broker& broker, Callback<Status> reply) {
          broker.DeleteTopic(name, std::move(reply));
        },
        Rare::kTopicDeleted);
  }
}

/// Settings that change nothing that a client of this run may see.
void Nemesis::AlterConfigs(Random random) {
  const std::string& topic = OneOf(swarm_.topics, random).name;
  const NodeId any = OneOf(cluster_.ids(), random);
  std::optional<std::string> bytes = std::to_string((1 + random.Below(8)) << 20);
  if (random.Chance(1, 4)) bytes = std::nullopt;
  AskAdmin(
      any,
      [topic, bytes](server::Broker& broker, Callback<Status> reply) {
        broker.AlterTopicConfigs(topic, {{"max.message.bytes", bytes}}, std::move(reply));
      },
      Rare::kConfigAltered);
}

void Nemesis::AskAdmin(NodeId at, std::function<void(server::Broker&, Callback<Status>)> ask,
                       std::optional<Rare> reached) {
  cluster_.client_network().Ask<Unit>(
      at, kPatienceUs,
      [ask = std::move(ask)](server::Broker& broker, Callback<Result<Unit>> reply) {
        ask(broker, AsUnit(std::move(reply)));
      },
      [this, reached](const Result<Unit>& done) {
        if (done.ok() && reached) cluster_.reached().Count(*reached);
      });
}

}  // namespace jangada::sim
