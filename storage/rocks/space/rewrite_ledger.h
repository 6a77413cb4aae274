// RewriteLedger: where the writer tells the reclaimers what rewrites have made garbage. It only
// says where to look, and a restart forgets it. Any thread; the mutex is held for one entry.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <utility>

#include "base/ids.h"
#include "storage/rocks/entries/index_ranges.h"

namespace jangada::storage {

/// Rows of one group that were deleted or overwritten, and wait for a compaction.
struct DeadRows {
  raft::IndexRange indices = {};
  int64_t entries = 0;
  int64_t bytes = 0;  // of those, without payloads in segments
  int64_t stretches = 0;

  void Add(const DeadRows& more) {
    indices = Hull(indices, more.indices);
    entries += more.entries;
    bytes += more.bytes;
    stretches += more.stretches;
  }
};

/// What one write of replacements leaves behind.
struct RewriteGarbage {
  DeadRows dead;
  std::set<uint64_t> segments;        // that hold former payloads
  bool has_unknown_segments = false;  // a former row was damaged
};

class RewriteLedger {
 public:
  struct Segments {
    std::set<uint64_t> numbers;
    bool all = false;
  };

  /// REQUIRES: the views show the write.
  void Note(GroupId group, const RewriteGarbage& garbage) {
    const std::lock_guard lock(mutex_);
    rows_[group].Add(garbage.dead);
    segments_.numbers.insert(garbage.segments.begin(), garbage.segments.end());
    segments_.all |= garbage.has_unknown_segments;
  }

  /// Those in which payloads have died since the last call.
  Segments TakeSegments() {
    const std::lock_guard lock(mutex_);
    return std::exchange(segments_, {});
  }
  std::map<GroupId, DeadRows> TakeRows() {
    const std::lock_guard lock(mutex_);
    return std::exchange(rows_, {});
  }

 private:
  std::mutex mutex_;
  Segments segments_;
  std::map<GroupId, DeadRows> rows_;
};

}  // namespace jangada::storage
