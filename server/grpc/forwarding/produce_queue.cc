#include "server/grpc/forwarding/produce_queue.h"

#include <algorithm>

#include "base/check.h"
#include "server/grpc/call/convert.h"

namespace jangada::server::grpc_api {
namespace {

/// An idempotent producer's numbers do not go on where the log has got to. That closes by itself
/// once the request before has been tried again; were that its first, it is unknown until then.
bool IsGap(ErrorCode code) {
  return code == ErrorCode::kOutOfOrderSequence || code == ErrorCode::kUnknownProducer;
}

/// Whether clients send a request again that is refused so.
bool ComesAgain(ErrorCode code) {
  return AwaitsLeader(code) || FateUnknown(code) || code == ErrorCode::kThrottled ||
         code == ErrorCode::kDiskFull;
}

}  // namespace

void ProduceQueue::Add(Bytes batch, std::optional<InTransaction> transaction, TimePoint deadline,
                       Answer answer) {
  {
    const std::lock_guard lock(mutex_);
    Item item;
    item.serial = next_serial_++;
    item.idempotent = IsIdempotent(batch);
    item.batch = std::move(batch);
    item.transaction = std::move(transaction);
    item.scope = scope_.WithDeadline(deadline);
    item.began = Now();
    item.answer = std::move(answer);
    items_.push_back(std::move(item));
  }
  Dispatch();
}

/// A waiting request that nobody waits for any longer is answered unsent: it must not be appended
/// late.
bool ProduceQueue::GaveUp(Item* item, bool has_leader) {
  if (item->scope.MicrosLeft() > 0 && !item->scope.cancellation->cancelled()) return false;
  const Error unsent{ErrorCode::kUnavailable,
                     has_leader
                         ? "The requests before this one took up its time: nothing was appended; "
                           "try again, with fewer under way or a longer timeout_ms."
                         : "The partition had no leader in time: nothing was appended; try again."};
  item->result = FinalError(unsent, item->fate_unknown);
  item->state = State::kDone;
  return true;
}

bool ProduceQueue::MaySendBehind(const std::optional<NodeId>& leader) const {
  if (leader != way_to_ || in_flight_ >= kMaxPartitionWindow) return false;
  return stream_ != nullptr ? stream_->is_open() : leader == forwarding_.broker_.self();
}

/// REQUIRES: only the request that is about to be sent is in flight.
void ProduceQueue::ChooseWay(const std::optional<NodeId>& leader) {
  if (std::exchange(way_to_, leader) == leader && stream_ != nullptr && stream_->is_open()) return;
  stream_.reset();
  if (items_.size() == 1) return;
  if (auto peer = forwarding_.Remote(leader, scope_)) {
    stream_ = std::make_unique<ForwardedProduce>(std::move(peer), scope_);
  }
}

/// The request to send now, marked as in flight; null: none, for now.
ProduceQueue::Item* ProduceQueue::NextToSend(const std::optional<NodeId>& leader) {
  if (pausing_ || backing_off_ || (in_flight_ > 0 && !MaySendBehind(leader))) return nullptr;
  for (Item& item : items_) {
    if (item.state != State::kWaiting) continue;
    if (GaveUp(&item, leader.has_value() && !has_failed_)) {
      RefuseBehind(item);
      continue;
    }
    item.state = State::kInFlight;
    if (++in_flight_ == 1) ChooseWay(leader);
    return &item;
  }
  return nullptr;
}

void ProduceQueue::Dispatch() {
  std::unique_lock lock(mutex_);
  if (sending_) return;
  sending_ = true;
  while (Item* item = NextToSend(forwarding_.NodeFor(where_, scope_))) {
    const uint64_t serial = item->serial;
    const CallScope scope = item->scope;
    ProduceRequest request{.where = where_, .batch = item->batch, .transaction = item->transaction};
    if (!item->idempotent) request.abandoned = window_;
    lock.unlock();  // the answer may come on this very thread
    auto done = [self = shared_from_this(), serial](Result<ProduceResult> result) {
      self->OnResult(serial, std::move(result));
    };
    if (stream_ != nullptr) {
      stream_->Send(request, scope.deadline, std::move(done));
    } else {
      forwarding_.ProduceAt(way_to_, std::move(request), scope, std::move(done));
    }
    lock.lock();
  }
  sending_ = false;
  lock.unlock();
  AnswerFront();  // those given up
}

bool ProduceQueue::IsWorthAnotherTry(const Item& item, ErrorCode code) const {
  if (MayRetry(code, item.scope, item.began, item.idempotent)) return true;
  return item.idempotent && IsGap(code) && !scope_.local_only();
}

void ProduceQueue::OnResult(uint64_t serial, Result<ProduceResult> result) {
  {
    const std::lock_guard lock(mutex_);
    CHECK(!items_.empty());
    Item& item = items_[serial - items_.front().serial];
    CHECK(item.state == State::kInFlight);
    --in_flight_;
    const bool again =
        !result.ok() && !item.refused && IsWorthAnotherTry(item, result.error().code);
    // At once: on the partition's own thread, before it takes the next one.
    if (!result.ok() && !item.idempotent && ComesAgain(result.error().code)) window_->Cancel();
    item.state = again ? State::kFailed : State::kDone;
    if (!result.ok()) {
      item.result = FinalError(result.error(), item.fate_unknown);
      item.fate_unknown = item.fate_unknown || FateUnknown(result.error().code);
    } else {
      item.result = std::move(result);
    }
    if (item.state == State::kDone) RefuseBehind(item);
    has_failed_ = again;
    if (again) pausing_ = true;
    if (!again && !pausing_) backoff_.Reset();
    if (in_flight_ == 0 && window_->cancelled()) window_ = std::make_shared<CancellationToken>();
    if (pausing_ && in_flight_ == 0) JudgeFailed();
  }
  AnswerFront();
  Dispatch();
}

/// Nothing is in flight: each failed request is answered, or waits to be tried again.
void ProduceQueue::JudgeFailed() {
  pausing_ = false;
  // Trying again behind a later request that was appended, or may have been, would turn their order
  // around; an idempotent producer's numbers prevent that by themselves.
  const auto appended = std::find_if(items_.rbegin(), items_.rend(), [](const Item& item) {
    return item.state == State::kDone &&
           (item.result->ok() || FateUnknown(item.result->error().code));
  });
  const auto behind_last_appended = appended.base();
  bool retrying = false;
  for (auto item = items_.begin(); item != items_.end(); ++item) {
    if (item->state != State::kFailed) continue;
    const bool overtaken = item < behind_last_appended && !item->idempotent;
    const bool gap = IsGap(item->result->error().code);
    if (overtaken || (gap && !retrying)) {
      item->state = State::kDone;
      RefuseBehind(*item);
      continue;
    }
    item->state = State::kWaiting;
    item->result.reset();
    retrying = true;
  }
  if (!retrying) return;
  backing_off_ = true;
  RunAfter(backoff_.NextUs(), [self = shared_from_this()] {
    {
      const std::lock_guard lock(self->mutex_);
      self->backing_off_ = false;
    }
    self->Dispatch();
  });
}

/// Its client will send `refused` again: so it must with whatever came behind it until now.
void ProduceQueue::RefuseBehind(const Item& refused) {
  if (refused.idempotent || refused.result->ok() || !ComesAgain(refused.result->error().code)) {
    return;
  }
  const Error unsent{ErrorCode::kUnavailable,
                     "A request before this one was refused: nothing was appended; send both "
                     "again, in order."};
  for (Item& item : items_) {
    if (item.serial <= refused.serial || item.idempotent || item.state == State::kDone) continue;
    if (item.state == State::kInFlight) {
      item.refused = true;
      continue;
    }
    item.state = State::kDone;
    item.result = FinalError(unsent, item.fate_unknown);
  }
}

void ProduceQueue::AnswerFront() {
  std::unique_lock lock(mutex_);
  if (answering_) return;
  answering_ = true;
  while (!items_.empty() && items_.front().state == State::kDone) {
    Item item = std::move(items_.front());
    items_.pop_front();
    lock.unlock();
    item.answer(std::move(*item.result));
    lock.lock();
  }
  answering_ = false;
}

}  // namespace jangada::server::grpc_api
