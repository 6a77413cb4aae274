#include "server/kafka/handlers/transaction_codes.h"

#include "base/log.h"
#include "base/printable.h"
#include "server/kafka/apis.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

// The first versions whose clients know PRODUCER_FENCED (KIP-588) ...
constexpr int16_t kFirstInitWithFenced = 4;
constexpr int16_t kFirstAddOrEndWithFenced = 2;
// ... and TRANSACTION_ABORTABLE (KIP-890).
constexpr int16_t kFirstProduceWithAbortable = 11;
constexpr int16_t kFirstOffsetsWithAbortable = 4;

/// librdkafka gives up its start after an authorization error and after no other that could stand
/// for a refusal. Of the two, Java's client shows the sentence with this one.
constexpr Code kFinalAtStart = Code::kClusterAuthorizationFailed;

Code AtCoordinator(ErrorCode code, bool knows_fenced) {
  switch (code) {
    case ErrorCode::kNotLeader: return Code::kNotCoordinator;
    // Clients repeat the request after this one. After REQUEST_TIMED_OUT librdkafka would report a
    // commit as failed that may have happened, and aiokafka would give up.
    case ErrorCode::kUnavailable:
    case ErrorCode::kTimeout:
    case ErrorCode::kShuttingDown:
    case ErrorCode::kDiskFull:
    case ErrorCode::kIoError:
    case ErrorCode::kDataCorrupt: return Code::kCoordinatorNotAvailable;
    case ErrorCode::kThrottled: return Code::kConcurrentTransactions;
    // Kafka Streams recovers from these, and dies of INVALID_TXN_STATE (KAFKA-19690).
    case ErrorCode::kProducerFenced:
    case ErrorCode::kTransactionAborted:
      return knows_fenced ? Code::kProducerFenced : Code::kInvalidProducerEpoch;
    case ErrorCode::kUnknownProducer: return Code::kInvalidProducerIdMapping;
    case ErrorCode::kInvalidArgument: return Code::kInvalidRequest;
    case ErrorCode::kFailedPrecondition: return Code::kPolicyViolation;
    case ErrorCode::kPermissionDenied: return Code::kTopicAuthorizationFailed;
    default: return CodeOf(code);
  }
}

Code InProduce(ErrorCode code, int16_t version) {
  switch (code) {
    case ErrorCode::kInvalidTransactionState:
      return version >= kFirstProduceWithAbortable ? Code::kTransactionAbortable
                                                   : Code::kInvalidTxnState;
    // After UNKNOWN_PRODUCER_ID Java's client would repeat the batch until its time is up.
    case ErrorCode::kUnknownProducer: return Code::kInvalidProducerIdMapping;
    case ErrorCode::kFailedPrecondition: return Code::kPolicyViolation;
    default: return CodeOf(code);
  }
}

Code InFindCoordinator(ErrorCode code) {
  const bool is_final =
      code == ErrorCode::kFailedPrecondition || code == ErrorCode::kInvalidArgument;
  return is_final ? kFinalAtStart : Code::kCoordinatorNotAvailable;
}

Code InInit(ErrorCode code, int16_t version) {
  if (code == ErrorCode::kFailedPrecondition) return kFinalAtStart;
  if (code == ErrorCode::kInvalidArgument) return Code::kInvalidTransactionTimeout;
  // librdkafka would offer the same identity for ever.
  if (code == ErrorCode::kUnknownProducer) code = ErrorCode::kProducerFenced;
  return AtCoordinator(code, version >= kFirstInitWithFenced);
}

Code InOffsetCommit(ErrorCode code, int16_t version) {
  // aiokafka takes CONCURRENT_TRANSACTIONS for fatal here.
  if (code == ErrorCode::kThrottled) return Code::kCoordinatorLoadInProgress;
  if (code == ErrorCode::kInvalidTransactionState && version >= kFirstOffsetsWithAbortable) {
    return Code::kTransactionAbortable;
  }
  return AtCoordinator(code, /*knows_fenced=*/false);
}

}  // namespace

Code TransactionCodeOf(ErrorCode code, int16_t key, int16_t version) {
  switch (key) {
    case ProduceRequest::kKey: return InProduce(code, version);
    case FindCoordinatorRequest::kKey: return InFindCoordinator(code);
    case InitProducerIdRequest::kKey: return InInit(code, version);
    case TxnOffsetCommitRequest::kKey: return InOffsetCommit(code, version);
    case WriteTxnMarkersRequest::kKey:
      return code == ErrorCode::kFailedPrecondition ? Code::kInvalidTxnState : CodeOf(code);
    case DescribeTransactionsRequest::kKey:
      if (code == ErrorCode::kNotFound) return Code::kTransactionalIdNotFound;
      break;
    // Java's admin client asks again after no other code.
    case ListTransactionsRequest::kKey: return Code::kCoordinatorLoadInProgress;
    default: break;
  }
  return AtCoordinator(code, version >= kFirstAddOrEndWithFenced);
}

void LogIfPrecondition(HandlerContext& shared, int16_t key, const Error& error) {
  if (error.code != ErrorCode::kFailedPrecondition) return;
  const char* request = FindApi(key)->name;
  if (const uint64_t times = shared.refusals.Note(request, shared.NowUs()); times > 0) {
    log::Warn("refused a kafka transaction request={} times={} reason=\"{}\"", request, times,
              Printable(error.message));
  }
}

}  // namespace jangada::server::kafka
