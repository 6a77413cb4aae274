#include "storage/record_batch/record_batch.h"

#include <algorithm>
#include <limits>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/record_batch/codec.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"

namespace jangada::storage {
namespace {

/// How much more than a batch's bytes its records may become: what an honest codec reaches on text.
constexpr size_t kMaxCompressionRatio = 16;

Error Corrupt(const std::string& what) {
  return {ErrorCode::kCorruptRecord, "the batch is damaged: " + what + "; send it again"};
}

/// What a client may not say about its own batch.
Status CheckAttributes(const BatchHeader& header) {
  const auto refuse = [](const char* why) { return Error{ErrorCode::kInvalidArgument, why}; };
  if (header.compression() > Compression::kZstd) {
    return refuse("the batch's compression is unknown; use none, gzip, snappy, lz4 or zstd");
  }
  if (header.control()) return refuse("clients may not write control batches");
  if (header.transactional() && header.producer_id == kNoProducerId) {
    return refuse("a batch of a transaction needs a producer id");
  }
  if (header.log_append_time()) {
    return refuse("producers may not set log-append time; the topic's configuration does");
  }
  if (header.producer_id >= 0 && (header.producer_epoch < 0 || header.base_sequence < 0)) {
    return refuse("a batch with a producer id needs an epoch and a sequence of 0 or more");
  }
  if (header.producer_id < kNoProducerId) {
    return refuse("a producer id is 0 or more, or -1 for none");
  }
  return {};
}

/// A template, so that a visitor that does nothing costs nothing.
template <class Visit>
Status CheckRecords(std::string_view records, const BatchHeader& header, StampCheck* stamps,
                    Visit visit) {
  constexpr int64_t kNoTimestamp = -1;
  RecordWalker walker(records, header);
  for (;;) {
    TRY_ASSIGN(const RecordView* record, walker.Next());
    if (record == nullptr) return {};
    visit(header, *record);
    if (stamps == nullptr) continue;
    const bool is_keyless = stamps->needs_keys && !record->key;
    if (is_keyless && stamps->keyless.size() < StampCheck::kMostFound) {
      stamps->keyless.push_back(record->offset_delta);
    }
    const int64_t stamp = StampOf(header, *record);
    stamps->greatest_ms = std::max(stamps->greatest_ms, stamp);
    const bool is_mistimed =
        stamp != kNoTimestamp && (stamp < stamps->earliest_ms || stamp > stamps->latest_ms);
    if (is_keyless || is_mistimed) ++stamps->refused;
    if (!is_mistimed || stamps->found.size() >= StampCheck::kMostFound) continue;
    stamps->found.push_back({record->offset_delta, stamp});
  }
}

template <class Visit>
Result<BatchHeader> Validate(std::string_view batch, const BatchLimits& limits, bool decompress,
                             StampCheck* stamps, Visit visit) {
  if (batch.size() > limits.max_batch_bytes) {
    return Error{ErrorCode::kRecordTooLarge, "the batch has " + std::to_string(batch.size()) +
                                                 " bytes, more than the limit of " +
                                                 std::to_string(limits.max_batch_bytes) +
                                                 "; send smaller batches, or raise the topic's "
                                                 "max.message.bytes"};
  }
  TRY_ASSIGN(const BatchHeader header, CheckFrame(batch));
  TRY(CheckAttributes(header));
  if (header.record_count <= 0 || header.last_offset_delta != header.record_count - 1) {
    return Corrupt("it declares " + std::to_string(header.record_count) +
                   " records and a last offset delta of " +
                   std::to_string(header.last_offset_delta));
  }
  const std::string_view records = batch.substr(kBatchHeaderSize);
  const size_t max_decompressed =
      std::max(limits.max_expanded_bytes, limits.max_batch_bytes * kMaxCompressionRatio);
  if (header.compression() == Compression::kNone) {
    TRY(CheckRecords(records, header, stamps, visit));
  } else if (decompress) {
    TRY_ASSIGN(const std::string plain,
               Decompress(header.compression(), records, max_decompressed));
    TRY(CheckRecords(plain, header, stamps, visit));
  } else if (static_cast<size_t>(header.record_count) > max_decompressed / kSmallestRecord) {
    return Corrupt("it declares more records than its bytes can hold");
  }
  return header;
}

/// Writes the CRC of what the batch now holds.
void Seal(std::string* batch) {
  StoreBig(batch->data() + kCrcAt, Crc32c(std::string_view(*batch).substr(kCrcCoversFrom)));
}

}  // namespace

Result<BatchHeader> ReadBatchHeader(std::string_view batch) {
  if (batch.size() < kBatchHeaderSize) {
    return Corrupt("it has " + std::to_string(batch.size()) + " bytes, less than its header");
  }
  ByteReader in(batch);
  BatchHeader header;
  header.base_offset = in.Big<int64_t>();
  header.batch_length = in.Big<int32_t>();
  header.leader_epoch = in.Big<int32_t>();
  header.magic = in.Big<int8_t>();
  header.crc = in.Big<uint32_t>();
  header.attributes = in.Big<int16_t>();
  header.last_offset_delta = in.Big<int32_t>();
  header.base_timestamp_ms = in.Big<int64_t>();
  header.max_timestamp_ms = in.Big<int64_t>();
  header.producer_id = in.Big<int64_t>();
  header.producer_epoch = in.Big<int16_t>();
  header.base_sequence = in.Big<int32_t>();
  header.record_count = in.Big<int32_t>();
  return header;
}

Result<BatchHeader> CheckFrame(std::string_view batch) {
  TRY_ASSIGN(BatchHeader header, ReadBatchHeader(batch));
  if (header.magic != kMagicV2) {
    return Error{ErrorCode::kUnsupportedVersion, "record batches must have magic 2, not " +
                                                     std::to_string(header.magic) +
                                                     "; use a newer client"};
  }
  if (header.batch_length < 0 || header.size() > batch.size()) {
    return Corrupt("its length field says " + std::to_string(header.batch_length) + " but " +
                   std::to_string(batch.size()) + " bytes came");
  }
  if (header.size() < batch.size()) {
    return Error{ErrorCode::kInvalidArgument,
                 "exactly one record batch is taken at a time; send the "
                 "others in requests of their own"};
  }
  if (Crc32c(batch.substr(kCrcCoversFrom)) != header.crc)
    return Corrupt("its CRC32C does not match");
  return header;
}

Result<BatchHeader> ValidateBatch(std::string_view batch, const BatchLimits& limits,
                                  bool decompress, StampCheck* stamps) {
  return Validate(batch, limits, decompress, stamps, [](const BatchHeader&, const RecordView&) {});
}

Result<BatchHeader> ValidateAndVisitHeaders(std::string_view batch, const BatchLimits& limits,
                                            StampCheck* stamps, const HeaderVisitor& visit) {
  return Validate(batch, limits, /*decompress=*/true, stamps,
                  [&visit](const BatchHeader& header, const RecordView& record) {
                    if (record.header_count > 0) visit(record, StampOf(header, record));
                  });
}

Result<std::vector<Bytes>> SplitBatches(const Bytes& batches) {
  std::vector<Bytes> split;
  size_t at = 0;
  while (at < batches.size()) {
    TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(batches.view().substr(at)));
    if (header.batch_length < 0 || header.size() < kBatchHeaderSize ||
        header.size() > batches.size() - at) {
      return Corrupt("its length field does not fit the bytes that came");
    }
    split.push_back(batches.Slice(at, header.size()));
    at += header.size();
  }
  return split;
}

