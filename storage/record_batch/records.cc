#include "storage/record_batch/records.h"

#include <limits>
#include <string>
#include <utility>

#include "storage/record_batch/codec.h"
#include "storage/record_batch/header_view.h"
#include "storage/record_batch/layout.h"

namespace jangada::storage {
namespace {

Error CorruptRecord(const char* what) {
  return {ErrorCode::kCorruptRecord,
          std::string("the batch is damaged: ") + what + "; send it again"};
}

/// A varint that Kafka's format gives 32 bits. Out of range fails the caller's check: no length is
/// so large.
int32_t Varint32(ByteReader& in) {
  const int64_t value = in.Varint();
  if (value < std::numeric_limits<int32_t>::min() || value > std::numeric_limits<int32_t>::max()) {
    return std::numeric_limits<int32_t>::min();
  }
  return static_cast<int32_t>(value);
}

/// A nullable field: length -1 is null. False if its bytes are not there.
bool TakeNullable(ByteReader& in, std::optional<std::string_view>* field) {
  const int32_t length = Varint32(in);
  if (!in.ok() || length < -1) return false;
  if (length == -1) {
    field->reset();
    return true;
  }
  *field = in.Take(static_cast<size_t>(length));
  return in.ok();
}

bool SkipHeaders(ByteReader& in, int32_t count) {
  if (count < 0 || static_cast<size_t>(count) > in.remaining() / kSmallestHeader) return false;
  std::optional<std::string_view> field;
  for (int32_t i = 0; i < count; ++i) {
    if (!TakeNullable(in, &field) || !field.has_value())
      return false;  // a header's key is never null
    if (!TakeNullable(in, &field)) return false;
  }
  return true;
}

}  // namespace

RecordWalker::RecordWalker(std::string_view records, const BatchHeader& header)
    : in_(records),
      left_(header.record_count),
      last_delta_(header.last_offset_delta),
      believable_(left_ > 0 && static_cast<size_t>(left_) <= records.size() / kSmallestRecord) {}

Result<const RecordView*> RecordWalker::Next() {
  if (!believable_) return CorruptRecord("it declares more records than its bytes can hold");
  if (left_ == 0) {
    if (!in_.AtEnd()) return CorruptRecord("bytes are left after its last record");
    return nullptr;
  }
  const int32_t length = Varint32(in_);
  if (!in_.ok() || length < 0) return CorruptRecord("a record's length is not valid");
  const std::string_view body = in_.Take(static_cast<size_t>(length));
  if (!in_.ok()) return CorruptRecord("a record is longer than the batch");

  ByteReader record(body);
  (void)record.Big<int8_t>();  // attributes: none are defined
  view_.timestamp_delta_ms = record.Varint();
  view_.offset_delta = Varint32(record);
  if (!record.ok() || view_.offset_delta < next_delta_ ||
      int64_t{view_.offset_delta} + left_ - 1 > last_delta_) {
    return CorruptRecord("a record's offset delta is not the next one");
  }
  if (!TakeNullable(record, &view_.key))
    return CorruptRecord("a record's key is longer than the record");
  if (!TakeNullable(record, &view_.value)) {
    return CorruptRecord("a record's value is longer than the record");
  }
  view_.header_count = Varint32(record);
  view_.headers = body.substr(body.size() - record.remaining());
  if (!record.ok() || !SkipHeaders(record, view_.header_count) || !record.AtEnd()) {
    return CorruptRecord("a record's headers do not end where the record does");
  }
  --left_;
  next_delta_ = int64_t{view_.offset_delta} + 1;
  return &view_;
}

Result<std::string_view> UnpackStored(std::string_view batch, const BatchHeader& header,
                                      std::string* buffer) {
  constexpr size_t kMaxUnpackedBytes = size_t{1} << 30;
  const std::string_view packed = batch.substr(kBatchHeaderSize);
  if (header.compression() == Compression::kNone) return packed;
  if (header.compression() > Compression::kZstd) {
    return Error{ErrorCode::kCorruptRecord, "the batch's compression is unknown"};
  }
  TRY_ASSIGN(*buffer, Decompress(header.compression(), packed, kMaxUnpackedBytes));
  return std::string_view(*buffer);
}

HeaderView TakeHeader(ByteReader& in) {
  std::optional<std::string_view> key;
  HeaderView header;
  CHECK(TakeNullable(in, &key) && key.has_value() && TakeNullable(in, &header.value));
  header.key = *key;
  return header;
}

std::vector<Header> DecodeHeaders(const RecordView& view) {
  std::vector<Header> headers;
  headers.reserve(static_cast<size_t>(view.header_count));
  ByteReader in(view.headers);
  for (int32_t i = 0; i < view.header_count; ++i) {
    const HeaderView header = TakeHeader(in);
    headers.push_back({std::string(header.key), std::optional<std::string>(header.value)});
  }
  return headers;
}

}  // namespace jangada::storage
