// Survivors: finds the last record of each key, in bounded memory whatever the number of keys. A
// table maps each key's hash to its newest record. A full table becomes a sorted run in a scratch
// file; the runs are merged, and what is left is sorted by offset in the same way.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "base/cancellation_token.h"
#include "base/result.h"
#include "storage/cleaner/key_hasher.h"
#include "storage/cleaner/scratch.h"
#include "storage/cleaner/sorted_runs.h"

namespace jangada::storage {

struct Survivor {
  int64_t offset = 0;
  bool is_tombstone = false;
  friend bool operator==(const Survivor&, const Survivor&) = default;
};

class Survivors {
 public:
  /// Memory for each slot of the table: 24 bytes of its own, 6 for offsets and 6 for merging.
  static constexpr size_t kBytesPerSlot = 36;
  static constexpr size_t kMinSlots = 16;
  static constexpr size_t kMaxSlots = UINT32_MAX;

  /// `scratch` and `cancelled` outlive the object.
  Survivors(size_t slots, Scratch& scratch, const CancellationToken& cancelled);

  /// REQUIRES: offsets ascend over all calls of both.
  Status Add(const KeyHash& key, const Survivor& record);
  /// Nothing supersedes a record without a key.
  Status AddKeyless(int64_t offset);

  /// Ends the adding. Blocks for as long as the merges take.
  Status Finish();
  /// In the order of their offsets; nullopt: there is no more. REQUIRES: Finish has succeeded.
  Result<std::optional<Survivor>> Next();

 private:
  /// A Survivor in one number that sorts by offset.
  using Packed = uint64_t;
  static constexpr Packed kFree = ~Packed{0};
  struct Slot {
    KeyHash key = {};
    Packed record = kFree;
    friend auto operator<=>(const Slot&, const Slot&) = default;
  };

  size_t HomeOf(const KeyHash& key) const;
  Status Insert(const Slot& slot);
  /// Moves the slots in use to the front of the table, which is none from then on.
  std::span<Slot> Gather();
  Status SpillTable();
  Status MergeKeys();
  Status Keep(Packed record);
  Status SpillKept();

  /// The newest records wait here while their part of the table comes into the processor's cache.
  std::array<Slot, 8> arriving_{};
  size_t added_ = 0;

  std::vector<Slot> table_;
  size_t used_ = 0;
  SortedRuns<Slot> key_runs_;

  const size_t max_kept_;
  std::vector<Packed> kept_;
  size_t next_kept_ = 0;
  SortedRuns<Packed> kept_runs_;
};

}  // namespace jangada::storage
