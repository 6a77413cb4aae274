// UnpackedBatch: where the records of one stored batch lie, when they are due, and their keys. A
// queue unpacks a batch once, however many workers share it. Plain values; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/result.h"
#include "server/partition/queues/key_lines.h"
#include "server/partition/queues/requests.h"

namespace jangada::server::queues {

class UnpackedBatch {
 public:
  struct Delayed {
    int64_t offset = 0;
    int64_t due_ms = 0;
  };

  /// The cost grows with the uncompressed size of the batch.
  static Result<UnpackedBatch> Of(const FetchedBatch& batch, bool hashes_keys = false);

  /// The first offsets of `range` that all have a record; empty if the first has none.
  OffsetRange Filled(OffsetRange range) const;
  /// The first offsets of `range` that have none.
  OffsetRange Hole(OffsetRange range) const;
  /// The first record in `range` that is due after the date.
  std::optional<Delayed> FirstDelayed(OffsetRange range, int64_t date_ms) const;
  /// nullopt: the record stands outside the order, since it has no key or has a due date.
  /// REQUIRES: the offset has a record, and the keys were hashed.
  std::optional<KeyHash> OrderKey(int64_t offset, bool heeds_due_dates) const;

  /// The size of the records in `range`; nullopt: the batch expands too far to be kept unpacked.
  std::optional<size_t> BytesOf(OffsetRange range) const;
  /// An uncompressed batch of only these records. REQUIRES: the ranges ascend, are filled, and have
  /// a BytesOf.
  Bytes Slice(const FetchedBatch& batch, std::span<const OffsetRange> ranges) const;
  /// The memory that it takes in addition to the stored batch.
  size_t memory_bytes() const;

 private:
  struct Place {
    int32_t delta = 0;
    uint32_t end = 0;  // in `records_`
  };
  using Places = std::vector<Place>;

  Places::const_iterator From(int64_t offset) const;
  std::string_view RecordsOf(OffsetRange range) const;

  int64_t base_offset_ = 0;
  Bytes records_;
  bool was_compressed_ = false;
  Places places_;
  std::vector<Delayed> delayed_;
  std::vector<std::optional<KeyHash>> keys_;  // one for each place, or none
};

}  // namespace jangada::server::queues
