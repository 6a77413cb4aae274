// Everything of a stream runs on its strand, and nothing runs there after the stream has finished.
// So timers and calls that are still under way then need nothing of the server.
#include "server/grpc/queues/queue_stream.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <utility>

#include "base/turn_clock.h"
#include "server/grpc/call/status_map.h"
#include "server/grpc/call/strand.h"
#include "server/grpc/call/stream_call.h"
#include "server/grpc/intake/expand.h"
#include "server/grpc/intake/wire_message.h"
#include "server/grpc/queues/queue_worker.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kWorkerTickUs = 250'000;
/// At this interval an idle stream sends a keepalive, and the caller's rights are checked again.
constexpr int kTicksBetweenKeepalives = 4;
/// An ending stream waits at most this long for the answers to its settlements.
constexpr int64_t kLastAnswersUs = kDefaultCallUs;
constexpr int64_t kLastAnswersOfStopUs = 1'000'000;
/// gRPC's clients take 4 MiB by default. This leaves room for the fields' own bytes.
constexpr size_t kMaxResponseBytes = 3 << 20;

/// Moves the first elements of `from` to `to` while they fit into `room`, which it reduces.
template <class Element>
void MoveWhileTheyFit(google::protobuf::RepeatedPtrField<Element>& from,
                      google::protobuf::RepeatedPtrField<Element>& to, size_t& room) {
  for (Element& one : from) {
    const size_t bytes = one.ByteSizeLong();
    if (bytes > room && room < kMaxResponseBytes) break;  // a larger record travels alone
    room -= std::min(bytes, room);
    *to.Add() = std::move(one);
  }
  from.DeleteSubrange(0, to.size());
}

/// Takes the next message out of `outbox`. No delivery overtakes an answer or the report of a loss.
v1::ReceiveResponse TakeResponse(v1::ReceiveResponse& outbox) {
  if (outbox.ByteSizeLong() <= kMaxResponseBytes) return std::exchange(outbox, {});
  v1::ReceiveResponse response;
  if (outbox.has_subscribed()) {
    response.set_allocated_subscribed(outbox.release_subscribed());
    return response;
  }
  size_t room = kMaxResponseBytes;
  MoveWhileTheyFit(*outbox.mutable_settled(), *response.mutable_settled(), room);
  if (outbox.settled().empty()) {
    MoveWhileTheyFit(*outbox.mutable_deliveries(), *response.mutable_deliveries(), room);
  }
  return response;
}

class QueueStreamCall final : public StreamCall {
 public:
  using StreamCall::StreamCall;

 private:
  void Begin() override { AdmitStream(v1::ReceiveRequest::default_instance()); }
  void OnAdmitted() override;
  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnEnding(bool is_disconnected) override;
  std::optional<grpc::Status> TryConclude() override { return is_over_ ? ending_ : std::nullopt; }

  void Post(Callback<> task);
  void Parse();
  void OnRequest(const v1::ReceiveRequest& request);
  grpc::Status CheckAccess() const;
  void Tick();
  /// `held`: see QueueWorker::Leave.
  void Leave(const grpc::Status& status, std::optional<v1::Settlement::Outcome> held,
             int64_t timeout_us = kLastAnswersUs);
  void Fail(const Error& error);
  void Advance();
  void WithholdDenied();
  void WriteNext();

  grpc::ByteBuffer read_buffer_;   // the read's
  grpc::ByteBuffer write_buffer_;  // the write's
  Strand strand_;
  std::atomic<bool> is_over_ = false;  // set by the last task that the strand runs

  // On the strand.
  std::unique_ptr<WorkerContext> worker_context_;
  std::unique_ptr<QueueWorker> worker_;
  v1::ReceiveRequest subscription_;
  AnswerBudget::Share write_share_;
  int ticks_ = 0;
  bool is_reading_ = false;  // or parsing
  bool is_writing_ = false;
  bool is_half_closed_ = false;
  bool has_written_ = true;  // since the last keepalive interval began
  bool is_keepalive_due_ = false;
  bool can_write_ = true;  // the client has not disconnected
  bool is_leaving_ = false;
  TimePoint end_by_;
};

