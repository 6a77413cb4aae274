#include "server/peer/inbound_stream.h"

#include <optional>
#include <utility>

#include "base/cut_text.h"
#include "base/log.h"

namespace jangada::server {

grpc::Status Refused(const std::string& sentence) {
  constexpr size_t kMaxBytes = 1'200;  // gRPC drops a status that exceeds its limit for metadata
  return {grpc::StatusCode::PERMISSION_DENIED, CutText(sentence, kMaxBytes)};
}

InboundStream::InboundStream(Shared& shared, PeerIdentity peer, uint64_t judgement, Call& hello)
    : shared_(shared),
      peer_(std::move(peer)),
      counters_(shared.context.CountersOf(peer_.node)),
      hello_(hello),
      judgement_(judgement) {}

bool InboundStream::AddStripe(size_t number, Call& stripe) {
  const std::lock_guard lock(mutex_);
  if (ended_ || number >= kStripes || stripes_.at(number) != nullptr) return false;
  stripes_.at(number) = &stripe;
  if (number == turn_) stripe.Read();
  return true;
}

void InboundStream::OnFrame(const Call& call, grpc::ByteBuffer* frame) {
  const size_t bytes = frame->Length();
  if (const grpc::Status delivered = Deliver(frame); !delivered.ok()) return End(delivered);
  const std::lock_guard lock(mutex_);
  if (ended_) return;
  if (&call == &hello_) return hello_.Read();
  turn_ = NextStripe(turn_, bytes);
  if (Call* const next = stripes_.at(turn_)) next->Read();
}

void InboundStream::End(const grpc::Status& status) {
  const std::lock_guard lock(mutex_);
  if (std::exchange(ended_, true)) return;
  hello_.End(status);
  for (Call* const stripe : stripes_) {
    if (stripe != nullptr) stripe->End(grpc::Status::CANCELLED);
  }
}

grpc::Status InboundStream::Deliver(grpc::ByteBuffer* frame) {
  PeerContext& context = shared_.context;
  const size_t bytes = frame->Length();
  std::optional<wire::Incoming> appends = shared_.appends.Decode(peer_.node, context.self, *frame);
  v1::PeerFrame parsed;
  if (!appends && !FromBuffer(frame, &parsed)) {
    ++context.messages_malformed;
    return {grpc::StatusCode::INVALID_ARGUMENT, "the message is not a PeerFrame"};
  }
  frame->Clear();
  if (!parsed.refusal().empty()) return Refuse("peer refuses this node", parsed.refusal());
  if (const Status judged = JudgeAgain(); !judged.ok()) {
    return Refuse("peer stream ended", judged.error().message);
  }
  counters_.received_bytes += bytes;
  context.Deliver(peer_.node, appends ? *std::move(appends)
                                      : wire::DecodeFrame(peer_.node, context.self, &parsed));
  return grpc::Status::OK;
}

Status InboundStream::JudgeAgain() {
  const uint64_t judgement = shared_.judgement;
  if (judgement == judgement_) return {};
  TRY(shared_.context.Judge(peer_));
  judgement_ = judgement;
  return {};
}

grpc::Status InboundStream::Refuse(const char* event, const std::string& reason) {
  // Every connection of the peer comes here once a second.
  if (const uint64_t times = shared_.context.NoteRefusal(peer_.node.value(), event + reason)) {
    log::Warn("{} peer={} times={} reason=\"{}\"", event, peer_.node.value(), times, reason);
  }
  return Refused(reason);
}

}  // namespace jangada::server
