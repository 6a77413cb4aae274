// AddOffsetsToTxn, key 25, v0 to v4, at the coordinator of the transactional id: the group's shard
// of `__consumer_offsets` joins the transaction, as a partition does by key 24.
#include <utility>

#include "server/broker/transaction_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {

void HandleAddOffsetsToTxn(Call<AddOffsetsToTxnRequest> call) {
  const AddOffsetsToTxnRequest& asked = call.request;
  AddToTransaction add{
      .transactional_id = asked.transactional_id,
      .producer = {asked.producer_id, asked.producer_epoch},
      .group = asked.group_id,
      .connection = ClientConnection{call.connection().number(), call.connection().opened_us()}};
  TransactionBroker& transactions = call.broker().transactions();
  transactions.Add(std::move(add), [call = std::move(call)](const Status& added) mutable {
    if (added.ok()) return call.Answer({});
    call.Answer({.error_code = ReportTransactionError(call, added.error())});
  });
}

}  // namespace jangada::server::kafka
