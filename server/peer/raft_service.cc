#include "server/peer/raft_service.h"

#include <unistd.h>

#include <charconv>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <utility>

#include "base/check.h"
#include "base/log.h"

namespace jangada::server {
namespace {

/// Whether whoever says `from` of itself, and meant to reach `to`, may talk to us.
Result<PeerIdentity> JudgeCaller(PeerContext& context, const v1::PeerIdentity& from, int32_t to) {
  const std::optional<PeerIdentity> peer = wire::DecodeIdentity(from);
  if (!peer)
    return Error{ErrorCode::kInvalidArgument, "the hello does not say which node it is from"};
  TRY(context.Judge(*peer));
  if (NodeId(to) != context.self) {
    return Error{ErrorCode::kPermissionDenied,
                 "node " + std::to_string(peer->node.value()) + " meant to reach node " +
                     std::to_string(to) + " but this is node " +
                     std::to_string(context.self.value()) + "; check the peers' addresses"};
  }
  return *peer;
}

/// The number in the call's metadata under `key`.
std::optional<uint64_t> NumberOf(const grpc::CallbackServerContext& call, const char* key) {
  const auto found = call.client_metadata().find(key);
  if (found == call.client_metadata().end()) return std::nullopt;
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(found->second.begin(), found->second.end(), number);
  if (error != std::errc() || end != found->second.end()) return std::nullopt;
  return number;
}

/// Never 0. Only whoever was let in knows it, and no stripe of an earlier process has it.
uint64_t NewStreamNumber() {
  uint64_t number = 0;
  CHECK_EQ(::getentropy(&number, sizeof number), 0);
  return number | 1;
}

}  // namespace

/// The call with which a peer begins a stream. Once the hello is let in, the stream reads and ends
/// it.
class RaftService::HelloCall final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>,
      private InboundStream::Call {
 public:
  HelloCall(RaftService& service, std::string far_end)
      : service_(service), context_(service.shared_.context), far_end_(std::move(far_end)) {
    StartRead(&received_);
  }

 private:
  void Read() override { StartRead(&received_); }
  void End(const grpc::Status& status) override { Finish(status); }

  void OnReadDone(bool ok) override {
    // Not ok: the peer left, or the server is stopping.
    if (stream_ == nullptr) return ok ? OnHello() : Finish(grpc::Status::OK);
    ok ? stream_->OnFrame(*this, &received_) : stream_->End(grpc::Status::OK);
  }

  void OnHello() {
    v1::PeerFrame frame;
    if (!FromBuffer(&received_, &frame)) {
      ++context_.messages_malformed;
      return Finish({grpc::StatusCode::INVALID_ARGUMENT, "the message is not a PeerFrame"});
    }
    received_.Clear();
    const v1::PeerHello& hello = frame.hello();
    const uint64_t judgement = service_.shared_.judgement;
    wire::EncodeIdentity(context_.identity(), reply_.mutable_identity());
    const Result<PeerIdentity> judged = JudgeCaller(context_, hello.from(), hello.to());
    if (!judged.ok()) return Refuse(hello, judged.error().message);
    if (!wire::DecodeConnectionClass(hello.lane())) {
      return Refuse(hello, "the hello names an unknown connection class");
    }
    reply_.set_stream(NewStreamNumber());
    InboundStream::Call& call = *this;
    stream_ = std::make_shared<InboundStream>(service_.shared_, *judged, judgement, call);
    {
      // No stripe finds the stream, and ends it, before the reply and the read have begun.
      const std::lock_guard lock(service_.mutex_);
      service_.streams_.emplace(reply_.stream(), stream_);
      StartWrite(EncodedReply());
      Read();
    }
    service_.events_.on_known(far_end_);
    service_.events_.on_admitted(judged->node);
    context_.sink.OnPeerAdmitted(*judged);
  }

  void Refuse(const v1::PeerHello& hello, const std::string& reason) {
    const int32_t from = hello.from().node_id();
    if (const uint64_t times = context_.NoteRefusal(from, reason)) {
      log::Warn("peer connection refused peer={} from={} times={} reason=\"{}\"", from, far_end_,
                times, reason);
    }
    reply_.set_refusal(reason);
    StartWriteAndFinish(EncodedReply(), grpc::WriteOptions(), Refused(reason));
  }

  const grpc::ByteBuffer* EncodedReply() {
    encoded_reply_ = ToBuffer(reply_);
    return &encoded_reply_;
  }

  void OnDone() override {
    {
      const std::lock_guard lock(service_.mutex_);
      service_.streams_.erase(reply_.stream());
    }
    delete this;
  }

  RaftService& service_;
  PeerContext& context_;
  const std::string far_end_;
  grpc::ByteBuffer received_;
  v1::PeerHelloReply reply_;
  grpc::ByteBuffer encoded_reply_;
  std::shared_ptr<InboundStream> stream_;  // null until the hello is let in
};

class RaftService::StripeCall final : public grpc::ServerReadReactor<grpc::ByteBuffer>,
                                      private InboundStream::Call {
 public:
  StripeCall(RaftService& service, const grpc::CallbackServerContext& call)
      : stream_(service.FindStream(NumberOf(call, kStreamMetadata).value_or(0))) {
    const size_t number = NumberOf(call, kStripeMetadata).value_or(kStripes);
    if (stream_ != nullptr && stream_->AddStripe(number, *this)) {
      service.events_.on_known(call.peer());  // a proxy may have opened a connection for it
    } else {
      Finish(Refused("there is no stream with such a free stripe; call Connect first"));
    }
  }

 private:
  void Read() override { StartRead(&received_); }
  void End(const grpc::Status& status) override { Finish(status); }

  void OnReadDone(bool ok) override {
    if (ok) return stream_->OnFrame(*this, &received_);
    stream_->End({grpc::StatusCode::UNAVAILABLE, "a stripe of the stream has ended"});
  }
  void OnDone() override { delete this; }

  const std::shared_ptr<InboundStream> stream_;
  grpc::ByteBuffer received_;
};

/// One question. The sink may answer it whenever it likes, from any thread, or never; gRPC may end
/// it earlier. Lives until both have let go of it.
class RaftService::Question final : public grpc::ServerUnaryReactor {
 public:
  static grpc::ServerUnaryReactor* Ask(RaftService& service, const std::string& far_end,
                                       const v1::PeerQuestion& question, v1::PeerAnswer* answer) {
    const std::shared_ptr<Question> made(new Question(answer));
    made->self_ = made;
    made->Start(service, far_end, question);
    return made.get();
  }

