#include "server/grpc/forwarding/partition_finder.h"

#include <utility>

#include "server/broker/limits.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kLookAgainUs = 10'000;
static_assert(kLookAgainUs < kUnknownTopicGraceUs, "a request is tried several times");

}  // namespace

Result<int32_t> PartitionFinder::Find(const v1::ProduceRequest& request, uint64_t turn) {
  std::unique_lock lock(mutex_);
  const ClusterMetadataPtr metadata = broker_.metadata();
  if (!waiting_.empty()) AnswerKnown(metadata);
  lock.unlock();
  return PartitionFor(request, *metadata, turn);
}

void PartitionFinder::Await(v1::ProduceRequest request, uint64_t turn, Done done) {
  const std::lock_guard lock(mutex_);
  const ClusterMetadataPtr metadata = broker_.metadata();  // perhaps newer than Find's
  AnswerKnown(metadata);
  Waiting one{.request = std::move(request), .turn = turn, .since = Now(), .done = std::move(done)};
  AnswerOrKeep(std::move(one), *metadata);
  if (!timer_runs_) StartTimer();
}

void PartitionFinder::AnswerKnown(const ClusterMetadataPtr& metadata) {
  if (std::exchange(tried_, metadata) == metadata) return;
  for (Waiting& one : std::exchange(waiting_, {})) AnswerOrKeep(std::move(one), *metadata);
}

void PartitionFinder::AnswerOrKeep(Waiting one, const ClusterMetadata& metadata) {
  const Result<int32_t> partition = PartitionFor(one.request, metadata, one.turn);
  if (IsUnknown(partition)) return waiting_.push_back(std::move(one));
  one.done(one.request, partition);
}

void PartitionFinder::StartTimer() {
  timer_runs_ = true;
  RunAfter(kLookAgainUs, [self = shared_from_this()] { self->OnTimer(); });
}

void PartitionFinder::OnTimer() {
  const std::lock_guard lock(mutex_);
  timer_runs_ = false;
  if (!waiting_.empty()) AnswerKnown(broker_.metadata());  // else the call may be gone
  for (; !waiting_.empty(); waiting_.pop_front()) {
    Waiting& oldest = waiting_.front();
    if (MayRetry(ErrorCode::kUnknownTopic, scope_, oldest.since, /*idempotent=*/true)) {
      return StartTimer();
    }
    oldest.done(oldest.request, PartitionFor(oldest.request, *tried_, oldest.turn));
  }
  tried_ = nullptr;  // an idle stream keeps no old metadata alive
}

}  // namespace jangada::server::grpc_api
