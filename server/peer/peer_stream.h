// PeerStream: one stream that we dialed, from the hello to its end. Takes what waits in its
// connection's outbox and writes it, one frame at a time: what queues while a frame is on its way
// leaves as the next frame. Whoever kicks writes the frame: it refers to its payloads, and the
// socket never blocks, so that costs less than waking another thread.
//
// Kick, Admit, Refuse and Cancel may come from any thread; the events come on gRPC's threads,
// `on_reply` at most once, `on_end` exactly once and last.
#pragma once

#include <grpcpp/grpcpp.h>

#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/callback.h"
#include "jangada/v1/peer.grpc.pb.h"
#include "server/peer/outbox.h"
#include "server/peer/peer_context.h"

namespace jangada::server {

class PeerStream final : public grpc::ClientBidiReactor<grpc::ByteBuffer, v1::PeerHelloReply> {
 public:
  struct Events {
    Callback<const v1::PeerHelloReply&> on_reply;
    Callback<const grpc::Status&> on_end;
  };

  /// Dials and says hello. `outbox` and `context` outlive the stream's end; the stream keeps itself
  /// alive until then.
  static std::shared_ptr<PeerStream> Dial(std::shared_ptr<grpc::Channel> channel,
                                          const v1::PeerHello& hello, Outbox& outbox,
                                          PeerContext& context, PeerContext::PeerCounters& counters,
                                          Events events);

  /// The reply was good: from here on the outbox flows.
  void Admit();
  /// The reply was not: the peer is told why, and the stream ends.
  void Refuse(const std::string& sentence);
  /// Writes what waits, if no frame is on its way and the peer was admitted.
  void Kick();
  void Cancel() { client_context_.TryCancel(); }

 private:
  PeerStream(std::shared_ptr<grpc::Channel> channel, Outbox& outbox, PeerContext& context,
             PeerContext::PeerCounters& counters, Events events);

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

  // REQUIRES: writing_ was set by the caller.
  void Encode(const std::vector<Outgoing>& batch);
  void WriteRefusal();

  // Constant after construction.
  const std::shared_ptr<grpc::Channel> channel_;
  Outbox& outbox_;
  PeerContext& context_;
  PeerContext::PeerCounters& counters_;

  // gRPC's reactions only.
  grpc::ClientContext client_context_;
  v1::PeerHelloReply reply_;
  bool replied_ = false;
  std::shared_ptr<PeerStream> self_;  // until OnDone

  // Executor only.
  Events events_;

  std::string far_end_;  // constant from `on_reply` on

  // Whoever set writing_.
  grpc::ByteBuffer frame_;
  bool wrote_refusal_ = false;

  // One hold keeps gRPC from ending the stream under a thread that is about to write. It is given
  // back when the reads have ended and no write is under way: at that moment, by whoever sees both.
  std::mutex mutex_;
  bool admitted_ = false;
  bool writing_ = true;  // the hello
  bool ended_ = false;   // no reads come any more
  std::string refusal_;  // waits to be written
};

}  // namespace jangada::server
