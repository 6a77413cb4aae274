// InitProducerId, key 22, v0 to v5. Without a transactional id: a new identity for an idempotent
// producer, on any node. One that brings the identity that it had (v3 on) gets a new one all the
// same, as with Kafka: nobody else can have it. With a transactional id: the id's next epoch, at
// its coordinator, once what the id had open is aborted.
#include <utility>

#include "server/broker/transaction_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

void InitTransactional(Call<InitProducerIdRequest> call) {
  const InitProducerIdRequest& asked = call.request;
  InitTransactions init{.transactional_id = asked.transactional_id.value_or(""),
                        .timeout_ms = asked.transaction_timeout_ms,
                        .owner = call.connection().owner()};
  const bool half_identity = (asked.producer_id < 0) != (asked.producer_epoch < 0);
  if (half_identity || init.transactional_id.empty() ||
      init.transactional_id.size() > kMaxTransactionalIdBytes) {
    return call.Answer({.error_code = Code::kInvalidRequest});
  }
  if (asked.producer_id >= 0) init.current = {asked.producer_id, asked.producer_epoch};
  TransactionBroker& transactions = call.broker().transactions();
  transactions.Init(
      std::move(init), [call = std::move(call)](const Result<ProducerIdentity>& made) mutable {
        if (!made.ok()) {
          return call.Answer({.error_code = ReportTransactionError(call, made.error())});
        }
        call.Answer({.producer_id = made->producer_id, .producer_epoch = made->epoch});
      });
}

}  // namespace

void HandleInitProducerId(Call<InitProducerIdRequest> call) {
  if (call.request.transactional_id) return InitTransactional(std::move(call));
  Broker& broker = call.broker();
  broker.InitProducer([call = std::move(call)](const Result<ProducerIdentity>& made) mutable {
    // The request has no arguments, so no error is the client's. Clients try again after this code;
    // Java's before 3.4 take any other as final, REQUEST_TIMED_OUT too.
    if (!made.ok()) return call.Answer({.error_code = Code::kCoordinatorLoadInProgress});
    call.Answer({.producer_id = made->producer_id, .producer_epoch = made->epoch});
  });
}

}  // namespace jangada::server::kafka
