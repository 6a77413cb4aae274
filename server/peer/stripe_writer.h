// StripeWriter: the dialer's end of a stream's stripes (stripes.h). Each call opens with its first
// frame.
//
// A small write ends within the call that starts it, but gRPC's callback API would wake a thread to
// say so. So these calls have a completion queue, from which the writer collects that completion
// itself. For the others a thread of this object waits, and only then, because whoever waits on a
// queue also polls gRPC's sockets (server/net/grpc_pollers.h). A writer that finds no completion
// polls them once, too.
//
// Threads: any, with one write under way at most.
#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "base/callback.h"
#include "base/thread_executor.h"
#include "server/peer/stripes.h"

namespace jangada::server {

class StripeWriter {
 public:
  /// `stream`: from the peer's reply to the hello. `on_written` follows each write; false: it
  /// failed.
  StripeWriter(std::shared_ptr<grpc::Channel> channel, uint64_t stream, Callback<bool> on_written);
  /// REQUIRES: no write is under way.
  ~StripeWriter();
  StripeWriter(const StripeWriter&) = delete;
  StripeWriter& operator=(const StripeWriter&) = delete;

  /// `on_written` may run before this returns. REQUIRES: not called from there.
  void Write(const grpc::ByteBuffer& frame);
  /// `on_written` runs on the object's own thread, so a backlog does not hold up the caller.
  void WriteInBackground(const grpc::ByteBuffer& frame);
  /// The write under way fails, and so does every later one.
  void Cancel();

 private:
  struct Stripe {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> call;
  };

  void Begin(const grpc::ByteBuffer& frame);
  void AwaitInBackground();

  const std::shared_ptr<grpc::Channel> channel_;
  const uint64_t stream_;
  Callback<bool> on_written_;
  grpc::CompletionQueue queue_;
  std::array<Stripe, kStripes> stripes_;
  size_t turn_ = 0;
  std::optional<ThreadExecutor> waiter_;  // begins with the first write that needs it
};

}  // namespace jangada::server
