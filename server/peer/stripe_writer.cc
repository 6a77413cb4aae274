#include "server/peer/stripe_writer.h"

#include <grpcpp/generic/generic_stub.h>

#include <string>
#include <utility>

namespace jangada::server {
namespace {

/// gRPC refers to the name for as long as a call lives.
const std::string& StripeMethod() {
  static const auto* const name = new std::string("/jangada.v1.Peer/Stripe");
  return *name;
}

}  // namespace

StripeWriter::StripeWriter(std::shared_ptr<grpc::Channel> channel) : channel_(std::move(channel)) {}

void StripeWriter::Write(uint64_t stream, const grpc::ByteBuffer& frame,
                         grpc::CompletionQueue* queue, void* tag) {
  const size_t number = std::exchange(turn_, NextStripe(turn_, frame.Length()));
  Stripe& stripe = stripes_.at(number);
  if (stripe.call == nullptr) {
    stripe.context.AddMetadata(kStreamMetadata, std::to_string(stream));
    stripe.context.AddMetadata(kStripeMetadata, std::to_string(number));
    stripe.context.set_initial_metadata_corked(true);  // so the start has no completion of its own
    stripe.call = grpc::GenericStub(channel_).PrepareCall(&stripe.context, StripeMethod(), queue);
    stripe.call->StartCall(nullptr);
  }
  stripe.call->Write(frame, tag);
}

void StripeWriter::Cancel() {
  for (Stripe& stripe : stripes_) stripe.context.TryCancel();
}

}  // namespace jangada::server
