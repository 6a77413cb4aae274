// RaftService: the listening half of the peer transport. Takes the streams that peers dial, asks
// the sink whether it wants to know them, and gives each its stripes (inbound_stream.h); answers
// their questions. All on gRPC's threads.
#pragma once

#include <grpcpp/grpcpp.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "jangada/v1/peer.grpc.pb.h"
#include "server/peer/inbound_stream.h"
#include "server/peer/peer_context.h"

namespace jangada::server {

class RaftService final
    : public v1::Peer::WithRawCallbackMethod_Connect<v1::Peer::WithRawCallbackMethod_Stripe<
          v1::Peer::WithCallbackMethod_Ask<v1::Peer::Service>>> {
 public:
  /// Any thread, several at once.
  struct Events {
    /// A stream of this peer was let in, so it is there.
    std::function<void(NodeId)> on_admitted;
    /// Whoever is at the far end, as gRPC calls it, said who it is and may talk to us.
    std::function<void(const std::string&)> on_known;
  };
  RaftService(PeerContext& context, Events events) : shared_{context}, events_(std::move(events)) {}

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Connect(
      grpc::CallbackServerContext* context) override;
  grpc::ServerReadReactor<grpc::ByteBuffer>* Stripe(grpc::CallbackServerContext* context,
                                                    grpc::ByteBuffer* never_sent) override;
  grpc::ServerUnaryReactor* Ask(grpc::CallbackServerContext* context,
                                const v1::PeerQuestion* question, v1::PeerAnswer* answer) override;

  /// What the sink thinks of peers may have changed: every stream is judged anew before its next
  /// frame.
  void JudgeAgain() { ++shared_.judgement; }

 private:
  class HelloCall;
  class StripeCall;
  class Question;

  /// Null: there is none.
  std::shared_ptr<InboundStream> FindStream(uint64_t number);

  InboundStream::Shared shared_;
  const Events events_;

  std::mutex mutex_;
  std::map<uint64_t, std::shared_ptr<InboundStream>> streams_;  // until the hello's call is done
};

}  // namespace jangada::server
