#include "server/peer/raft_service.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/cut_text.h"
#include "base/lent_thread.h"
#include "base/log.h"

namespace jangada::server {
namespace {

grpc::Status Refused(const std::string& sentence) {
  constexpr size_t kMaxBytes = 1'200;  // of a status that must reach pending
  return grpc::Status(grpc::StatusCode::PERMISSION_DENIED, CutText(sentence, kMaxBytes));
}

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

/// How often it happened since it was last told; 0: it is not to be told now.
uint64_t NoteRefusal(PeerContext& context, int32_t peer, const std::string& what) {
  return context.notices.Note(std::to_string(peer) + ": " + what, context.executor.NowUs());
}

}  // namespace

/// One stream that a peer dialed. Reads follow each other, so everything here is one at a time but
/// the two ways to an end: the last read and the last write.
class RaftService::Stream final
    : public grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer> {
 public:
  Stream(RaftService& service, grpc::CallbackServerContext* context)
      : service_(service), context_(service.context_), server_context_(context) {
    StartRead(&received_);
  }

 private:
  void OnReadDone(bool ok) override {
    if (!ok) return Finish(grpc::Status::OK);  // the peer left, or the server is stopping
    const size_t bytes = received_.Length();
    std::optional<wire::Incoming> appends;
    if (admitted_) appends = service_.appends_.Decode(peer_.node, context_.self, received_);
    if (!appends && !FromBuffer(&received_, &frame_)) {
      ++context_.messages_malformed;
      return Finish({grpc::StatusCode::INVALID_ARGUMENT, "the message is not a PeerFrame"});
    }
    received_.Clear();
    if (!admitted_) return OnHello();
    if (!frame_.refusal().empty()) {
      NoteOften("peer refuses this node", frame_.refusal());
      return Finish(Refused(frame_.refusal()));
    }
    if (const Status judged = JudgeAgain(); !judged.ok()) {
      NoteOften("peer stream ended", judged.error().message);
      return Finish(Refused(judged.error().message));
    }
    counters_->received_bytes += bytes;
    std::optional<LentThread> lent;
    if (bytes <= LentThread::kSmallBytes) lent.emplace();
    context_.Deliver(peer_.node, appends ? *std::move(appends)
                                         : wire::DecodeFrame(peer_.node, context_.self, &frame_));
    frame_.Clear();
    StartRead(&received_);
  }

  /// Every connection of the peer comes here once a second.
  void NoteOften(const char* event, const std::string& reason) {
    if (const uint64_t times = NoteRefusal(context_, peer_.node.value(), event + reason)) {
      log::Warn("{} peer={} times={} reason=\"{}\"", event, peer_.node.value(), times, reason);
    }
  }

  Status JudgeAgain() {
    const uint64_t judgement = service_.judgement_;
    if (judgement == judgement_) return {};
    judgement_ = judgement;
    return context_.Judge(peer_);
  }

  void OnHello() {
    judgement_ = service_.judgement_;
    wire::EncodeIdentity(context_.identity(), reply_.mutable_identity());
    const Result<PeerIdentity> judged =
        JudgeCaller(context_, frame_.hello().from(), frame_.hello().to());
    if (judged.ok() && !wire::DecodeConnectionClass(frame_.hello().lane())) {
      return Refuse(
          {ErrorCode::kUnsupportedVersion, "the hello names an unknown connection class"});
    }
    if (!judged.ok()) return Refuse(judged.error());
    peer_ = *judged;
    counters_ = &context_.CountersOf(peer_.node);
    admitted_ = true;
    frame_.Clear();
    StartWrite(EncodedReply());
    StartRead(&received_);
    service_.events_.on_known(server_context_->peer());
    service_.events_.on_admitted(peer_.node);
    context_.sink.OnPeerAdmitted(peer_);
  }

  void Refuse(const Error& error) {
    const int32_t from = frame_.hello().from().node_id();
    if (const uint64_t times = NoteRefusal(context_, from, error.message)) {
      log::Warn("peer connection refused peer={} from={} times={} reason=\"{}\"", from,
                server_context_->peer(), times, error.message);
    }
    reply_.set_refusal(error.message);
    StartWriteAndFinish(EncodedReply(), grpc::WriteOptions(), Refused(error.message));
  }

  const grpc::ByteBuffer* EncodedReply() {
    encoded_reply_ = ToBuffer(reply_);
    return &encoded_reply_;
  }

  void OnDone() override { delete this; }

  RaftService& service_;
  PeerContext& context_;
  grpc::CallbackServerContext* const server_context_;
  grpc::ByteBuffer received_;
  v1::PeerFrame frame_;  // what was received, unless it is all append requests
  v1::PeerHelloReply reply_;
  grpc::ByteBuffer encoded_reply_;
  bool admitted_ = false;
  PeerIdentity peer_;                              // constant once admitted
  PeerContext::PeerCounters* counters_ = nullptr;  // likewise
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
    wire::EncodeIdentity(context.identity(), answer_->mutable_identity());
    const Result<PeerIdentity> judged = JudgeCaller(context, question.from(), question.to());
    if (!judged.ok()) {
      const int32_t from = question.from().node_id();
      const uint64_t times = NoteRefusal(context, from, "question " + judged.error().message);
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
  return new Stream(*this, context);
}

grpc::ServerUnaryReactor* RaftService::Ask(grpc::CallbackServerContext* context,
                                           const v1::PeerQuestion* question,
                                           v1::PeerAnswer* answer) {
  return Question::Ask(*this, context->peer(), *question, answer);
}

}  // namespace jangada::server
