#include "server/partition/waiting_batches.h"

#include <ranges>
#include <utility>

namespace jangada::server {
namespace {

/// Nothing tells when a transfer of the leadership is given up, or a call's time.
constexpr int64_t kLookAgainUs = 50'000;

}  // namespace

WaitingBatches::~WaitingBatches() { core_.executor().Cancel(timer_); }

// ---- the queue ----

void WaitingBatches::Add(ValidBatch batch) {
  const size_t bytes = batch.bytes.size();
  if (!queue_.empty() && bytes_ + bytes > core_.options().max_waiting_bytes) {
    return batch.call->Answer(Error{ErrorCode::kThrottled,
                                    "too many records wait for this partition's followers: these "
                                    "were not written; try again later"});
  }
  batch.call->SetWaits(true);
  batch.call->ArmTimer();
  bytes_ += bytes;
  queue_.push_back(std::move(batch));
  ArmLookAgain();
}

void WaitingBatches::ArmLookAgain() {
  if (timer_ != 0) return;
  timer_ = core_.executor().After(kLookAgainUs, [this] { LookAgain(); });
}

void WaitingBatches::LookAgain() {
  timer_ = 0;
  // Batches whose calls timed out leave the queue. An abandoned batch is refused out of turn: its
  // client must learn of that together with the refusal of the batch before.
  queue_.erase_if([this](const ValidBatch& batch) {
    if (batch.IsAbandoned() && !batch.producer) batch.call->Answer(BatchOvertaken());
    if (batch.call->answered()) bytes_ -= batch.bytes.size();
    return batch.call->answered();
  });
  Resume();
  if (!queue_.empty()) ArmLookAgain();
}

void WaitingBatches::ResumeSoon() {
  if (queue_.empty() || std::exchange(resume_scheduled_, true)) return;
  core_.executor().Defer(core_.lifetime().Guard([this] {
    resume_scheduled_ = false;
    Resume();
  }));
}

void WaitingBatches::Resume() {
  const Status ready = core_.replica().CheckReadyLeader();
  if (!ready.ok() && !IsTransientRefusal(ready.error())) return RefuseAll();
  while (ready.ok() && !queue_.empty()) {
    ValidBatch batch = std::move(queue_.front());
    queue_.pop_front();
    bytes_ -= batch.bytes.size();
    if (batch.call->answered()) continue;
    batch.call->SetWaits(false);
    if (retry_(batch) != AppendOutcome::kMustWait) continue;
    batch.call->SetWaits(true);
    bytes_ += batch.bytes.size();
    queue_.push_front(std::move(batch));
    return;
  }
}

void WaitingBatches::RefuseAll() {
  for (const ValidBatch& batch : std::exchange(queue_, {})) {
    bytes_ -= batch.bytes.size();
    batch.call->Answer(
        Error{ErrorCode::kNotLeader,
              "this node no longer leads the partition: nothing was written; ask its leader"});
  }
}

// ---- batches that wait for their coordinator ----

/// Only that producer's batches wait, in their order.
AppendOutcome WaitingBatches::Hold(const ValidBatch& batch) {
  if (bytes_ > 0 && bytes_ + batch.bytes.size() > core_.options().max_waiting_bytes) {
    return RefuseBatch(batch,
                       {ErrorCode::kThrottled,
                        "too many records wait for the coordinators of their transactions: these "
                        "were not written; try again later"});
  }
  batch.call->SetWaits(true);
  batch.call->ArmTimer();
  bytes_ += batch.bytes.size();
  std::vector<ValidBatch>& held = held_[batch.transaction->producer.producer_id];
  held.push_back(batch);
  if (held.size() > 1) return AppendOutcome::kUnderWay;
  participant_.Join(*batch.transaction, [this, asked = batch.transaction](const Status& joined) {
    Release(*asked, joined);
  });
  return AppendOutcome::kUnderWay;
}

/// Held batches go to the front of the queue, whose batches came later.
void WaitingBatches::Release(const TransactionClaim& asked, const Status& joined) {
  std::vector<ValidBatch> held = std::move(held_.extract(asked.producer.producer_id).mapped());
  const auto is_refused = [&](const ValidBatch& batch) {
    return !joined.ok() && *batch.transaction == asked;
  };
  for (const ValidBatch& batch : held | std::views::filter(is_refused)) {
    bytes_ -= batch.bytes.size();
    batch.call->Answer(joined.error());
  }
  std::erase_if(held, is_refused);
  for (ValidBatch& batch : held | std::views::reverse) queue_.push_front(std::move(batch));
  if (joined.ok()) Resume();  // now: the beginning and the batches share one write
  if (!queue_.empty()) ArmLookAgain();
}

}  // namespace jangada::server
