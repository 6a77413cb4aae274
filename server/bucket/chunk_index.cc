#include "server/bucket/chunk_index.h"

#include <algorithm>
#include <utility>

namespace jangada::server::bucket {

std::optional<Page> ChunkIndex::PageEndingWith(const Extent& chunk, size_t page_extents) const {
  // As a carry in a sum: a full run of one level is one more extent of the next.
  size_t first = extents.size();
  int32_t level = 0;
  for (;; ++level) {
    size_t run = first;
    while (run > 0 && extents[run - 1].level == level) --run;
    if (first - run + 1 < page_extents) break;
    first = run;
  }
  if (level == 0) return std::nullopt;
  Page page{.extent = chunk,
            .children = {extents.begin() + static_cast<std::ptrdiff_t>(first), extents.end()}};
  page.extent.level = level;
  page.extent.base_offset = page.children.front().base_offset;
  for (const Extent& child : page.children) {
    page.extent.bytes += child.bytes;
    page.extent.max_timestamp_ms = std::max(page.extent.max_timestamp_ms, child.max_timestamp_ms);
    page.extent.newest_ms = std::max(page.extent.newest_ms, child.newest_ms);
  }
  page.children.push_back(chunk);
  return page;
}

void ChunkIndex::Add(const Extent& chunk, const std::optional<Extent>& page) {
  if (extents.empty()) first_held = chunk.base_offset;
  // A trim may have dropped the page's first children since it was written.
  while (page && !extents.empty() && extents.back().level != Extent::kReplacement &&
         extents.back().end_offset > page->base_offset) {
    extents.pop_back();
  }
  extents.push_back(page.value_or(chunk));
  end_offset = chunk.end_offset;
  bytes_to_end = chunk.bytes_to_end;
}

void ChunkIndex::ReplaceFront(Extent chunk) {
  std::erase_if(extents, [&](const Extent& one) { return one.end_offset <= chunk.end_offset; });
  chunk.level = Extent::kReplacement;
  first_held = chunk.base_offset;
  extents.insert(extents.begin(), chunk);
}

void ChunkIndex::Trim(int64_t log_start_offset) {
  std::erase_if(extents, [=](const Extent& one) { return one.end_offset <= log_start_offset; });
  end_offset = std::max(end_offset, log_start_offset);
  first_held =
      extents.empty() ? log_start_offset : std::max(first_held, extents.front().base_offset);
}

void ChunkIndex::Truncate(std::vector<Extent> kept, const Extent& cut, int64_t log_start_offset) {
  extents = std::move(kept);
  end_offset = extents.empty() ? log_start_offset : extents.back().end_offset;
  bytes_to_end = extents.empty() ? cut.bytes_to_end - cut.bytes : extents.back().bytes_to_end;
  Trim(log_start_offset);
}

int64_t ChunkIndex::Bytes(int64_t log_start_offset) const {
  if (extents.empty()) return 0;
  const Extent& first = extents.front();
  const auto left = static_cast<double>(first.end_offset - log_start_offset);
  const auto all = static_cast<double>(first.end_offset - first.base_offset);
  const double share = first.is_page() ? std::min(left / all, 1.0) : 1.0;
  return bytes_to_end - first.bytes_to_end +
         static_cast<int64_t>(share * static_cast<double>(first.bytes));
}

}  // namespace jangada::server::bucket