void QueueStreamCall::OnAdmitted() {
  Post([this] {
    const auto post = [weak = std::weak_ptr(SharedFrom(this))](Callback<> task) {
      if (const auto call = weak.lock()) call->Post(std::move(task));
    };
    worker_context_ = std::make_unique<WorkerContext>(shared_, admission_, scope_, post);
    worker_ = std::make_unique<QueueWorker>(*worker_context_);
    Tick();
  });
}

void QueueStreamCall::Post(Callback<> task) {
  const auto self = SharedFrom(this);
  strand_.Post([self, task = std::move(task)]() mutable {
    if (self->is_over_) return;
    task();
    self->Advance();
  });
}

// ---- reading ----

/// A half-close looks like a broken connection here. But gRPC cancels a broken call, and a write
/// succeeds only after a half-close, so a keepalive tells them apart.
void QueueStreamCall::OnReadDone(bool ok) {
  const TurnClock::GrpcTurn turn;
  Post([this, ok] {
    if (is_leaving_) return;
    if (ok) return Parse();
    is_half_closed_ = is_keepalive_due_ = true;
  });
}

void QueueStreamCall::Parse() {
  auto take = worker_context_->OnStrand<grpc::Status, Status, v1::ReceiveRequest>(
      [this](const grpc::Status& expanded, const Status& parsed,
             const v1::ReceiveRequest& request) {
        is_reading_ = false;
        if (!expanded.ok()) return Leave(expanded, v1::Settlement::RETRY);
        parsed.ok() ? OnRequest(request) : Fail(parsed.error());
      });
  shared_.RunByCost(IsCostlyToRead(read_buffer_), scope_.turn,
                    [self = SharedFrom(this), most = shared_.options.max_message_bytes,
                     take = std::move(take)]() mutable {
                      v1::ReceiveRequest request;
                      const grpc::Status expanded = Expand(self->read_buffer_, most);
                      const Result<size_t> weight =
                          expanded.ok() ? ParseRequest(self->read_buffer_, &request) : size_t{0};
                      take(expanded, weight.ok() ? Status() : weight.error(), std::move(request));
                    });
}

void QueueStreamCall::OnRequest(const v1::ReceiveRequest& request) {
  if (is_leaving_) return;
  admission_.Renew(request.token());
  if (request.has_subscribe() && !subscription_.has_subscribe()) {
    if (request.subscribe().topics_size() > static_cast<int>(kMaxTopicsOfQueue)) {
      return Fail({ErrorCode::kInvalidArgument, "A queue reads 100 topics at most."});
    }
    *subscription_.mutable_subscribe() = request.subscribe();
  }
  const grpc::Status allowed = subscription_.has_subscribe() ? CheckAccess() : grpc::Status::OK;
  if (!allowed.ok()) return Leave(allowed, std::nullopt);
  if (const Status taken = worker_->HandleRequest(request); !taken.ok()) return Fail(taken.error());
  if (request.detach()) Leave(grpc::Status::OK, std::nullopt);
}

grpc::Status QueueStreamCall::CheckAccess() const {
  if (grpc::Status known = admission_.Reauthenticate(); !known.ok()) return known;
  const Status allowed = admission_.Authorize(subscription_);
  return allowed.ok() ? grpc::Status::OK : StatusOf(allowed.error(), nullptr, shared_.broker);
}

void QueueStreamCall::Tick() {
  RunAfter(kWorkerTickUs, worker_context_->OnStrand<>([this] { Tick(); }));
  worker_->OnTick();
  if (++ticks_ % kTicksBetweenKeepalives != 0 || is_leaving_ || !subscription_.has_subscribe())
    return;
  if (!std::exchange(has_written_, false)) is_keepalive_due_ = true;
  if (const grpc::Status allowed = CheckAccess(); !allowed.ok())
    return Leave(allowed, std::nullopt);
  if (const Status may_wait = shared_.broker.CheckNotCutOff();
      !may_wait.ok() && !worker_->ReachesAllLeaders()) {
    Leave(StatusOf(may_wait.error(), nullptr, shared_.broker), std::nullopt, kLastAnswersOfStopUs);
  }
}

