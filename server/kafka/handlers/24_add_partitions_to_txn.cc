// AddPartitionsToTxn, key 24, v0 to v3, at the coordinator of the transactional id. All partitions
// are added or none. The answer waits until the id's earlier transactions have ended everywhere.
// One unknown topic gives UNKNOWN_TOPIC_OR_PARTITION for all, so that clients ask again: it may be
// so new that this node has not heard of it.
#include <utility>

#include "server/broker/transaction_broker.h"
#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

AddPartitionsToTxnResponse ResponseOf(const AddPartitionsToTxnRequest& request, Code code) {
  AddPartitionsToTxnResponse response;
  for (const TopicIndexes& topic : request.topics) {
    const bool blameless = code == Code::kTopicAuthorizationFailed && !IsInternalTopic(topic.name);
    TopicErrors& line = response.topics.emplace_back();
    line.name = topic.name;
    for (const int32_t partition : topic.partitions) {
      line.partitions.push_back({partition, blameless ? Code::kOperationNotAttempted : code});
    }
  }
  return response;
}

}  // namespace

void HandleAddPartitionsToTxn(Call<AddPartitionsToTxnRequest> call) {
  const AddPartitionsToTxnRequest& asked = call.request;
  AddToTransaction add{
      .transactional_id = asked.transactional_id,
      .producer = {asked.producer_id, asked.producer_epoch},
      .connection = ClientConnection{call.connection().number(), call.connection().opened_us()}};
  for (const TopicIndexes& topic : asked.topics) {
    // Each partition takes a copy of the name, which must not be longer than a topic's can be.
    if (!CheckTopicName(topic.name).ok()) {
      return call.Answer(ResponseOf(asked, Code::kInvalidTopic));
    }
    const auto known = call.broker().metadata()->FindTopic(topic.name);
    if (known != nullptr && known->mirror.is_mirror()) {
      return call.Answer(ResponseOf(asked, Code::kPolicyViolation));
    }
    for (const int32_t partition : topic.partitions) {
      add.partitions.push_back({topic.name, partition});
    }
  }
  if (add.partitions.empty()) return call.Answer(ResponseOf(asked, Code::kNone));
  TransactionBroker& transactions = call.broker().transactions();
  transactions.Add(std::move(add), [call = std::move(call)](const Status& added) mutable {
    const Code code = added.ok() ? Code::kNone : ReportTransactionError(call, added.error());
    call.Answer(ResponseOf(call.request, code));
  });
}

}  // namespace jangada::server::kafka
