#include "server/grpc/forwarding/forwarded_produce.h"

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <deque>
#include <iterator>
#include <map>
#include <mutex>
#include <utility>

#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/forward.h"
#include "server/grpc/forwarding/remote_leader.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {
namespace {

/// How often a stream looks whether its leader is silent. So long after a request's deadline, the
/// leader's own answer is overdue too.
constexpr int64_t kWatchUs = 200'000;

Error NotSent() {
  return {ErrorCode::kUnavailable,
          "The stream to the partition's leader has ended: nothing was done; try again shortly."};
}

}  // namespace

class ForwardedProduce::Stream final
    : public grpc::ClientBidiReactor<v1::ProduceStreamRequest, v1::ProduceStreamResponse>,
      public std::enable_shared_from_this<Stream> {
 public:
  using Done = Callback<Result<ProduceResult>>;

  Stream(std::shared_ptr<Peer> leader, const CallScope& scope)
      : leader_(std::move(leader)), cancellation_(scope.cancellation) {
    scope.MarkForwarded(&context_);
  }

  void Begin() {
    self_ = shared_from_this();
    leader_->log.async()->ProduceStream(&context_, this);
    // Writes begin outside of the reactor's callbacks, until the last of which it must not end.
    AddHold();
    StartRead(&read_);
    cancel_id_ = cancellation_->OnCancel([self = self_] { self->context_.TryCancel(); });
    StartCall();
    Watch();
  }

  bool is_open() {
    const std::lock_guard lock(mutex_);
    return !released_;
  }

  void Send(const ProduceRequest& request, TimePoint deadline, Done done) {
    v1::ProduceStreamRequest message;
    *message.mutable_produce() = remote::ToForward(request, MicrosUntil(deadline));
    std::unique_lock lock(mutex_);
    if (released_) {
      lock.unlock();
      return done(NotSent());
    }
    if (unanswered_.empty()) heard_at_ = Now();
    message.set_number(++last_number_);
    unanswered_.emplace(last_number_,
                        Unanswered{deadline, IsIdempotent(request.batch), std::move(done)});
    unwritten_.push_back(std::move(message));
    WriteOn();
  }

  void Close() {
    const std::lock_guard lock(mutex_);
    closing_ = true;
    WriteOn();
  }

 private:
  struct Unanswered {
    TimePoint deadline;
    bool idempotent = false;
    Done done;
  };

  /// REQUIRES: mutex_ is held, so that nothing is begun after the hold was given back.
  void WriteOn() {
    if (writing_ || released_) return;
    if (unwritten_.empty()) {
      if (closing_ && !std::exchange(half_closed_, true)) StartWritesDone();
      return;
    }
    writing_ = true;
    last_written_ = unwritten_.front().number();
    StartWrite(&unwritten_.front());
  }

  void OnWriteDone(bool ok) override {
    const std::lock_guard lock(mutex_);
    unwritten_.pop_front();
    writing_ = !ok;  // the read fails too
    WriteOn();
  }

  void OnReadDone(bool ok) override {
    std::unique_lock lock(mutex_);
    if (!ok) {
      released_ = true;
      lock.unlock();
      return RemoveHold();
    }
    heard_at_ = Now();
    auto answered = unanswered_.extract(read_.number());
    lock.unlock();
    if (answered && read_.has_ack()) answered.mapped().done(FromProto(read_.ack()));
    if (answered && !read_.has_ack())
      answered.mapped().done(remote::ErrorFromDetail(read_.error()));
    StartRead(&read_);
  }

  void OnDone(const grpc::Status& status) override {
    const auto self = std::move(self_);
    cancellation_->Forget(cancel_id_);
    std::unique_lock lock(mutex_);
    auto left = std::exchange(unanswered_, {});
    const int64_t last_written = last_written_;
    lock.unlock();
    // A leader that ends the stream in good order has answered all that it has read.
    Error error = status.ok() ? NotSent() : ErrorFrom(status);
    const bool one_was_too_large = error.code == ErrorCode::kRecordTooLarge && !DetailFrom(status);
    // gRPC does not say which one, and the leader may have appended those before it.
    if (one_was_too_large && std::distance(left.begin(), left.upper_bound(last_written)) > 1) {
      error = {ErrorCode::kTimeout,
               "A message that was too large ended the stream to the partition's leader: whether "
               "this one was appended is not known."};
    }
    for (auto& [number, one] : left) {
      const bool is_unsent =
          number > last_written && (FateUnknown(error.code) || one_was_too_large);
      one.done(is_unsent ? NotSent() : error);
    }
  }

  /// As with calls, an idempotent batch is soon tried elsewhere, and any other waits to its end.
  void Watch() {
    RunAfter(kWatchUs, [weak = weak_from_this()] {
      const std::shared_ptr<Stream> self = weak.lock();
      if (self == nullptr || !self->is_open()) return;
      self->IsOverdue() ? self->context_.TryCancel() : self->Watch();
    });
  }

  bool IsOverdue() {
    const std::lock_guard lock(mutex_);
    const bool is_silent = -MicrosUntil(heard_at_) > kForwardTryUs;
    if (unanswered_.empty()) return closing_ && is_silent;
    const Unanswered& first = unanswered_.begin()->second;
    return (is_silent && first.idempotent) || -MicrosUntil(first.deadline) > kWatchUs;
  }

  const std::shared_ptr<Peer> leader_;  // its stubs must outlive the call
  const std::shared_ptr<CancellationToken> cancellation_;
  uint64_t cancel_id_ = 0;
  grpc::ClientContext context_;
  v1::ProduceStreamResponse read_;  // the read's
  std::shared_ptr<Stream> self_;    // until OnDone

  // Under mutex_.
  std::mutex mutex_;
  std::deque<v1::ProduceStreamRequest> unwritten_;  // the front is being written if writing_
  std::map<int64_t, Unanswered> unanswered_;        // by number
  int64_t last_number_ = 0;
  int64_t last_written_ = 0;
  TimePoint heard_at_ = Now();
  bool writing_ = false;
  bool closing_ = false;
  bool half_closed_ = false;
  bool released_ = false;  // the hold is given back
};

ForwardedProduce::ForwardedProduce(std::shared_ptr<Peer> leader, const CallScope& scope)
    : stream_(std::make_shared<Stream>(std::move(leader), scope)) {
  stream_->Begin();
}

ForwardedProduce::~ForwardedProduce() { stream_->Close(); }

bool ForwardedProduce::is_open() const { return stream_->is_open(); }

void ForwardedProduce::Send(const ProduceRequest& request, TimePoint deadline,
                            Callback<Result<ProduceResult>> done) {
  stream_->Send(request, deadline, std::move(done));
}

}  // namespace jangada::server::grpc_api
