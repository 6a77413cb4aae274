#include "server/grpc/forwarding/queue_leaders.h"

#include <utility>

#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/queue_errors.h"

namespace jangada::server::grpc_api {
namespace {

using QueueAsync = v1::Queue::StubInterface::async_interface;

/// Short enough to notice a leader that hangs.
constexpr int64_t kQueueWatchUs = 5'000'000;

template <class Request>
Request RequestAt(const QueueWorkerRef& worker) {
  Request request;
  request.set_queue(worker.queue);
  request.set_worker_id(worker.member);
  request.set_topic(worker.where.topic);
  request.set_partition(worker.where.partition);
  request.set_stream_id(worker.stream);
  return request;
}

Result<AcquiredRecords> AcquiredFrom(Result<v1::AcquireResponse> response) {
  if (!response.ok()) return response.error();
  AcquiredRecords acquired{.lock_ms = response->lock_ms(),
                           .is_suspect = response->is_suspect(),
                           .has_more = response->has_more()};
  for (std::string& bytes : *response->mutable_batches()) {
    TRY_ASSIGN(FetchedBatch batch, FetchedFrom(std::move(bytes)));
    acquired.batches.push_back(std::move(batch));
  }
  for (const v1::AcquireResponse::Range& range : response->ranges()) {
    acquired.ranges.push_back({{range.first(), range.end()}, range.delivery_count()});
  }
  return acquired;
}

}  // namespace

static_assert(static_cast<int>(AcknowledgeType::kAccept) == v1::Settlement::ACCEPT &&
              static_cast<int>(AcknowledgeType::kRelease) == v1::Settlement::RETRY &&
              static_cast<int>(AcknowledgeType::kReject) == v1::Settlement::REJECT &&
              static_cast<int>(AcknowledgeType::kRenew) == v1::Settlement::RENEW &&
              static_cast<int>(AcknowledgeType::kReturn) == v1::Settlement::RETURN);

void QueueLeaders::Bind(const QueueHeartbeat& binding, Callback<Status> done) {
  const auto attempt = [&broker = shared_.broker, binding](Callback<Status> attempted) {
    for (const std::string& topic : binding.topics.value_or(std::vector<std::string>())) {
      if (broker.metadata()->FindTopic(topic) != nullptr) continue;
      return attempted(
          Error{ErrorCode::kUnknownTopic, "There is no topic \"" + topic + "\"; create it first."});
    }
    broker.queues().Heartbeat(
        binding, [attempted = std::move(attempted)](const QueueAssignment& bound) mutable {
          attempted(bound.error == GroupError::kNone ? Status() : ErrorOfHeartbeat(bound));
        });
  };
  Retry(scope_, /*idempotent=*/true, attempt, std::move(done));
}

CallScope QueueLeaders::Detached(int64_t timeout_us) const {
  CallScope scope = scope_;
  scope.deadline = AfterNow(timeout_us);
  scope.cancellation = std::make_shared<CancellationToken>();
  return scope;
}

void QueueLeaders::Acquire(const QueueWorkerRef& worker, int32_t max_records,
                           Callback<Result<AcquiredRecords>> done) {
  const auto leader = shared_.forwarding.RemoteLeader(worker.where, scope_);
  if (leader == nullptr)
    return shared_.broker.queues().Acquire({worker, max_records}, std::move(done));
  auto request = RequestAt<v1::AcquireRequest>(worker);
  request.set_max_records(max_records);
  Forward<QueueAsync, v1::AcquireRequest, v1::AcquireResponse>(
      leader, leader->queues.async(), &QueueAsync::Acquire, std::move(request),
      Detached(kForwardTryUs),
      [done = std::move(done)](Result<v1::AcquireResponse> response) mutable {
        done(AcquiredFrom(std::move(response)));
      });
}

void QueueLeaders::Watch(const QueueWorkerRef& worker, Callback<Result<bool>> done) {
  const auto leader = shared_.forwarding.RemoteLeader(worker.where, scope_);
  if (leader == nullptr) {
    return shared_.broker.queues().Watch({worker, kQueueWatchUs, scope_.cancellation},
                                         std::move(done));
  }
  auto request = RequestAt<v1::AcquireRequest>(worker);
  request.set_max_wait_ms(kQueueWatchUs / 1000);
  Forward<QueueAsync, v1::AcquireRequest, v1::AcquireResponse>(
      leader, leader->queues.async(), &QueueAsync::Acquire, std::move(request),
      OneAttempt(scope_, kQueueWatchUs),
      [done = std::move(done)](const Result<v1::AcquireResponse>& response) mutable {
        response.ok() ? done(response->has_more()) : done(response.error());
      });
}

void QueueLeaders::Acknowledge(AcknowledgeRecords request, Callback<Result<Acknowledged>> done) {
  const auto leader = shared_.forwarding.RemoteLeader(request.worker.where, scope_);
  if (leader == nullptr)
    return shared_.broker.queues().Acknowledge(std::move(request), std::move(done));
  auto forwarded = RequestAt<v1::AcknowledgeRequest>(request.worker);
  for (const Acknowledgement& one : request.acknowledgements) {
    v1::AcknowledgeRequest::Range* range = forwarded.add_ranges();
    range->set_first(one.offsets.first);
    range->set_end(one.offsets.end);
    range->set_outcome(static_cast<v1::Settlement::Outcome>(one.type));
    if (one.delay_ms) range->set_delay_ms(*one.delay_ms);
    range->set_delivery_count(one.delivery_count);
    range->set_reason(one.reason);
    range->set_is_by_node(one.is_by_node);
  }
  Forward<QueueAsync, v1::AcknowledgeRequest, v1::AcknowledgeResponse>(
      leader, leader->queues.async(), &QueueAsync::Acknowledge, std::move(forwarded),
      Detached(kDefaultCallUs),
      [done = std::move(done)](const Result<v1::AcknowledgeResponse>& response) mutable {
        if (!response.ok()) return done(response.error());
        Acknowledged answer{.lock_ms = response->lock_ms()};
        for (const auto& range : response->not_held()) {
          answer.not_held.push_back({range.first(), range.end()});
        }
        done(std::move(answer));
      });
}

}  // namespace jangada::server::grpc_api
