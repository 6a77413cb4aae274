// SegmentEraser: removes every byte of deleted records from the segments, which the reclaimer does
// not: it frees whole blocks, and only where that pays. Such bytes lie in dead payloads, in the
// rows of frames, and in what a recycled file held before. On the reclaimer's executor.
//
// A pass seals the newest segment, then zeroes all but the live payloads of each segment that was
// never erased or has lost entries since. It keeps the reclaimer's rule: the database is flushed
// between mark and sweep.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <vector>

#include "base/callback.h"
#include "storage/rocks/space/segment_census.h"

namespace jangada::storage {

class SegmentEraser {
 public:
  /// `census` outlives the eraser.
  SegmentEraser(const SpaceContext& context, SegmentCensus& census)
      : context_(context), census_(census), files_(*context.db.segments) {}

  /// Erases what was deleted before the call. `replaced`: segments that hold former payloads of
  /// entries. After an error it has erased what it could. REQUIRES: !busy().
  void Erase(std::set<uint64_t> replaced, Callback<Status> done);
  /// While it is, no segment may become a spare file.
  bool busy() const { return static_cast<bool>(done_); }

 private:
  struct Due {
    uint64_t segment = 0;
    int tries = 0;
  };
  struct Marked {
    uint64_t segment = 0;
    uint64_t contents = 0;
    std::vector<Extent> live;
  };

  void OnSealed(const Result<uint64_t>& sealed_below);
  void Round();
  std::optional<Marked> Mark(Due due);
  Status Sweep(const std::vector<Marked>& marked);
  Status Zero(const Marked& marked);
  void Note(const Status& status);

  const SpaceContext context_;
  SegmentCensus& census_;
  SegmentFiles& files_;

  // Of the pass that runs.
  Callback<Status> done_;
  std::set<uint64_t> replaced_;
  std::deque<Due> due_;
  Status outcome_;  // the first error
};

}  // namespace jangada::storage
