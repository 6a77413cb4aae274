// The guards of requests about transactions.
#include <optional>
#include <string>
#include <utility>

#include "server/kafka/access/denied.h"
#include "server/kafka/access/guards.h"

namespace jangada::server::kafka {
namespace {

using security::Resource;
constexpr Code kIdDenied = Code::kTransactionalIdAuthorizationFailed;

/// For a request that names a transactional id and a group.
Code CheckIdAndGroup(const auto& request, Gate& gate) {
  if (!gate.AllowsTransactionalId(request.transactional_id)) return kIdDenied;
  return gate.AllowsGroup(request.group_id) ? Code::kNone : Code::kGroupAuthorizationFailed;
}

}  // namespace

/// All partitions are added or none, so one denied topic stops the others.
bool Guard(Call<AddPartitionsToTxnRequest>& call, Gate& gate) {
  const AddPartitionsToTxnRequest& request = call.request;
  if (!gate.AllowsTransactionalId(request.transactional_id)) {
    return Refuse(call, RefuseAll(AddPartitionsToTxnResponse(), request.topics, kIdDenied));
  }
  const size_t asked = request.topics.size();
  RemoveDeniedTopics(call, gate);
  return request.topics.size() == asked ||
         Refuse(call, RefuseAll(AddPartitionsToTxnResponse(), request.topics,
                                Code::kOperationNotAttempted));
}

bool Guard(Call<AddOffsetsToTxnRequest>& call, Gate& gate) {
  const Code code = CheckIdAndGroup(call.request, gate);
  return code == Code::kNone || Refuse(call, {.error_code = code});
}

bool Guard(Call<EndTxnRequest>& call, Gate& gate) {
  return gate.AllowsTransactionalId(call.request.transactional_id) ||
         Refuse(call, {.error_code = kIdDenied});
}

bool Guard(Call<WriteTxnMarkersRequest>& call, Gate& gate) {
  if (gate.AllowsCluster()) return true;
  WriteTxnMarkersResponse response;
  for (const WriteTxnMarkersRequest::Marker& asked : call.request.markers) {
    response.markers.push_back(
        RefuseAll(WriteTxnMarkersResponse::Marker{.producer_id = asked.producer_id}, asked.topics,
                  Code::kClusterAuthorizationFailed));
  }
  return Refuse(call, response);
}

bool Guard(Call<TxnOffsetCommitRequest>& call, Gate& gate) {
  if (const Code code = CheckIdAndGroup(call.request, gate); code != Code::kNone) {
    return Refuse(call, RefuseAll(TxnOffsetCommitResponse(), call.request.topics, code));
  }
  RemoveDeniedTopics(call, gate);
  return !call.request.topics.empty() || Refuse(call, {});
}

bool Guard(Call<DescribeProducersRequest>& call, Gate& gate) {
  RemoveDeniedTopics(call, gate);
  return true;
}

bool Guard(Call<DescribeTransactionsRequest>& call, Gate& gate) {
  using Answer = DescribeTransactionsResponse::Transaction;
  RemoveDenied(call, call.request.transactional_ids, &DescribeTransactionsResponse::transactions,
               [&gate](const std::string& id) -> std::optional<Answer> {
                 if (gate.AllowsTransactionalId(id)) return std::nullopt;
                 return Answer{.error_code = kIdDenied, .transactional_id = id};
               });
  call.BeforeAnswer([gate](const auto&, DescribeTransactionsResponse& response) {
    for (Answer& answer : response.transactions) {
      std::erase_if(answer.topics, [&gate](const TopicIndexes& topic) {
        return !gate.Shows(Resource::Topic(topic.name));
      });
    }
  });
  return true;
}

bool Guard(Call<ListTransactionsRequest>& call, Gate& gate) {
  call.BeforeAnswer([gate](const auto&, ListTransactionsResponse& response) {
    std::erase_if(response.transactions, [&gate](const auto& listed) {
      return !gate.Shows(Resource::TransactionalId(listed.transactional_id));
    });
  });
  return true;
}

}  // namespace jangada::server::kafka
