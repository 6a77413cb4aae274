#include "server/grpc/call/stream_call.h"

#include <functional>

#include "server/grpc/call/status_map.h"

namespace jangada::server::grpc_api {

StreamCall::StreamCall(ServiceContext& shared, const grpc::CallbackServerContext& context)
    : shared_(shared),
      scope_(ScopeOf(context, kUnboundedUs, std::make_shared<CancellationToken>())),
      intake_(shared, context) {}

void StreamCall::AdmitStream(const google::protobuf::Message& empty) {
  intake_.AdmitStream(empty, std::bind_front(&StreamCall::OnAdmission, self_));
}

void StreamCall::AdmitRequest(bool has_arrived, grpc::ByteBuffer& wire,
                              google::protobuf::Message* request) {
  // The admission's work never ends then, so nobody finishes the call a second time.
  if (!has_arrived) return Finish(intake_.NoRequest());
  intake_.AdmitRequest(wire, request, std::bind_front(&StreamCall::OnAdmission, self_));
}

void StreamCall::OnAdmission(Admission admission) {
  admission_ = std::move(admission);
  scope_.SetCaller(admission_);
  shared_.meter.Began(admission_);
  admission_.ok() ? WatchTokenAndServer() : End(admission_.refusal());
  std::unique_lock lock(mutex_);
  if (!ending_) {
    lock.unlock();
    OnAdmitted();
    lock.lock();
    admitted_ = true;
  }
  const bool has_missed_ending = admitted_ && ending_;
  const bool is_disconnected = disconnected_;
  lock.unlock();
  if (has_missed_ending) OnEnding(is_disconnected);
  EndWork();
}

void StreamCall::WatchTokenAndServer() {
  admission_.WhenTokenEnds([weak = weak_from_this()] {
    if (const auto call = weak.lock()) {
      call->WhileOpen([&call] { call->End(call->admission_.Reauthenticate()); });
    }
  });
  stopping_id_ = shared_.stopping.OnCancel([weak = weak_from_this(), &broker = shared_.broker] {
    if (const auto call = weak.lock()) call->End(StatusOf(Stopping(), nullptr, broker));
  });
}

void StreamCall::SetEnding(const grpc::Status& status, bool is_disconnected) {
  bool is_admitted = false;
  {
    const std::lock_guard lock(mutex_);
    if (finished_ || disconnected_ || (ending_ && !is_disconnected)) return;
    ending_ = status;
    disconnected_ = is_disconnected;
    is_admitted = admitted_;
    ++working_;  // or another thread could finish the call before OnEnding
  }
  if (is_admitted) OnEnding(is_disconnected);
  if (is_disconnected) scope_.cancellation->Cancel();
  EndWork();
}

void StreamCall::BeginWork() {
  const std::lock_guard lock(mutex_);
  ++working_;
}

bool StreamCall::TryBeginWork() {
  const std::lock_guard lock(mutex_);
  if (!finished_) ++working_;
  return !finished_;
}

void StreamCall::EndWork() {
  {
    const std::lock_guard lock(mutex_);
    --working_;
  }
  FinishIfOver();
}

void StreamCall::FinishIfOver() {
  std::unique_lock lock(mutex_);
  if (finished_ || working_ > 0) return;
  const std::optional<grpc::Status> concluded = admitted_ ? TryConclude() : ending_;
  if (!concluded) return;
  finished_ = true;
  const grpc::Status& status = disconnected_ ? grpc::Status::CANCELLED : *concluded;
  lock.unlock();
  shared_.meter.Ended(admission_, status.error_code());
  Finish(status);
}

void StreamCall::OnDone() {
  shared_.stopping.Forget(stopping_id_);
  intake_.Release();
  self_.reset();
}

}  // namespace jangada::server::grpc_api
