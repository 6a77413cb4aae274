// PartitionModel: what a reader of committed records may see of one log, folded from its batches
// and markers in the plainest way. It forgets nothing, whatever retention deletes. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "tests/history/history.h"

namespace jangada::history {

/// An aborted transaction as a fetch names it: by any offset from its first record to its marker.
struct Abort {
  int64_t producer_id = -1;
  Offset first_offset = 0;
  friend auto operator<=>(const Abort&, const Abort&) = default;
};

class PartitionModel {
 public:
  enum class Kind : uint8_t { kVisible, kOpen, kAborted, kMarker };
  struct Slot {
    Kind kind = Kind::kVisible;
    Value value = 0;
  };

  /// `producer_id` is given for a batch of a transaction.
  void AppendBatch(const std::vector<Value>& values, std::optional<int64_t> producer_id);
  /// Returns the values whose transaction the marker ends.
  std::vector<Value> AppendMarker(int64_t producer_id, bool commit);

  Offset end() const { return static_cast<Offset>(slots_.size()); }
  Offset stable_offset() const;
  /// REQUIRES: `offset` is at least 0 and below end().
  const Slot& At(Offset offset) const { return slots_.at(static_cast<size_t>(offset)); }
  /// Where its marker stands; nullopt: there is no such transaction.
  std::optional<Offset> MarkerOf(const Abort& abort) const;

 private:
  std::vector<Slot> slots_;
  std::map<int64_t, std::vector<Offset>> open_;  // by producer id; none is empty
  std::map<Abort, Offset> markers_;
};

}  // namespace jangada::history