 private:
  /// Answers when it dies, if nobody did: a reply that was dropped must not keep the peer waiting.
  class Reply {
   public:
    explicit Reply(std::shared_ptr<Question> question) : question_(std::move(question)) {}
    Reply(Reply&&) = default;
    ~Reply() {
      if (question_ == nullptr) return;
      question_->Answer(Error{ErrorCode::kTimeout, "the peer did not answer the request"});
    }
    void operator()(Result<Bytes> result) {
      if (const auto question = std::move(question_)) question->Answer(std::move(result));
    }

   private:
    std::shared_ptr<Question> question_;
  };

  explicit Question(v1::PeerAnswer* answer) : answer_(answer) {}

  void Start(RaftService& service, const std::string& far_end, const v1::PeerQuestion& question) {
    PeerContext& context = service.shared_.context;
    wire::EncodeIdentity(context.identity(), answer_->mutable_identity());
    const Result<PeerIdentity> judged = JudgeCaller(context, question.from(), question.to());
    if (!judged.ok()) {
      const int32_t from = question.from().node_id();
      const uint64_t times = context.NoteRefusal(from, "question " + judged.error().message);
      if (times > 0) {
        log::Warn("peer request refused peer={} method={} times={} reason=\"{}\"", from,
                  question.method(), times, judged.error().message);
      }
      return Answer(judged.error());
    }
    service.events_.on_known(far_end);
    context.sink.OnPeerCall(judged->node, {question.method(), Bytes::Copy(question.payload())},
                            Reply(self_));
  }

  void Answer(Result<Bytes> result) {
    const std::lock_guard lock(mutex_);
    if (std::exchange(finished_, true)) return;  // cancelled meanwhile; answer_ is gone
    if (result.ok()) {
      answer_->set_payload(result->data(), result->size());
    } else {
      wire::EncodeError(result.error(), answer_);
    }
    Finish(grpc::Status::OK);
  }

  void OnCancel() override {
    const std::lock_guard lock(mutex_);
    if (!std::exchange(finished_, true)) Finish(grpc::Status::CANCELLED);
  }

  void OnDone() override { const auto self = std::move(self_); }

  std::mutex mutex_;
  bool finished_ = false;
  v1::PeerAnswer* const answer_;    // gRPC's, until Finish
  std::shared_ptr<Question> self_;  // until OnDone
};

grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* RaftService::Connect(
    grpc::CallbackServerContext* context) {
  return new HelloCall(*this, context->peer());
}

grpc::ServerReadReactor<grpc::ByteBuffer>* RaftService::Stripe(grpc::CallbackServerContext* context,
                                                               grpc::ByteBuffer* /*never_sent*/) {
  return new StripeCall(*this, *context);
}

std::shared_ptr<InboundStream> RaftService::FindStream(uint64_t number) {
  const std::lock_guard lock(mutex_);
  const auto found = streams_.find(number);
  return found == streams_.end() ? nullptr : found->second;
}

grpc::ServerUnaryReactor* RaftService::Ask(grpc::CallbackServerContext* context,
                                           const v1::PeerQuestion* question,
                                           v1::PeerAnswer* answer) {
  return Question::Ask(*this, context->peer(), *question, answer);
}

}  // namespace jangada::server