std::string WithBatchOffset(std::string_view batch, int64_t base_offset, int32_t leader_epoch) {
  return ServedHead(batch, base_offset, leader_epoch).append(batch.substr(kServedHeadSize));
}

std::string ServedHead(std::string_view batch, int64_t base_offset, int32_t leader_epoch) {
  static_assert(kServedHeadSize == kLeaderEpochAt + sizeof leader_epoch);
  CHECK_GE(batch.size(), kBatchHeaderSize);
  std::string head(batch.substr(0, kServedHeadSize));
  StoreBig(head.data() + kBaseOffsetAt, base_offset);
  StoreBig(head.data() + kLeaderEpochAt, leader_epoch);
  return head;
}

uint32_t CrcOfValidBatch(std::string_view batch) {
  return CombineCrc32c(Crc32c(batch.substr(0, kCrcCoversFrom)),
                       LoadBig<uint32_t>(batch.data() + kCrcAt), batch.size() - kCrcCoversFrom);
}

Result<std::string> WithAppendTime(std::string_view batch, int64_t now_ms) {
  TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(batch));
  std::string copy(batch);
  StoreBig(copy.data() + kAttributesAt,
           static_cast<int16_t>(header.attributes | kLogAppendTimeBit));
  StoreBig(copy.data() + kMaxTimestampAt, now_ms);
  Seal(&copy);
  return copy;
}

std::string WithMaxTimestamp(std::string batch, int64_t max_timestamp_ms) {
  CHECK_GE(batch.size(), kBatchHeaderSize);
  StoreBig(batch.data() + kMaxTimestampAt, max_timestamp_ms);
  Seal(&batch);
  return batch;
}

std::string WithProducer(std::string batch, int64_t producer_id, int16_t epoch,
                         int32_t base_sequence) {
  CHECK_GE(batch.size(), kBatchHeaderSize);
  StoreBig(batch.data() + kProducerIdAt, producer_id);
  StoreBig(batch.data() + kProducerEpochAt, epoch);
  StoreBig(batch.data() + kBaseSequenceAt, base_sequence);
  Seal(&batch);
  return batch;
}

Result<std::vector<Record>> DecodeRecords(std::string_view batch, int64_t base_offset,
                                          size_t max_decompressed) {
  TRY_ASSIGN(const BatchHeader header, CheckFrame(batch));
  if (header.compression() > Compression::kZstd) return Corrupt("its compression is unknown");
  // Of the caller, who may have it from outside: the CRC does not cover it.
  const int64_t count = int64_t{std::max(header.last_offset_delta, 0)} + 1;
  if (base_offset < 0 || base_offset > std::numeric_limits<int64_t>::max() - count) {
    return Corrupt("its records cannot begin at offset " + std::to_string(base_offset));
  }
  std::string_view bytes = batch.substr(kBatchHeaderSize);
  if (header.record_count == 0 && bytes.empty()) return std::vector<Record>();  // see EmptyBatch
  std::string plain;
  if (header.compression() != Compression::kNone) {
    TRY_ASSIGN(plain, Decompress(header.compression(), bytes, max_decompressed));
    bytes = plain;
  }
  std::vector<Record> records;  // grows as records come: the declared count is only a claim
  RecordWalker walker(bytes, header);
  for (;;) {
    TRY_ASSIGN(const RecordView* view, walker.Next());
    if (view == nullptr) return records;
    Record record;
    record.offset = base_offset + view->offset_delta;
    record.timestamp_ms =
        header.log_append_time() ? header.max_timestamp_ms : StampOf(header, *view);
    if (view->key.has_value()) record.key = std::string(*view->key);
    if (view->value.has_value()) record.value = std::string(*view->value);
    record.headers = DecodeHeaders(*view);
    records.push_back(std::move(record));
  }
}

}  // namespace jangada::storage
