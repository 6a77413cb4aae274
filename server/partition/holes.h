// Holes: offsets without a record in a log whose offsets were decided elsewhere, as in a restore or
// a mirror. Pure; any thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <limits>

#include "raft/types.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {

/// How many of a hole's `offsets` one entry takes.
inline int32_t OffsetsOfHoleEntry(int64_t offsets) {
  return static_cast<int32_t>(std::min<int64_t>(offsets, std::numeric_limits<int32_t>::max()));
}

/// Kafka's clients cannot get past a last batch that has no record: some deliver the records before
/// it again and again. So the last offset of a hole that ends a log holds this marker of no
/// transaction.
inline raft::Entry EndOfHole(int64_t timestamp_ms) {
  const storage::Marker end{
      .producer_id = storage::kNoProducerId, .epoch = -1, .timestamp_ms = timestamp_ms};
  return {.record_count = 1, .payload = storage::EncodeMarker(end)};
}

}  // namespace jangada::server
