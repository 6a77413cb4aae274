// A produce stream over gRPC's callback API. gRPC's threads meet the client's loop here: writes
// come from the loop, answers are posted to it. CallsUnderWay owns the reactor until gRPC's OnDone.
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <deque>
#include <string>
#include <utility>

#include "client/rpc/channels.h"
#include "client/wire/produce_request.h"
#include "client/wire/send_window.h"
#include "client/wire/wire.h"
#include "jangada/v1/log.grpc.pb.h"

namespace jangada::client {
namespace {

constexpr int64_t kMostProduceMs = 120'000;  // that nodes take (log.proto)
/// Less than a try takes by default, so that what waited for a login is known not to be sent.
constexpr int64_t kLoginWaitMs = 2'000;

/// gRPC refers to the name for as long as a call lives.
const std::string& StreamMethod() {
  static const auto* const name = new std::string("/jangada.v1.Log/ProduceStream");
  return *name;
}

class StreamReactor final
    : public std::enable_shared_from_this<StreamReactor>,
      public grpc::ClientBidiReactor<grpc::ByteBuffer, v1::ProduceStreamResponse> {
 public:
  StreamReactor(Channels& channels, std::string node, Executor& events,
                ProduceStreamEvents callbacks)
      : channels_(channels),
        node_(std::move(node)),
        events_(events),
        callbacks_(std::move(callbacks)) {}

  /// On the loop.
  void Start() {
    channels_.Authenticate(
        node_, &context_, kLoginWaitMs, [self = shared_from_this()](const Reply<CallToken>& reply) {
          if (self->abandoned_) return;
          reply.ok() ? self->Open(reply.value()) : self->PostBroken(reply.failure());
        });
  }

  /// On the loop.
  void Send(int64_t number, const grpc::ByteBuffer& request) {
    held_.emplace_back(number, request);
    SendHeld();
  }

  /// On the loop: no callback from now on.
  void Abandon() {
    abandoned_ = true;
    held_.clear();
    context_.TryCancel();
  }

  void OnWriteDone(bool ok) override {
    current_.Clear();  // it holds the batch
    std::unique_lock lock(mutex_);
    writing_ = ok && !ended_ && !waiting_.empty();  // !ok: the read fails too and ends the stream
    if (!writing_) return;
    const grpc::WriteOptions options = TakeNext();
    lock.unlock();
    StartWrite(&current_, options);
  }

  void OnReadDone(bool ok) override {
    if (!ok) {
      {
        const std::lock_guard lock(mutex_);
        ended_ = true;
      }
      RemoveHold();
      return;
    }
    events_.Post([self = shared_from_this(), response = std::move(response_)]() mutable {
      self->Answer(std::move(response));
    });
    response_ = {};
    StartRead(&response_);
  }

  void OnDone(const grpc::Status& status) override {
    Failure failure;
    if (status.ok()) {
      failure = {.error = {ErrorCode::kUnavailable, "node " + node_ + " closed the stream"},
                 .fate_unknown = true,
                 .retriable = true,
                 .disconnected = true};
    } else {
      failure = *channels_.Outcome(node_, status, first_token_);
    }
    PostBroken(std::move(failure));
    channels_.calls().Remove(&context_);  // after this the client may go, and this with it
  }

 private:
  void SendHeld() {
    const int64_t now_us = events_.NowUs();
    for (; !held_.empty() && window_.OpensAtUs() <= now_us; held_.pop_front()) {
      window_.OnSent(held_.front().first, held_.front().second.Length(), now_us);
      Queue(held_.front().second);
    }
    if (held_.empty() || std::exchange(has_timer_, true)) return;
    const int64_t wait_us = std::min(window_.OpensAtUs() - now_us, SendWindow::kPatienceUs);
    events_.After(wait_us, [weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->has_timer_ = false;
      self->SendHeld();
    });
  }

  /// The requests of one turn leave together, at its end: in one packet, so that the leader
  /// replicates and syncs them together, too.
  void Queue(const grpc::ByteBuffer& request) {
    {
      const std::lock_guard lock(mutex_);
      if (ended_) return;  // on_broken is on its way
      waiting_.push_back(request);
      if (std::exchange(writing_, true)) return;
    }
    events_.Defer([self = shared_from_this()] { self->StartWriting(); });
  }

  /// Also while the stream is idle, and ahead of the requests that the window holds back.
  void KeepRenewing(CallToken token) {
    if (abandoned_) return;
    if (token.HasRenewal()) Queue(EncodeStreamToken(token.TakeRenewal()));
    events_.After(CallToken::kCheckEveryMs * 1000, [weak = weak_from_this(), token] {
      if (const auto self = weak.lock()) self->KeepRenewing(token);
    });
  }

  void Open(const CallToken& token) {
    first_token_ = token;
    channel_ = channels_.To(node_);
    if (!channels_.IsGateway(node_)) ForbidForwarding(&context_);
    channels_.calls().Add(&context_, shared_from_this());
    grpc::TemplatedGenericStub<grpc::ByteBuffer, v1::ProduceStreamResponse>(channel_)
        .PrepareBidiStreamingCall(&context_, StreamMethod(), {}, this);
    AddHold();  // writes start outside of reactions; released when the stream ends
    StartRead(&response_);
    StartCall();
    StartWriting();
    if (token.is_of_provider()) KeepRenewing(token);
  }

  void PostBroken(Failure failure) {
    events_.Post([self = shared_from_this(), failure = std::move(failure)]() mutable {
      if (!self->abandoned_) self->callbacks_.on_broken(std::move(failure));
    });
  }

  void StartWriting() {
    std::unique_lock lock(mutex_);
    writing_ = !ended_ && !waiting_.empty();
    if (!writing_) return;
    const grpc::WriteOptions options = TakeNext();
    AddHold();  // over the start of this write: the stream may end on another thread meanwhile
    lock.unlock();
    StartWrite(&current_, options);
    RemoveHold();
  }

  /// REQUIRES: mutex_ is held, waiting_ is not empty and no write is under way.
  grpc::WriteOptions TakeNext() {
    current_.Swap(&waiting_.front());
    waiting_.pop_front();
    grpc::WriteOptions options;
    if (!waiting_.empty()) options.set_buffer_hint();  // the next one follows at once
    return options;
  }

  void Answer(v1::ProduceStreamResponse response) {
    if (abandoned_) return;
    const int64_t throttle_us = int64_t{response.ack().throttle_time_ms()} * 1000;
    window_.OnAnswer(response.number(), throttle_us, events_.NowUs());
    SendHeld();
    if (response.has_ack()) {
      callbacks_.on_answer(response.number(),
                           ProduceAck{.base_offset = response.ack().base_offset(),
                                      .duplicate = response.ack().duplicate(),
                                      .throttle_us = throttle_us});
    } else {
      callbacks_.on_answer(response.number(), FailureOf(response.error()));
    }
  }

  // Constant after Open.
  Channels& channels_;
  const std::string node_;
  Executor& events_;
  std::shared_ptr<grpc::Channel> channel_;
  CallToken first_token_;

  // The loop's.
  ProduceStreamEvents callbacks_;
  bool abandoned_ = false;
  SendWindow window_;
  std::deque<std::pair<int64_t, grpc::ByteBuffer>> held_;  // by the window, with their numbers
  bool has_timer_ = false;

  // gRPC's reactions'; they come one after the other for reads, and for writes.
  grpc::ClientContext context_;
  v1::ProduceStreamResponse response_;

  // Shared, under mutex_. `current_` belongs to gRPC while writing_.
  std::mutex mutex_;
  std::deque<grpc::ByteBuffer> waiting_;
  grpc::ByteBuffer current_;
  bool writing_ = true;  // or not open yet
  bool ended_ = false;
};

class GrpcProduceStream final : public ProduceStream {
 public:
  explicit GrpcProduceStream(std::shared_ptr<StreamReactor> reactor)
      : reactor_(std::move(reactor)) {}
  ~GrpcProduceStream() override { reactor_->Abandon(); }

  void Send(int64_t number, const TopicPartition& where, const Bytes& batch,
            const std::string& transactional_id, int64_t timeout_ms) override {
    v1::ProduceRequest produce;
    produce.set_topic(where.topic);
    produce.set_partition(where.partition);
    if (!transactional_id.empty()) produce.set_transactional_id(transactional_id);
    produce.set_timeout_ms(static_cast<int32_t>(std::min(timeout_ms, kMostProduceMs)));
    reactor_->Send(number, EncodeStreamRequest(number, produce, batch));
  }

 private:
  std::shared_ptr<StreamReactor> reactor_;
};

}  // namespace

std::unique_ptr<ProduceStream> Wire::OpenProduceStream(const std::string& node,
                                                       ProduceStreamEvents events) {
  auto reactor = std::make_shared<StreamReactor>(channels_, node, loop_, std::move(events));
  reactor->Start();
  return std::make_unique<GrpcProduceStream>(std::move(reactor));
}

}  // namespace jangada::client
