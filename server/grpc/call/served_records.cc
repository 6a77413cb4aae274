#include "server/grpc/call/served_records.h"

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "server/broker/limits.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::grpc_api {
namespace {

/// Of a field's tag and length.
constexpr size_t kMaxFieldHeadBytes = 6;

/// Shares the memory until gRPC has sent it.
grpc::Slice SharedSlice(Bytes bytes) {
  auto* const held = new Bytes(std::move(bytes));
  const auto release = [](void* sent) { delete static_cast<Bytes*>(sent); };
  return {const_cast<char*>(held->data()), held->size(), release, held};
}

/// What follows the head, which differs from the stored one.
Bytes BodyOf(const FetchedBatch& batch) {
  return batch.bytes.Slice(storage::kServedHeadSize, batch.bytes.size() - storage::kServedHeadSize);
}

}  // namespace

Result<Appended> ServedRecords::AddPlain(const FetchedBatch& batch, int64_t from, int64_t to,
                                         size_t max_bytes, size_t max_record_bytes) {
  // A message has some more bytes than the stored record.
  if (empty()) copied_.reserve(std::min(stored_bytes_, kPlainResponseBytes) / 8 * 9);
  const RecordLimits limits{
      .max_bytes = max_bytes, .max_record_bytes = max_record_bytes, .is_first = empty()};
  return VisitRecords(batch, from, to, limits, [this](const PlainRecord& record) {
    record.AppendAsField(field_, &copied_);
  });
}

ServedRecords::Fields ServedRecords::Finish(size_t max_fetched_bytes) && {
  size_t all_bytes = 0;
  size_t large_bytes = 0;
  for (const FetchedBatch& batch : batches_) {
    all_bytes += batch.bytes.size();
    if (batch.bytes.size() >= kMinSharedBatchBytes) large_bytes += batch.bytes.size();
  }
  const size_t buffer_bytes = std::max({max_fetched_bytes, kLeastBufferBytes, all_bytes});
  const bool shares = large_bytes >= buffer_bytes / 2;
  if (!batches_.empty()) {
    copied_.reserve(all_bytes - (shares ? large_bytes : 0) +
                    batches_.size() * (kMaxFieldHeadBytes + storage::kServedHeadSize));
  }

  std::vector<std::pair<size_t, Bytes>> shared;  // each with its place in copied_
  for (const FetchedBatch& batch : batches_) {
    AppendFieldHead(field_, batch.bytes.size(), &copied_);
    copied_.append(
        storage::ServedHead(batch.bytes.view(), batch.base_offset, ServedEpochOf(batch)));
    if (shares && batch.bytes.size() >= kMinSharedBatchBytes) {
      shared.emplace_back(copied_.size(), BodyOf(batch));
    } else {
      copied_.append(batch.bytes.view().substr(storage::kServedHeadSize));
    }
  }
  if (copied_.capacity() > copied_.size() / 2 * 3) copied_.shrink_to_fit();
  if (copied_.empty()) return {};

  Fields fields{.slices = {},
                .wire_bytes = copied_.size(),
                .held_bytes = copied_.capacity() + (shares ? buffer_bytes : 0)};
  const grpc::Slice copied = SharedSlice(Bytes(std::move(copied_)));
  fields.slices.reserve(2 * shared.size() + 2);
  size_t from = 0;
  for (auto& [at, body] : shared) {
    fields.wire_bytes += body.size();
    fields.slices.push_back(copied.sub(std::exchange(from, at), at));
    fields.slices.push_back(SharedSlice(std::move(body)));
  }
  if (from < copied.size()) fields.slices.push_back(copied.sub(from, copied.size()));
  return fields;
}

grpc::Slice SliceOf(const google::protobuf::MessageLite& fields) {
  return grpc::Slice(fields.SerializeAsString());
}

}  // namespace jangada::server::grpc_api
