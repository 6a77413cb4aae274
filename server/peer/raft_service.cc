#include "server/peer/raft_service.h"

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "base/cut_text.h"
#include "base/log.h"
#include "server/net/grpc_tls.h"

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

void ReportIfForeign(PeerContext& context, const v1::PeerHello& hello) {
  const std::optional<PeerIdentity> caller = wire::DecodeIdentity(hello.from());
  const Uuid own = context.identity().cluster_id;
  if (!caller || NodeId(hello.to()) != context.self) return;
  if (own.IsZero() || caller->cluster_id.IsZero() || caller->cluster_id == own) return;
  context.sink.OnForeignCaller(*caller, hello.registered_address());
}

grpc::Status Refused(const std::string& sentence) {
  constexpr size_t kMaxBytes = 1'200;  // gRPC drops a status that exceeds its limit for metadata
  return {grpc::StatusCode::PERMISSION_DENIED, CutText(sentence, kMaxBytes)};
}

}  // namespace

/// A stream that a peer dialed: a hello, and then frames. It reads one at a time, so it hands them
/// on in the order in which they were sent.
class RaftService::Stream final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  Stream(RaftService& service, std::string far_end, bool is_trusted)
      : service_(service),
        context_(service.context_),
        far_end_(std::move(far_end)),
        is_trusted_(is_trusted) {
    StartRead(&received_);
  }

 private:
  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);  // the peer left, or the server is stopping
    if (counters_ == nullptr) return OnHello();
    const grpc::Status delivered = Deliver();
    delivered.ok() ? StartRead(&received_) : Finish(delivered);
  }

  void OnDone() override { delete this; }

  void OnHello() {
    v1::PeerFrame frame;
    if (!FromBuffer(&received_, &frame)) return Finish(Malformed());
    received_.Clear();
    const v1::PeerHello& hello = frame.hello();
    judgement_ = service_.judgement_;
    wire::EncodeIdentity(context_.IdentityFor(NodeId(hello.from().node_id())),
                         reply_.mutable_identity());
    const Result<PeerIdentity> judged = JudgeCaller(context_, hello.from(), hello.to());
    if (!judged.ok()) return RefuseHello(hello, judged.error().message);
    if (!wire::DecodeConnectionClass(hello.lane())) {
      return RefuseHello(hello, "the hello names an unknown connection class");
    }
    peer_ = *judged;
    counters_ = &context_.CountersOf(peer_.node);
    StartWrite(EncodedReply());
    StartRead(&received_);
    service_.events_.on_known(far_end_);
    service_.events_.on_admitted(peer_.node);
    context_.sink.OnPeerAdmitted(peer_);
  }

  void RefuseHello(const v1::PeerHello& hello, const std::string& reason) {
    const int32_t from = hello.from().node_id();
    if (const uint64_t times = context_.NoteRefusal(from, reason)) {
      log::Warn("peer connection refused peer={} from={} times={} reason=\"{}\"", from, far_end_,
                times, reason);
    }
    if (is_trusted_) ReportIfForeign(context_, hello);
    reply_.set_refusal(reason);
    StartWriteAndFinish(EncodedReply(), grpc::WriteOptions(), Refused(reason));
  }

  const grpc::ByteBuffer* EncodedReply() {
    encoded_reply_ = ToBuffer(reply_);
    return &encoded_reply_;
  }

  /// Hands on the frame that was received. An error ends the stream.
  grpc::Status Deliver() {
    const size_t bytes = received_.Length();
    std::optional<wire::Incoming> appends =
        service_.appends_.Decode(peer_.node, context_.self, received_);
    v1::PeerFrame frame;
    if (!appends && !FromBuffer(&received_, &frame)) return Malformed();
    received_.Clear();
    if (!frame.refusal().empty()) return Refusal("peer refuses this node", frame.refusal());
    if (const Status judged = JudgeAgain(); !judged.ok()) {
      return Refusal("peer stream ended", judged.error().message);
    }
    counters_->received_bytes += bytes;
    context_.Deliver(peer_.node, appends ? *std::move(appends)
                                         : wire::DecodeFrame(peer_.node, context_.self, &frame));
    return grpc::Status::OK;
  }

  Status JudgeAgain() {
    const uint64_t judgement = service_.judgement_;
    if (std::exchange(judgement_, judgement) == judgement) return {};
    return context_.Judge(peer_);
  }

  grpc::Status Malformed() {
    ++context_.messages_malformed;
    return {grpc::StatusCode::INVALID_ARGUMENT, "the message is not a PeerFrame"};
  }

  grpc::Status Refusal(const char* event, const std::string& reason) {
    // Every connection of the peer comes here once a second.
    if (const uint64_t times = context_.NoteRefusal(peer_.node.value(), event + reason)) {
      log::Warn("{} peer={} times={} reason=\"{}\"", event, peer_.node.value(), times, reason);
    }
    return Refused(reason);
  }

  RaftService& service_;
  PeerContext& context_;
  const std::string far_end_;
  const bool is_trusted_;  // the caller has shown a node's certificate, or this node has no TLS
  grpc::ByteBuffer received_;
  v1::PeerHelloReply reply_;
  grpc::ByteBuffer encoded_reply_;
  PeerIdentity peer_;                              // constant once the hello is let in
  PeerContext::PeerCounters* counters_ = nullptr;  // null until then
  uint64_t judgement_ = 0;                         // the service's, when the peer was last judged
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
    PeerContext& context = service.context_;
    wire::EncodeIdentity(context.IdentityFor(NodeId(question.from().node_id())),
                         answer_->mutable_identity());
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
  // A handshake on this port succeeds only with a node's certificate.
  return new Stream(*this, context->peer(), context_.tls == nullptr || IsEncrypted(*context));
}

grpc::ServerUnaryReactor* RaftService::Ask(grpc::CallbackServerContext* context,
                                           const v1::PeerQuestion* question,
                                           v1::PeerAnswer* answer) {
  return Question::Ask(*this, context->peer(), *question, answer);
}

}  // namespace jangada::server
