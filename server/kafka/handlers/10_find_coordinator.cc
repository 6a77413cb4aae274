// FindCoordinator, key 10, v0 to v6, on any node: which node coordinates a group or, from version 1
// on, a transactional id. Version 4 asks for many. The first call for either kind makes the topic
// that keeps it, and is answered when that is there.
#include <memory>

#include "base/latch.h"
#include "server/broker/transaction_broker.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

using CoordinatorAnswer = FindCoordinatorResponse::Coordinator;

void NameNode(const Call<FindCoordinatorRequest>& call, NodeId coordinator,
              CoordinatorAnswer* answer) {
  const auto node = ClusterView(call).EndpointOf(coordinator);
  if (!node) {
    answer->error_code = Code::kCoordinatorNotAvailable;
    answer->error_message = "the coordinator is not heard from; try again";
    return;
  }
  answer->node_id = node->node_id;
  answer->host = node->host;
  answer->port = node->port;
}

void Take(const Call<FindCoordinatorRequest>& call, const FoundCoordinator& found,
          CoordinatorAnswer* answer) {
  if (found.error == GroupError::kNone) return NameNode(call, found.node, answer);
  answer->error_code = CodeOf(found.error);
  answer->error_message = found.error == GroupError::kInvalidGroupId
                              ? "a group id has 1 to " + std::to_string(kMaxGroupIdBytes) + " bytes"
                              : "the group has no coordinator; try again";
}

void Take(const Call<FindCoordinatorRequest>& call, const Result<NodeId>& found,
          CoordinatorAnswer* answer) {
  if (found.ok()) return NameNode(call, *found, answer);
  answer->error_code = ReportTransactionError(call, found.error());
  answer->error_message = found.error().message;
}

struct FindCoordinatorWork {
  explicit FindCoordinatorWork(Call<FindCoordinatorRequest> its_call) : call(std::move(its_call)) {}

  void Finish() {
    FindCoordinatorResponse response;
    if (call.version() >= 4) {
      response.coordinators = std::move(answers);
      return call.Answer(response);
    }
    const CoordinatorAnswer& only = answers.front();
    response.error_code = only.error_code;
    response.error_message = only.error_message;
    response.node_id = only.node_id;
    response.host = only.host;
    response.port = only.port;
    call.Answer(response);
  }

  Call<FindCoordinatorRequest> call;
  std::vector<CoordinatorAnswer> answers;  // one a key
};

}  // namespace

void HandleFindCoordinator(Call<FindCoordinatorRequest> call) {
  const auto work = std::make_shared<FindCoordinatorWork>(std::move(call));
  FindCoordinatorRequest& request = work->call.request;
  const std::vector<std::string> keys =
      work->call.version() >= 4 ? request.coordinator_keys : std::vector{request.key};
  work->answers.resize(keys.size());
  const auto left =
      std::make_shared<Latch>(static_cast<int>(keys.size()) + 1, [work] { work->Finish(); });
  for (size_t i = 0; i < keys.size(); ++i) {
    CoordinatorAnswer* answer = &work->answers[i];
    answer->key = keys[i];
    const auto done = [work, left, answer](const auto& found) {
      Take(work->call, found, answer);
      left->Done();
    };
    if (request.key_type == FindCoordinatorRequest::kGroup) {
      work->call.broker().groups().FindCoordinator(keys[i], done);
    } else if (request.key_type == FindCoordinatorRequest::kTransactionalId) {
      work->call.broker().transactions().FindCoordinator(keys[i], done);
    } else {
      answer->error_code = Code::kInvalidRequest;
      answer->error_message = "only groups and transactional ids have a coordinator here";
      left->Done();
    }
  }
  left->Done();
}

}  // namespace jangada::server::kafka
