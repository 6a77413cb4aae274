#include "server/peer/peer_stream.h"

#include <grpcpp/generic/generic_stub.h>

#include <utility>
#include <vector>

#include "server/peer/frame_buffer.h"
#include "server/peer/unsent_limit.h"

namespace jangada::server {
namespace {

/// gRPC refers to the name for as long as a call lives.
const std::string& ConnectMethod() {
  static const auto* const name = new std::string("/jangada.v1.Peer/Connect");
  return *name;
}

}  // namespace

std::shared_ptr<PeerStream> PeerStream::Dial(std::shared_ptr<grpc::Channel> channel,
                                             const v1::PeerHello& hello, Outbox& outbox,
                                             PeerContext& context,
                                             PeerContext::PeerCounters& counters, Events events) {
  std::shared_ptr<PeerStream> stream(
      new PeerStream(std::move(channel), outbox, context, counters, std::move(events)));
  stream->self_ = stream;
  v1::PeerFrame first;
  *first.mutable_hello() = hello;
  stream->frame_ = ToBuffer(first);
  grpc::TemplatedGenericStub<grpc::ByteBuffer, v1::PeerHelloReply>(stream->channel_)
      .PrepareBidiStreamingCall(&stream->client_context_, ConnectMethod(), {}, stream.get());
  stream->AddHold();
  stream->StartWrite(&stream->frame_);
  stream->StartRead(&stream->reply_);
  stream->StartCall();
  return stream;
}

PeerStream::PeerStream(std::shared_ptr<grpc::Channel> channel, Outbox& outbox, PeerContext& context,
                       PeerContext::PeerCounters& counters, Events events)
    : channel_(std::move(channel)),
      outbox_(outbox),
      context_(context),
      counters_(counters),
      events_(std::move(events)) {}

void PeerStream::Admit() {
  {
    const std::lock_guard lock(mutex_);
    admitted_ = true;
  }
  Kick();
  LimitUnsentBytes(far_end_);
}

void PeerStream::Refuse(const std::string& sentence) {
  {
    const std::lock_guard lock(mutex_);
    refusal_ = sentence;
    if (writing_ || ended_) return;  // OnWriteDone goes on with it
    writing_ = true;
  }
  WriteRefusal();
}

void PeerStream::Kick() {
  std::vector<Outgoing> batch;
  {
    const std::lock_guard lock(mutex_);
    if (!admitted_ || writing_ || ended_) return;
    batch = outbox_.Take(kFrameBytes);
    if (batch.empty()) return;
    writing_ = true;
  }
  Encode(batch);
  StartWrite(&frame_);
}

void PeerStream::Encode(const std::vector<Outgoing>& batch) {
  ToBuffer(batch).Swap(&frame_);
  ++context_.frames_sent;
  context_.messages_sent += batch.size();
  counters_.sent_bytes += frame_.Length();
}

void PeerStream::WriteRefusal() {
  v1::PeerFrame last;
  last.set_refusal(refusal_);
  frame_ = ToBuffer(last);
  wrote_refusal_ = true;
  StartWriteLast(&frame_, grpc::WriteOptions());
}

void PeerStream::OnReadDone(bool ok) {
  if (ok) {
    if (!std::exchange(replied_, true)) {
      far_end_ = client_context_.peer();
      context_.executor.Post(
          [self = self_, reply = std::move(reply_)] { self->events_.on_reply(reply); });
      reply_.Clear();
    }
    StartRead(&reply_);  // nothing more is said on this side; its failure is the stream's end
    return;
  }
  bool release = false;
  {
    const std::lock_guard lock(mutex_);
    ended_ = true;
    release = !writing_;
  }
  if (release) RemoveHold();
}

void PeerStream::OnWriteDone(bool ok) {
  frame_.Clear();  // it holds payloads
  std::vector<Outgoing> batch;
  bool refuse = false;
  bool release = false;
  {
    const std::lock_guard lock(mutex_);
    if (ok && !ended_) {
      refuse = !refusal_.empty() && !wrote_refusal_;
      if (!refuse && admitted_) batch = outbox_.Take(kFrameBytes);
    }
    writing_ = refuse || !batch.empty();
    release = !writing_ && ended_;
  }
  if (refuse) WriteRefusal();
  if (!batch.empty()) {
    Encode(batch);
    StartWrite(&frame_);
  }
  if (release) RemoveHold();
}

void PeerStream::OnDone(const grpc::Status& status) {
  context_.executor.Post([self = std::move(self_), status] { self->events_.on_end(status); });
}

}  // namespace jangada::server
