// Markers: the control batches that end a transaction in a partition. They are Kafka's, and take
// one offset. What only our replicas need stands in a header of their record, which clients skip.
// Never changes silently: docs/internals/storage-format.md. Plain functions; any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace jangada::storage {

/// Names a commit in all logs of a cluster: the Raft group of its coordinator, and the place of the
/// decision in that group's log. Only clusters with a bucket stamp their commits.
struct CommitStamp {
  uint64_t coordinator = 0;  // 0: the commit has no stamp
  uint64_t term = 0;
  uint64_t index = 0;

  bool is_set() const { return coordinator != 0; }
  static void Fields(auto& m, auto& v) { v(m.coordinator), v(m.term), v(m.index); }
  friend auto operator<=>(const CommitStamp&, const CommitStamp&) = default;
};

struct Marker {
  int64_t producer_id = 0;
  int16_t epoch = 0;
  bool commit = false;
  int32_t coordinator_epoch = 0;
  int64_t timestamp_ms = 0;
  int64_t first_offset = -1;  // of the transaction's records in this log; -1: it has none
  int64_t stable_offset = 0;  // every transaction that begins below it has ended with this marker
  CommitStamp stamp = {};
  friend bool operator==(const Marker&, const Marker&) = default;
};

Bytes EncodeMarker(const Marker& marker);
/// Looks at one bit only.
bool IsMarker(std::string_view batch);
/// nullopt for bytes that EncodeMarker did not make.
std::optional<Marker> DecodeMarker(std::string_view batch);

}  // namespace jangada::storage