// ---- writing, and the end ----

void QueueStreamCall::OnWriteDone(bool ok) {
  if (!ok) OnCancel();
  Post([this, ok] {
    is_writing_ = false;
    write_share_ = {};
    if (ok && is_half_closed_ && !is_keepalive_due_)
      Leave(grpc::Status::OK, v1::Settlement::RETURN);
  });
}

void QueueStreamCall::OnEnding(bool is_disconnected) {
  Post([this, is_disconnected] {
    if (is_disconnected) can_write_ = false;
    // The call has its status already, which Leave does not replace.
    Leave(grpc::Status::CANCELLED,
          is_disconnected ? std::optional(v1::Settlement::RETRY) : std::nullopt);
  });
}

void QueueStreamCall::Fail(const Error& error) {
  Leave(StatusOf(error, nullptr, shared_.broker), v1::Settlement::RETRY);
}

void QueueStreamCall::Leave(const grpc::Status& status, std::optional<v1::Settlement::Outcome> held,
                            int64_t timeout_us) {
  if (std::exchange(is_leaving_, true)) return;
  end_by_ = AfterNow(timeout_us);
  End(status);
  worker_->Leave(held);
  scope_.cancellation->Cancel();
}

void QueueStreamCall::Advance() {
  if (!is_leaving_ && !worker_->failure().ok()) Fail(worker_->failure().error());
  if (!is_half_closed_) worker_->Advance();
  WithholdDenied();
  WriteNext();
  if (!is_leaving_) {
    const size_t open =
        worker_->unanswered() + static_cast<size_t>(worker_context_->outbox.settled_size());
    if (open < QueueWorker::kMaxInFlight && !std::exchange(is_reading_, true))
      StartRead(&read_buffer_);
    return;
  }
  const bool awaits_answers = worker_->unanswered() > 0 || worker_->is_acquiring();
  if (shared_.stopping.cancelled()) end_by_ = std::min(end_by_, AfterNow(kLastAnswersOfStopUs));
  if (is_writing_ || (awaits_answers && Now() < end_by_)) return;
  is_over_ = true;
  FinishIfOver();
}

/// A deny or a deleted user holds at once, also for records that are locked already.
void QueueStreamCall::WithholdDenied() {
  if (is_writing_ || worker_context_->outbox.deliveries_size() == 0) return;
  // The worker keeps its jobs, since it may come back with a new token.
  if (const grpc::Status known = admission_.Reauthenticate(); !known.ok()) {
    return Leave(known, std::nullopt);
  }
  const Status allowed = admission_.Authorize(subscription_);
  if (allowed.ok()) return;
  worker_context_->outbox.clear_deliveries();
  Leave(StatusOf(allowed.error(), nullptr, shared_.broker), v1::Settlement::RETURN);
}

void QueueStreamCall::WriteNext() {
  v1::ReceiveResponse& outbox = worker_context_->outbox;
  const bool has_content =
      outbox.has_subscribed() || outbox.deliveries_size() > 0 || outbox.settled_size() > 0;
  if (is_writing_ || !can_write_ || !(has_content || is_keepalive_due_)) return;
  write_buffer_ = ToWire(TakeResponse(outbox));
  if (outbox.deliveries().empty()) write_share_ = std::exchange(worker_context_->outbox_share, {});
  is_writing_ = has_written_ = true;
  is_keepalive_due_ = false;
  StartWrite(&write_buffer_);
}

}  // namespace

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* StartQueueStream(
    ServiceContext& shared, const grpc::CallbackServerContext& context) {
  return StreamCall::Start<QueueStreamCall>(shared, context);
}

}  // namespace jangada::server::grpc_api
