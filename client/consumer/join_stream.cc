#include "client/consumer/join_stream.h"

#include <utility>

namespace jangada::client {

JoinStream::JoinStream(const std::shared_ptr<grpc::Channel>& channel,
                       std::unique_ptr<grpc::ClientContext> context, const CallToken& token)
    : context_(std::move(context)),
      call_(v1::ConsumerGroup::Stub(channel).PrepareAsyncJoin(context_.get(), &queue_)),
      token_(token) {
  call_->StartCall(&unsent_);
  call_->Read(&response_, &response_);
}

JoinStream::~JoinStream() {
  constexpr int64_t kWaitMs = 1000;
  if (!ended_) Cancel();
  while (!ended_) Next(kWaitMs);
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

void JoinStream::Send(v1::GroupMemberRequest request) {
  const std::lock_guard lock(mutex_);
  if (broken_) return;
  unsent_.push_back(std::move(request));
  WriteNext();
}

std::optional<v1::GroupMemberResponse> JoinStream::Next(int64_t timeout_ms) {
  if (token_.HasRenewal()) {
    v1::GroupMemberRequest renewal;
    renewal.set_token(token_.TakeRenewal());
    Send(std::move(renewal));
  }
  const gpr_timespec deadline =
      gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(timeout_ms, GPR_TIMESPAN));
  void* tag = nullptr;
  bool ok = false;
  if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return {};
  if (tag == &unsent_) {
    OnWritten(ok);
  } else if (tag == &status_) {
    ended_ = true;
  } else if (ok) {
    v1::GroupMemberResponse response = std::exchange(response_, {});
    call_->Read(&response_, &response_);
    return response;
  } else {
    const std::lock_guard lock(mutex_);
    broken_ = true;
    call_->Finish(&status_, &status_);
  }
  return {};
}

void JoinStream::OnWritten(bool ok) {
  const std::lock_guard lock(mutex_);
  writing_ = false;
  if (!ok) broken_ = true;
  WriteNext();
}

void JoinStream::WriteNext() {
  if (writing_ || broken_ || unsent_.empty()) return;
  writing_ = true;
  call_->Write(unsent_.front(), &unsent_);  // which serializes it at once
  unsent_.pop_front();
}

}  // namespace jangada::client
