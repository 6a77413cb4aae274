// How calls of transactions ended, in Kafka's codes. They depend on the request and its version:
// clients take a code that they do not expect there for fatal, or retry it for ever. Any thread.
#pragma once

#include <cstdint>

#include "base/result.h"
#include "server/kafka/call.h"
#include "server/kafka/protocol/errors.h"

namespace jangada::server::kafka {

/// For a request with that key and version; in Produce, for a batch of a transaction. Pure.
Code TransactionCodeOf(ErrorCode code, int16_t key, int16_t version);

/// Few of these responses can carry a sentence, so that of a limit or of a feature level that is
/// too low goes to the log, once a minute.
void LogIfPrecondition(HandlerContext& shared, int16_t key, const Error& error);

/// Both, for a call that is about to be answered.
template <class Request>
Code ReportTransactionError(const Call<Request>& call, const Error& error) {
  LogIfPrecondition(call.shared(), Request::kKey, error);
  return TransactionCodeOf(error.code, Request::kKey, call.version());
}

}  // namespace jangada::server::kafka
