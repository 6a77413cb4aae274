#include "server/node/adapters/local_recovery.h"

#include <utility>

#include "server/broker/give_up.h"
#include "server/broker/replica_survey.h"
#include "server/transactions/coordinator.h"

namespace jangada::server {
namespace {

Error NoCluster() {
  return {ErrorCode::kUnavailable, "this node has not found its cluster, or is about to stop"};
}

/// A coordinator of transactions that has lost entries must fence its producers.
std::optional<Bytes> CommandAfterRecovery(const ClusterMetadata& metadata, GroupId group) {
  const std::shared_ptr<const TopicInfo> topic = metadata.FindTopicOfGroup(group);
  if (topic == nullptr || topic->kind != TopicKind::kTransactions) return std::nullopt;
  return transactions::EncodeCommand(transactions::FenceCommand());
}

}  // namespace

void LocalRecovery::Survey(Callback<Result<NodeSurvey>> done) {
  executor().Post([this, done = std::move(done)]() mutable {
    const NodeIdentity identity = context_.identity.Get();
    NodeSurvey survey{
        .node = context_.self, .disk_id = identity.disk_id, .cluster_id = identity.cluster_id};
    ControllerServices* const controller_services = context_.controller_services();
    if (controller_services == nullptr) return done(std::move(survey));
    survey.heard = controller_services->liveness().LiveNodes(executor().NowUs());
    survey.replicas.push_back(SurveyOf(kControllerGroup, controller_services->replica()));
    controller_services->ForeseeMetadata([this, survey = std::move(survey), done = std::move(done)](
                                             Result<ClusterMetadataPtr> metadata) mutable {
      if (!metadata.ok()) return done(metadata.error());
      survey.metadata = *std::move(metadata);
      context_.replicas.Survey(
          [this, survey = std::move(survey), done = std::move(done)](ReplicaSurvey found) mutable {
            std::move(found.replicas.begin(), found.replicas.end(),
                      std::back_inserter(survey.replicas));
            for (SurveyedReplica& replica : survey.replicas) AddDamage(context_.damage, &replica);
            survey.committed = std::move(found.committed);
            done(std::move(survey));
          });
    });
  });
}

void LocalRecovery::ContinueAlone(const server::ContinueAlone& order, Callback<Status> done) {
  const LoneContinuation continuation{
      .last = {order.last.index, order.last.term},
      .term = order.term,
      .begin_at = order.begin_at,
      .command = CommandAfterRecovery(*context_.metadata(), order.group)};
  if (order.group == kControllerGroup) {
    return executor().Post([this, continuation, done = std::move(done)]() mutable {
      ControllerServices* const controller_services = context_.controller_services();
      if (controller_services == nullptr) return done(NoCluster());
      controller_services->replica().ContinueAlone(continuation, std::move(done));
    });
  }
  context_.replicas.With(
      order.group, [continuation, done = std::move(done)](ReplicatedLog* hosted) mutable {
        if (hosted == nullptr) {
          return done(Error{ErrorCode::kUnavailable,
                            "no replica of this partition runs here; try again shortly"});
        }
        hosted->replica().ContinueAlone(continuation, std::move(done));
      });
}

void LocalRecovery::AbortTransactions(GroupId coordinator, std::vector<GroupId> participants,
                                      Callback<Result<size_t>> done) {
  ShardReplicas& host = context_.replicas.HostOf(coordinator);
  host.shard().Post([&host, coordinator, participants = std::move(participants),
                     done = std::move(done)]() mutable {
    transactions::Coordinator* const found = host.FindTransactions(coordinator);
    if (found == nullptr) {
      return done(Error{ErrorCode::kNotLeader, "no such coordinator of transactions runs here"});
    }
    found->AbortInvolving(std::move(participants), std::move(done));
  });
}

void LocalRecovery::CheckReplica(GroupId group, uint64_t first, uint64_t last,
                                 Callback<Result<uint64_t>> done) {
  executor().Post(
      [this, question = CopyQuestion{group, first, last}, done = std::move(done)]() mutable {
        context_.checker.Check(context_.self, question,
                               [done = std::move(done)](const Result<CopyAnswer>& answer) mutable {
                                 if (!answer.ok()) return done(answer.error());
                                 done(answer->next);
                               });
      });
}

void LocalRecovery::GiveUpLost(GroupId group, const LostRange& range, Callback<Status> done) {
  ShardReplicas& host = context_.replicas.HostOf(group);
  host.shard().Post([&host, group, range, done = std::move(done)]() mutable {
    server::GiveUpLost(host, group, range, std::move(done));
  });
}

void LocalRecovery::PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                                  Callback<Status> done) {
  executor().Post(
      [this, group, revision, replicas = std::move(replicas), done = std::move(done)]() mutable {
        ControllerServices* const controller_services = context_.controller_services();
        if (controller_services == nullptr) return done(NoCluster());
        controller_services->PlaceReplicas(group, revision, std::move(replicas), std::move(done));
      });
}

}  // namespace jangada::server
