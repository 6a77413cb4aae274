// Batches that wait to be proposed: while too much waits for commitment, and while this replica is
// about to lead, or to hand over. To refuse one of them and take the next would turn their order
// around: producers without idempotence send the refused one again behind it.
#include <utility>

#include "server/partition/partition.h"

namespace jangada::server {
namespace {

/// Nothing tells when a transfer of the leadership is given up, or a call's time.
constexpr int64_t kLookAgainUs = 50'000;

}  // namespace

/// Whether the batch was refused for something that ends by itself, and is over soon.
bool Partition::IsPassing(const Error& refusal) {
  return refusal.code == ErrorCode::kThrottled || refusal.code == ErrorCode::kUnavailable;
}

void Partition::Wait(ValidBatch batch) {
  const size_t bytes = batch.bytes.size();
  if (!waiting_.empty() && waiting_bytes_ + bytes > options_.max_waiting_bytes) {
    return batch.call->Answer(Error{ErrorCode::kThrottled,
                                    "too many records wait for this partition's followers: these "
                                    "were not written; try again later"});
  }
  batch.call->SetWaits(true);
  batch.call->ArmTimer();
  waiting_bytes_ += bytes;
  waiting_.push_back(std::move(batch));
  ArmLookAgain();
}

void Partition::ArmLookAgain() {
  if (waiting_timer_ != 0) return;
  waiting_timer_ = context_.executor.After(kLookAgainUs, [this] { LookAgain(); });
}

void Partition::LookAgain() {
  waiting_timer_ = 0;
  // Whoever was late is answered, and in nobody's way. Nor does a refusal wait for others: its
  // client must hear of it with that of the batch before.
  waiting_.erase_if([this](const ValidBatch& batch) {
    const bool abandoned = batch.abandoned != nullptr && batch.abandoned->cancelled();
    if (abandoned && !batch.producer) batch.call->Answer(Overtaken());
    if (batch.call->answered()) waiting_bytes_ -= batch.bytes.size();
    return batch.call->answered();
  });
  Resume();
  if (!waiting_.empty()) ArmLookAgain();
}

/// Once a turn, after the replica has noted what it applied.
void Partition::ResumeSoon() {
  if (waiting_.empty() || std::exchange(resume_scheduled_, true)) return;
  context_.executor.Defer(IfAlive([this] {
    resume_scheduled_ = false;
    Resume();
  }));
}

void Partition::Resume() {
  const Status ready = replica_.CheckReadyLeader();
  if (!ready.ok() && !IsPassing(ready.error())) return RefuseWaiting();
  while (ready.ok() && !waiting_.empty()) {
    ValidBatch batch = std::move(waiting_.front());
    waiting_.pop_front();
    waiting_bytes_ -= batch.bytes.size();
    if (batch.call->answered()) continue;
    batch.call->SetWaits(false);
    if (AppendValid(batch, /*confirmed=*/false)) continue;
    batch.call->SetWaits(true);
    waiting_bytes_ += batch.bytes.size();
    waiting_.push_front(std::move(batch));
    return;
  }
}

void Partition::RefuseWaiting() {
  for (const ValidBatch& batch : std::exchange(waiting_, {})) {
    waiting_bytes_ -= batch.bytes.size();
    batch.call->Answer(
        Error{ErrorCode::kNotLeader,
              "this node no longer leads the partition: nothing was written; ask its leader"});
  }
}

}  // namespace jangada::server
