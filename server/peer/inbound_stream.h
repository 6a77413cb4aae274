// InboundStream: a stream that a peer dialed, once its hello was let in. Reads the call of that
// hello, and the stripes in their turns (stripes.h); hands on the frames in the order in which they
// were sent; and ends all calls together. On gRPC's threads, several at once.
#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>

#include "server/peer/frame_buffer.h"
#include "server/peer/peer_context.h"
#include "server/peer/stripes.h"

namespace jangada::server {

class InboundStream {
 public:
  /// One of gRPC's calls. It lives until it is ended, and never calls back from within these two.
  class Call {
   public:
    /// OnFrame follows, or End if the read fails.
    virtual void Read() = 0;
    virtual void End(const grpc::Status& status) = 0;

   protected:
    ~Call() = default;
  };

  /// What all streams of a node share.
  struct Shared {
    PeerContext& context;
    AppendReceiver appends{};
    /// Raised when the sink may think otherwise of peers.
    std::atomic<uint64_t> judgement = 0;
  };

  /// `judgement`: that of `shared` before the peer was judged. The caller starts the first read of
  /// `hello`.
  InboundStream(Shared& shared, PeerIdentity peer, uint64_t judgement, Call& hello);

  /// False: there is no such stripe, it is taken, or the stream has ended. The caller ends it then.
  bool AddStripe(size_t number, Call& stripe);
  /// Empties `frame`, and reads the next one.
  void OnFrame(const Call& call, grpc::ByteBuffer* frame);
  /// Idempotent.
  void End(const grpc::Status& status);

 private:
  grpc::Status Deliver(grpc::ByteBuffer* frame);
  Status JudgeAgain();
  grpc::Status Refuse(const char* event, const std::string& reason);

  Shared& shared_;
  const PeerIdentity peer_;
  PeerContext::PeerCounters& counters_;
  Call& hello_;
  std::atomic<uint64_t> judgement_;  // of the last time that the peer was judged

  // Calls are read and ended under the mutex, so none is read after its end.
  std::mutex mutex_;
  std::array<Call*, kStripes> stripes_{};  // null: it has not come yet
  size_t turn_ = 0;                        // is being read, if it has come
  bool ended_ = false;
};

/// How a stream or a question is refused.
grpc::Status Refused(const std::string& sentence);

}  // namespace jangada::server
