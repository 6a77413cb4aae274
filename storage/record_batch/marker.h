// Markers: the control batches that end a transaction in a partition. They are Kafka's, and take
// one offset. What only our replicas need stands in a header of their record, which clients skip.
// Never changes silently: docs/storage-format.md. Plain functions; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace jangada::storage {

struct Marker {
  int64_t producer_id = 0;
  int16_t epoch = 0;
  bool commit = false;
  int32_t coordinator_epoch = 0;
  int64_t timestamp_ms = 0;
  int64_t first_offset = -1;  // of the transaction's records in this log; -1: it has none
  int64_t stable_offset = 0;  // every transaction that begins below it has ended with this marker
  friend bool operator==(const Marker&, const Marker&) = default;
};

Bytes EncodeMarker(const Marker& marker);
/// Looks at one bit only.
bool IsMarker(std::string_view batch);
/// nullopt for bytes that EncodeMarker did not make.
std::optional<Marker> DecodeMarker(std::string_view batch);

}  // namespace jangada::storage
