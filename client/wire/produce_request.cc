#include "client/wire/produce_request.h"

#include <grpcpp/support/slice.h>

#include <array>
#include <cstddef>
#include <string>

#include "base/coding.h"

namespace jangada::client {
namespace {

/// To copy a smaller batch costs less than a slice of its own.
constexpr size_t kMinSentByReference = 4 << 10;

/// The tag and the length with which Protobuf begins a message or bytes.
void AppendSizedField(std::string* out, uint32_t field, size_t size) {
  constexpr uint32_t kSized = 2;
  AppendUnsignedVarint(out, field << 3 | kSized);
  AppendUnsignedVarint(out, size);
}

}  // namespace

grpc::ByteBuffer EncodeStreamRequest(int64_t number, const v1::ProduceRequest& produce,
                                     const Bytes& batch) {
  std::string fields = produce.SerializeAsString();
  AppendSizedField(&fields, v1::ProduceRequest::kBatchFieldNumber, batch.size());
  v1::ProduceStreamRequest request;
  request.set_number(number);
  std::string head = request.SerializeAsString();
  AppendSizedField(&head, v1::ProduceStreamRequest::kProduceFieldNumber,
                   fields.size() + batch.size());
  head += fields;
  if (batch.size() < kMinSentByReference) {
    const grpc::Slice whole(head.append(batch.view()));
    return {&whole, 1};
  }
  auto* const held = new Bytes(batch);
  const auto release = [](void* sent) { delete static_cast<Bytes*>(sent); };
  const std::array slices{
      grpc::Slice(head), grpc::Slice(const_cast<char*>(held->data()), held->size(), release, held)};
  return {slices.data(), slices.size()};
}

grpc::ByteBuffer EncodeStreamToken(const std::string& token) {
  v1::ProduceStreamRequest request;
  request.set_token(token);
  const grpc::Slice whole(request.SerializeAsString());
  return {&whole, 1};
}

}  // namespace jangada::client
