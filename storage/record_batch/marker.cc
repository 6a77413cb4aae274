#include "storage/record_batch/marker.h"

#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {
namespace {

// Of the key and the value of a control record, in Kafka's protocol.
constexpr int16_t kControlVersion = 0;
constexpr int16_t kAbort = 0;
constexpr int16_t kCommit = 1;

constexpr const char* kOffsetsHeader = "offsets";

}  // namespace

Bytes EncodeMarker(const Marker& marker) {
  std::string key;
  AppendBig(&key, kControlVersion);
  AppendBig(&key, marker.commit ? kCommit : kAbort);
  std::string value;
  AppendBig(&value, kControlVersion);
  AppendBig(&value, marker.coordinator_epoch);
  std::string offsets;
  AppendVarint(&offsets, marker.first_offset);
  AppendVarint(&offsets, marker.stable_offset);
  if (marker.stamp.is_set()) {
    AppendUnsignedVarint(&offsets, marker.stamp.coordinator);
    AppendUnsignedVarint(&offsets, marker.stamp.term);
    AppendUnsignedVarint(&offsets, marker.stamp.index);
  }

  Record record;
  record.timestamp_ms = marker.timestamp_ms;
  record.key = std::move(key);
  record.value = std::move(value);
  record.headers.push_back({kOffsetsHeader, std::move(offsets)});
  BatchBuilder builder;
  builder.SetProducer(marker.producer_id, marker.epoch, /*base_sequence=*/-1);
  builder.Add(record);
  std::string batch(builder.Build().value().view());
  StoreBig(batch.data() + kAttributesAt, static_cast<int16_t>(kTransactionalBit | kControlBit));
  StoreBig(batch.data() + kCrcAt, Crc32c(std::string_view(batch).substr(kCrcCoversFrom)));
  return Bytes(std::move(batch));
}

bool IsMarker(std::string_view batch) {
  return batch.size() >= kBatchHeaderSize &&
         (LoadBig<int16_t>(batch.data() + kAttributesAt) & kControlBit) != 0;
}

std::optional<Marker> DecodeMarker(std::string_view batch) {
  if (!IsMarker(batch)) return std::nullopt;
  const BatchHeader header = ReadBatchHeader(batch).value();
  const Result<std::vector<Record>> records = DecodeRecords(batch, 0);
  if (!records.ok() || records->size() != 1) return std::nullopt;
  const Record& record = records->front();
  if (!record.key || !record.value || record.headers.size() != 1) return std::nullopt;
  const Header& ours = record.headers.front();
  if (ours.key != kOffsetsHeader || !ours.value) return std::nullopt;

  ByteReader key(*record.key);
  ByteReader value(*record.value);
  ByteReader offsets(*ours.value);
  if (key.Big<int16_t>() != kControlVersion || value.Big<int16_t>() != kControlVersion) {
    return std::nullopt;
  }
  Marker marker{.producer_id = header.producer_id,
                .epoch = header.producer_epoch,
                .commit = key.Big<int16_t>() == kCommit,
                .coordinator_epoch = value.Big<int32_t>(),
                .timestamp_ms = header.max_timestamp_ms,
                .first_offset = offsets.Varint(),
                .stable_offset = offsets.Varint()};
  if (offsets.remaining() > 0) {
    marker.stamp = {offsets.UnsignedVarint(), offsets.UnsignedVarint(), offsets.UnsignedVarint()};
    if (!marker.stamp.is_set()) return std::nullopt;
  }
  if (!key.AtEnd() || !value.AtEnd() || !offsets.AtEnd()) return std::nullopt;
  return marker;
}

}  // namespace jangada::storage
