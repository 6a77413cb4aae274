// BatchBuilder: records are encoded as they are added; the header, the compression and the CRC come
// at Build or Finish.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/record_batch/codec.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {
namespace {

size_t NullableSize(const std::optional<std::string>& field) {
  if (!field.has_value()) return VarintSize(-1);
  return VarintSize(static_cast<int64_t>(field->size())) + field->size();
}

void AppendField(std::string* out, std::string_view field) {
  AppendVarint(out, static_cast<int64_t>(field.size()));
  out->append(field);
}

void AppendNullable(std::string* out, const std::optional<std::string>& field) {
  if (field.has_value()) {
    AppendField(out, *field);
  } else {
    AppendVarint(out, -1);
  }
}

size_t BodySize(const Record& record, int64_t timestamp_delta, int32_t offset_delta) {
  size_t size = 1 + VarintSize(timestamp_delta) + VarintSize(offset_delta) +
                NullableSize(record.key) + NullableSize(record.value) +
                VarintSize(static_cast<int64_t>(record.headers.size()));
  for (const Header& header : record.headers) {
    size += VarintSize(static_cast<int64_t>(header.key.size())) + header.key.size() +
            NullableSize(header.value);
  }
  return size;
}

}  // namespace

BatchBuilder::BatchBuilder(Compression compression) : compression_(compression) {}

void BatchBuilder::SetProducer(int64_t producer_id, int16_t epoch, int32_t base_sequence) {
  producer_id_ = producer_id;
  producer_epoch_ = epoch;
  base_sequence_ = base_sequence;
}

void BatchBuilder::Add(const Record& record) {
  if (count_ == 0) base_timestamp_ms_ = record.timestamp_ms;
  max_timestamp_ms_ =
      count_ == 0 ? record.timestamp_ms : std::max(max_timestamp_ms_, record.timestamp_ms);
  // Unsigned: times that lie more than 2^63 ms apart wrap, and DecodeRecords wraps them back.
  const auto timestamp_delta = static_cast<int64_t>(static_cast<uint64_t>(record.timestamp_ms) -
                                                    static_cast<uint64_t>(base_timestamp_ms_));
  AppendVarint(&batch_, static_cast<int64_t>(BodySize(record, timestamp_delta, count_)));
  batch_.push_back(0);  // attributes: none are defined
  AppendVarint(&batch_, timestamp_delta);
  AppendVarint(&batch_, count_);
  AppendNullable(&batch_, record.key);
  AppendNullable(&batch_, record.value);
  AppendVarint(&batch_, static_cast<int64_t>(record.headers.size()));
  for (const Header& header : record.headers) {
    AppendField(&batch_, header.key);
    AppendNullable(&batch_, header.value);
  }
  ++count_;
}

Result<Bytes> BatchBuilder::Build() {
  TRY_ASSIGN(std::string batch, CopyOrCompress());
  WriteHeader(&batch);
  return Bytes(std::move(batch));
}

Result<std::string> BatchBuilder::Finish() && {
  // Budgets count a batch by its size.
  const bool fits = batch_.capacity() <= batch_.size() + batch_.size() / 4;
  if (compression_ != Compression::kNone || !fits) {
    TRY_ASSIGN(std::string batch, CopyOrCompress());
    batch_.swap(batch);
  }
  WriteHeader(&batch_);
  return std::move(batch_);
}

Result<std::string> BatchBuilder::CopyOrCompress() const {
  if (compression_ == Compression::kNone) return batch_;
  TRY_ASSIGN(const std::string packed,
             Compress(compression_, std::string_view(batch_).substr(kBatchHeaderSize)));
  std::string batch;
  batch.reserve(kBatchHeaderSize + packed.size());
  batch.append(kBatchHeaderSize, 0).append(packed);
  return batch;
}

void BatchBuilder::WriteHeader(std::string* batch) const {
  CHECK_GT(count_, 0);
  char* at = batch->data();
  const auto put = [&at](auto value) {
    StoreBig(at, value);
    at += sizeof value;
  };
  put(int64_t{0});
  put(static_cast<int32_t>(batch->size() - kLengthCountsFrom));
  put(int32_t{-1});  // leader epoch: the log fills it in
  put(int8_t{kMagicV2});
  put(uint32_t{0});  // CRC, below
  put(static_cast<int16_t>(static_cast<int16_t>(compression_) |
                           (transactional_ ? kTransactionalBit : 0)));
  put(int32_t{count_ - 1});
  put(base_timestamp_ms_);
  put(max_timestamp_ms_);
  put(producer_id_);
  put(producer_epoch_);
  put(base_sequence_);
  put(count_);
  StoreBig(batch->data() + kCrcAt, Crc32c(std::string_view(*batch).substr(kCrcCoversFrom)));
}

}  // namespace jangada::storage
