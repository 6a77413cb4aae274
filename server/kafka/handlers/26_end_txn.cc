// EndTxn, key 26, v0 to v5, at the coordinator of the transactional id. It is answered once the
// decision is committed, before the markers are. Version 5 (transactions v2) raises the epoch and
// answers the identity of the next transaction. Only its abort may find nothing ongoing.
// An earlier version is refused if it may be late (server/transactions/end_order.h).
#include <utility>

#include "server/broker/transaction_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstThatRaisesEpoch = 5;

}  // namespace

void HandleEndTxn(Call<EndTxnRequest> call) {
  const EndTxnRequest& asked = call.request;
  EndTransaction end{
      .transactional_id = asked.transactional_id,
      .producer = {asked.producer_id, asked.producer_epoch},
      .commit = asked.commit,
      .raises_epoch = call.version() >= kFirstThatRaisesEpoch,
      .may_be_empty = false,
      .connection = ClientConnection{call.connection().number(), call.connection().opened_us()}};
  TransactionBroker& transactions = call.broker().transactions();
  transactions.End(
      std::move(end), [call = std::move(call)](const Result<ProducerIdentity>& next) mutable {
        if (!next.ok() && next.error().code == ErrorCode::kOutOfOrderSequence) {
          // A client that still uses this connection succeeds over a new one.
          return call.AnswerAndClose({.error_code = Code::kCoordinatorNotAvailable},
                                     next.error().message);
        }
        if (!next.ok()) {
          return call.Answer({.error_code = ReportTransactionError(call, next.error())});
        }
        call.Answer({.producer_id = next->producer_id, .producer_epoch = next->epoch});
      });
}

}  // namespace jangada::server::kafka
