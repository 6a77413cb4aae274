#include "server/peer/stripe_writer.h"

#include <grpc/support/time.h>
#include <grpcpp/generic/generic_stub.h>

#include <string>
#include <utility>

#include "base/check.h"

namespace jangada::server {
namespace {

/// gRPC refers to the name for as long as a call lives.
const std::string& StripeMethod() {
  static const auto* const name = new std::string("/jangada.v1.Peer/Stripe");
  return *name;
}

}  // namespace

StripeWriter::StripeWriter(std::shared_ptr<grpc::Channel> channel, uint64_t stream,
                           Callback<bool> on_written)
    : channel_(std::move(channel)), stream_(stream), on_written_(std::move(on_written)) {}

StripeWriter::~StripeWriter() {
  waiter_.reset();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  CHECK(!queue_.Next(&tag, &ok));
}

void StripeWriter::Write(const grpc::ByteBuffer& frame) {
  if (frame.Length() > kSmallFrameBytes) return WriteInBackground(frame);
  void* tag = nullptr;
  bool ok = false;
  const auto found =
      queue_.DoThenAsyncNext([&] { Begin(frame); }, &tag, &ok, gpr_inf_past(GPR_CLOCK_MONOTONIC));
  found == grpc::CompletionQueue::GOT_EVENT ? on_written_(ok) : AwaitInBackground();
}

void StripeWriter::WriteInBackground(const grpc::ByteBuffer& frame) {
  Begin(frame);
  AwaitInBackground();
}

void StripeWriter::Cancel() {
  for (Stripe& stripe : stripes_) stripe.context.TryCancel();
}

void StripeWriter::Begin(const grpc::ByteBuffer& frame) {
  const size_t number = std::exchange(turn_, NextStripe(turn_, frame.Length()));
  Stripe& stripe = stripes_.at(number);
  if (stripe.call == nullptr) {
    stripe.context.AddMetadata(kStreamMetadata, std::to_string(stream_));
    stripe.context.AddMetadata(kStripeMetadata, std::to_string(number));
    stripe.context.set_initial_metadata_corked(true);  // so the start has no completion of its own
    stripe.call = grpc::GenericStub(channel_).PrepareCall(&stripe.context, StripeMethod(), &queue_);
    stripe.call->StartCall(nullptr);
  }
  stripe.call->Write(frame, this);
}

void StripeWriter::AwaitInBackground() {
  ThreadExecutor& waiter = waiter_ ? *waiter_ : waiter_.emplace("grpc-writes");
  waiter.Post([this] {
    void* tag = nullptr;
    bool ok = false;
    CHECK(queue_.Next(&tag, &ok));
    on_written_(ok);
  });
}

}  // namespace jangada::server
