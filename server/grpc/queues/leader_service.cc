#include "server/grpc/queues/leader_service.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/log/quota_pacer.h"
#include "server/grpc/queues/outcomes.h"
#include "server/grpc/queues/queue_worker.h"

namespace jangada::server::grpc_api {
namespace {

template <class Request>
Result<QueueWorkerRef> WorkerOf(const Request& request) {
  if (request.worker_id().empty() || request.worker_id().size() > kMaxQueueMemberBytes) {
    return Invalid("worker_id must have 1 to 256 bytes.");
  }
  return QueueWorkerRef{request.queue(),
                        request.worker_id(),
                        {request.topic(), request.partition()},
                        request.stream_id()};
}

/// The partition removes a cancelled wait only later, but the call must end at once.
void WatchFor(UnaryCall* call, QueueWorkerRef worker, int64_t wait_us,
              v1::AcquireResponse* response) {
  ServiceContext& shared = call->shared();
  const std::shared_ptr<CancellationToken> cancellation = call->scope().cancellation;
  const uint64_t stopping_id = shared.stopping.OnCancel([cancellation] { cancellation->Cancel(); });
  const auto end = [call, response, stopping_id, where = worker.where,
                    ended = std::make_shared<std::atomic<bool>>()](const Result<bool>& has_more) {
    if (ended->exchange(true)) return;
    call->shared().stopping.Forget(stopping_id);
    if (!has_more.ok()) return call->Fail(has_more.error(), where);
    response->set_has_more(*has_more);
    call->Answer();
  };
  shared.broker.queues().Watch({std::move(worker), wait_us, cancellation}, end);
  cancellation->OnCancel([end] { end(Stopping()); });
}

void FillAcquired(UnaryCall* call, const AcquiredRecords& acquired, v1::AcquireResponse* response) {
  size_t bytes = 0;
  for (const FetchedBatch& batch : acquired.batches) {
    response->add_batches(ServedBytes(batch));
    bytes += batch.bytes.size();
  }
  for (const AcquiredRange& range : acquired.ranges) {
    v1::AcquireResponse::Range* to = response->add_ranges();
    to->set_first(range.offsets.first);
    to->set_end(range.offsets.end);
    to->set_delivery_count(range.delivery_count);
  }
  response->set_lock_ms(acquired.lock_ms);
  response->set_is_suspect(acquired.is_suspect);
  response->set_has_more(acquired.has_more);
  AnswerBudget::Share share = call->shared().consume_bytes.ShareOf(call->client());
  share.GrowTo(bytes);
  call->Hold(std::move(share));
  QuotaPacer(call->shared(), call->admission(), call->scope(), quotas::Direction::kFetch)
      .Charge(bytes);
  call->Answer();
}

void ServeAcquire(UnaryCall* call, const v1::AcquireRequest* request,
                  v1::AcquireResponse* response) {
  const Result<QueueWorkerRef> worker = WorkerOf(*request);
  if (!call->Passes(worker)) return;
  if (request->max_records() <= 0) {
    return WatchFor(call, *worker, int64_t{request->max_wait_ms()} * 1000, response);
  }
  const QuotaPacer pacer(call->shared(), call->admission(), call->scope(),
                         quotas::Direction::kFetch);
  if (pacer.DebtUs() > 0 || !call->shared().consume_bytes.ShareOf(call->client()).TryResize(1)) {
    return call->Fail(
        {ErrorCode::kThrottled, "The caller is over its quota, or reads too slowly."});
  }
  const auto on_acquired = [call, response,
                            where = worker->where](Result<AcquiredRecords> acquired) {
    if (!acquired.ok()) return call->Fail(acquired.error(), where);
    const bool is_costly = IsCostlyToServe(acquired->batches, v1::RECORD_FORMAT_BATCHES);
    call->shared().RunByCost(is_costly, call->scope().turn,
                             [call, response, acquired = *std::move(acquired)] {
                               FillAcquired(call, acquired, response);
                             });
  };
  call->broker().queues().Acquire({.worker = *worker,
                                   .max_records = request->max_records(),
                                   .abandoned = call->scope().cancellation},
                                  on_acquired);
}

void ServeAcknowledge(UnaryCall* call, const v1::AcknowledgeRequest* request,
                      v1::AcknowledgeResponse* response) {
  const Result<QueueWorkerRef> worker = WorkerOf(*request);
  if (!call->Passes(worker)) return;
  if (request->ranges_size() > QueueWorker::kMaxInFlight) {
    return call->Fail(Invalid("A request has at most 10,000 ranges."));
  }
  AcknowledgeRecords settled{*worker};
  for (const v1::AcknowledgeRequest::Range& range : request->ranges()) {
    if (!call->Passes(CheckOutcome(range.outcome(), range.delay_ms()))) return;
    if (range.first() < 0 || range.end() <= range.first()) {
      return call->Fail(Invalid("A range must have offsets."));
    }
    settled.acknowledgements.push_back(
        {{range.first(), range.end()},
         AcknowledgeTypeOf(range.outcome()),
         range.has_delay_ms() ? std::optional(range.delay_ms()) : std::nullopt,
         range.delivery_count(),
         range.reason(),
         range.is_by_node()});
  }
  call->broker().queues().Acknowledge(std::move(settled), [call, response, where = worker->where](
                                                              const Result<Acknowledged>& answer) {
    if (!answer.ok()) return call->Fail(answer.error(), where);
    for (const OffsetRange& offsets : answer->not_held) {
      v1::AcknowledgeRequest::Range* range = response->add_not_held();
      range->set_first(offsets.first);
      range->set_end(offsets.end);
    }
    response->set_lock_ms(answer->lock_ms);
    call->Answer();
  });
}

}  // namespace

void AddQueueLeaderCalls(Router& router) {
  router.AddUnary(ServeAcquire);
  router.AddUnary(ServeAcknowledge);
}

}  // namespace jangada::server::grpc_api
