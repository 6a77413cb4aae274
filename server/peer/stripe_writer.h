// StripeWriter: the dialer's end of a stream's stripes (stripes.h). Each call opens with its first
// frame. Write: one thread at a time, after the write before is done. Cancel: any thread.
#pragma once

#include <grpcpp/grpcpp.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "server/peer/stripes.h"

namespace jangada::server {

class StripeWriter {
 public:
  explicit StripeWriter(std::shared_ptr<grpc::Channel> channel);

  /// `stream`: from the peer's reply to the hello.
  void Write(uint64_t stream, const grpc::ByteBuffer& frame, grpc::CompletionQueue* queue,
             void* tag);
  /// The write under way fails, and so does every later one.
  void Cancel();

 private:
  struct Stripe {
    grpc::ClientContext context;
    std::unique_ptr<grpc::ClientAsyncReaderWriter<grpc::ByteBuffer, grpc::ByteBuffer>> call;
  };

  const std::shared_ptr<grpc::Channel> channel_;
  std::array<Stripe, kStripes> stripes_;
  size_t turn_ = 0;
};

}  // namespace jangada::server
