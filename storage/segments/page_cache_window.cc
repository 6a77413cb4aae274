#include "storage/segments/page_cache_window.h"

#include <algorithm>

namespace jangada::storage {

std::vector<SegmentRange> PageCacheWindow::Advance(uint64_t segment, uint64_t end) {
  if (window_bytes_ == 0) return {};
  if (cached_.empty() || cached_.back().segment != segment) cached_.push_back({.segment = segment});
  // A write may end inside the zeros behind the one before it.
  const uint64_t added = end - std::min(end, cached_.back().end);
  cached_.back().end += added;
  cached_bytes_ += added;

  std::vector<SegmentRange> dropped;
  while (cached_bytes_ >= window_bytes_ + kStepBytes) {
    SegmentRange& oldest = cached_.front();
    const uint64_t bytes = std::min(kStepBytes, oldest.end - oldest.offset);
    dropped.push_back({oldest.segment, oldest.offset, oldest.offset + bytes});
    oldest.offset += bytes;
    cached_bytes_ -= bytes;
    if (oldest.offset == oldest.end) cached_.pop_front();
  }
  return dropped;
}

}  // namespace jangada::storage
