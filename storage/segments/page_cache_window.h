// PageCacheWindow: decides which synced bytes of the segment log leave the page cache: all but the
// newest. A log that stays in the cache takes a fresh page for each page that it writes, which is
// a large part of a write's cost, and in a container counts as the node's memory. Owned by the
// thread that writes.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "storage/segments/segment_files.h"

namespace jangada::storage {

class PageCacheWindow {
 public:
  /// Bytes leave in aligned steps of the kernel's largest folio, since it keeps a folio of which
  /// only a part is named.
  static constexpr uint64_t kStepBytes = 2 << 20;

  /// `window_bytes`: 0 keeps everything.
  explicit PageCacheWindow(uint64_t window_bytes) : window_bytes_(window_bytes) {}

  /// Notes that the segment is synced up to `end`, and returns what is to be dropped now.
  /// REQUIRES: segments are written one after the other, each from its beginning.
  std::vector<SegmentRange> Advance(uint64_t segment, uint64_t end);
  /// The segments before this one lie wholly beyond the window; 0: none does.
  uint64_t first_segment() const { return cached_.empty() ? 0 : cached_.front().segment; }

 private:
  const uint64_t window_bytes_;
  std::deque<SegmentRange> cached_;  // one of each segment, the oldest first
  uint64_t cached_bytes_ = 0;
};

}  // namespace jangada::storage
