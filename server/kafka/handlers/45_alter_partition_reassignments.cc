// AlterPartitionReassignments, key 45, v0 and v1, on any node: each partition moves by joint
// consensus, and the answer comes when the move is decided, not when it is done
// (ListPartitionReassignments). The moves are marked first, so that throttles apply to them.
#include <algorithm>
#include <map>
#include <memory>
#include <vector>

#include "base/latch.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

using ReassignedPartition = AlterPartitionReassignmentsResponse::Partition;

struct AlterReassignmentsWork {
  explicit AlterReassignmentsWork(Call<AlterPartitionReassignmentsRequest> its_call)
      : call(std::move(its_call)) {}
  Call<AlterPartitionReassignmentsRequest> call;
  AlterPartitionReassignmentsResponse response;
  ClusterConfigChanges marks;
};

void Take(const Status& moved, ReassignedPartition* answer) {
  if (moved.ok()) return;
  const bool bad_replicas = moved.error().code == ErrorCode::kInvalidArgument;
  answer->error_code =
      bad_replicas ? Code::kInvalidReplicaAssignment : AdminCodeOf(moved.error().code);
  answer->error_message = moved.error().message;
}

/// Where the partition was before the move that is under way, its leader first; empty: there is
/// none, or its new replicas vote already. They become voters all at once, and last.
std::vector<NodeId> ReplicasBeforeMove(const PartitionView& view) {
  std::vector<NodeId> voters;
  for (const ReplicaView& replica : view.replicas) {
    if (!replica.voter) continue;
    voters.insert(view.leader == replica.node ? voters.begin() : voters.end(), replica.node);
  }
  const auto votes = [&voters](NodeId node) {
    return std::find(voters.begin(), voters.end(), node) != voters.end();
  };
  const auto& desired = view.desired_replicas;
  if (!view.reassigning || std::all_of(desired.begin(), desired.end(), votes)) return {};
  return voters;
}

/// The number of replicas is a wish that outlasts the move, and the controller's to fulfil.
constexpr char kOtherNumber[] =
    "this move changes how many replicas the partition has; reassign it to those that it shall "
    "have";

/// Whether the partition exists, and has another number of replicas than `count`.
bool HasOtherNumber(const Broker& broker, const TopicPartition& where, size_t count) {
  const auto topic = broker.metadata()->FindTopic(where.topic);
  const auto number = static_cast<size_t>(where.partition);
  return topic != nullptr && number < topic->partitions.size() &&
         topic->partitions[number].replicas.size() != count;
}

/// Undoes the move under way. `done` once the answer says how that went.
void GiveUpMove(Broker& broker, const TopicPartition& where, ReassignedPartition* answer,
                Callback<> done) {
  broker.InspectPartition(where, [&broker, where, answer, done = std::move(done)](
                                     const Result<PartitionView>& view) mutable {
    if (!view.ok()) {
      Take(view.error(), answer);
      return done();
    }
    std::vector<NodeId> replicas = ReplicasBeforeMove(*view);
    if (replicas.empty()) {
      answer->error_code = Code::kNoReassignmentInProgress;
      answer->error_message = "the partition is not being reassigned";
      return done();
    }
    if (replicas.size() != view->desired_replicas.size()) {
      answer->error_code = Code::kInvalidReplicaAssignment;
      answer->error_message = kOtherNumber;
      return done();
    }
    broker.MovePartition(where, std::move(replicas),
                         [answer, done = std::move(done)](const Status& moved) mutable {
                           Take(moved, answer);
                           done();
                         });
  });
}

/// Answers once the marks of the moves that were refused are gone.
void EndReassignments(const std::shared_ptr<AlterReassignmentsWork>& work) {
  const auto plan = [work](const ClusterMetadata& metadata) {
    return UnmarkRefusedMoves(metadata, work->marks);
  };
  if (plan(*work->call.broker().metadata()).empty()) return AnswerOf(work)();
  work->call.shared().options.change_throttles(plan, [work](const Status&) { AnswerOf(work)(); });
}

void BeginReassignments(const std::shared_ptr<AlterReassignmentsWork>& work, const Status& marked) {
  const auto& topics = work->call.request.topics;
  const bool any_number = work->call.request.allow_replication_factor_change;
  work->response.allow_replication_factor_change = any_number;
  int partitions = 0;
  work->response.topics.resize(topics.size());
  for (size_t t = 0; t < topics.size(); ++t) {
    work->response.topics[t].name = topics[t].name;
    work->response.topics[t].partitions.resize(topics[t].partitions.size());
    partitions += static_cast<int>(topics[t].partitions.size());
  }
  auto left = std::make_shared<Latch>(partitions + 1, [work] { EndReassignments(work); });
  for (size_t t = 0; t < topics.size(); ++t) {
    for (size_t p = 0; p < topics[t].partitions.size(); ++p) {
      const auto& asked = topics[t].partitions[p];
      const TopicPartition where{topics[t].name, asked.index};
      ReassignedPartition* answer = &work->response.topics[t].partitions[p];
      answer->index = asked.index;
      if (!marked.ok()) {
        Take(marked, answer);
        left->Done();
        continue;
      }
      if (!asked.replicas) {
        GiveUpMove(work->call.broker(), where, answer, [work, left] { left->Done(); });
        continue;
      }
      if (!any_number && HasOtherNumber(work->call.broker(), where, asked.replicas->size())) {
        answer->error_code = Code::kInvalidReplicationFactor;
        answer->error_message = "this changes the number of replicas, which the request forbids";
        left->Done();
        continue;
      }
      std::vector<NodeId> replicas(asked.replicas->begin(), asked.replicas->end());
      work->call.broker().MovePartition(where, std::move(replicas),
                                        [work, left, answer](const Status& moved) {
                                          Take(moved, answer);
                                          left->Done();
                                        });
    }
  }
  left->Done();
}

}  // namespace

void HandleAlterPartitionReassignments(Call<AlterPartitionReassignmentsRequest> call) {
  auto work = std::make_shared<AlterReassignmentsWork>(std::move(call));
  const auto& change_throttles = work->call.shared().options.change_throttles;
  if (!change_throttles) return BeginReassignments(work, {});
  std::map<TopicPartition, std::vector<NodeId>> moves;
  for (const auto& topic : work->call.request.topics) {
    for (const auto& asked : topic.partitions) {
      if (!asked.replicas) continue;
      moves[{topic.name, asked.index}] =
          std::vector<NodeId>(asked.replicas->begin(), asked.replicas->end());
    }
  }
  change_throttles(
      [work, moves = std::move(moves)](const ClusterMetadata& metadata) {
        return work->marks = MarkMoves(metadata, moves);
      },
      [work](const Status& marked) {
        work->call.Continue([work, marked] { BeginReassignments(work, marked); });
      });
}

}  // namespace jangada::server::kafka
