// ChunkIndex: which chunks in the bucket hold a partition's records. Its size grows with the
// logarithm of their number: a run of extents becomes one page, which the footer of the run's last
// chunk spells out. Plain values; their encoding never changes silently
// (docs/internals/storage-format.md).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <tuple>
#include <vector>

namespace jangada::server::bucket {

/// The version of a partition's index: generation, term and serial number. It never goes back.
using IndexVersion = std::tuple<uint32_t, uint64_t, uint64_t>;

/// Names a chunk within its partition.
struct ChunkId {
  uint32_t generation = 0;  // of the backup
  uint64_t term = 0;        // of the leader that wrote it
  uint64_t serial = 0;      // BucketState::serial() when that leader began it
  int64_t date_ms = 0;

  /// The chunk can join an index only while that has this version.
  IndexVersion index_version() const { return {generation, term, serial}; }
  static void Fields(auto& m, auto& v) { v(m.generation), v(m.term), v(m.serial), v(m.date_ms); }
  friend auto operator<=>(const ChunkId&, const ChunkId&) = default;
};

/// One chunk, or a page of consecutive ones.
struct Extent {
  /// The level of a chunk that replaces the front of an index. It never joins a page.
  static constexpr int32_t kReplacement = -1;

  ChunkId id = {};  // of a page: that of its last chunk, as are the next two
  int64_t footer_at = 0;
  int64_t footer_bytes = 0;
  int32_t level = 0;  // above 0: a page
  int64_t base_offset = 0;
  int64_t end_offset = 0;
  int64_t bytes = 0;
  int64_t bytes_to_end = 0;  // of all chunks up to its end, from an arbitrary origin
  int64_t max_timestamp_ms = -1;
  /// For retention: the greatest timestamp that can be believed, or else the date of the upload.
  int64_t newest_ms = 0;

  bool is_page() const { return level > 0; }
  int64_t object_bytes() const { return footer_at + footer_bytes; }
  static void Fields(auto& m, auto& v) {
    v(m.id), v(m.footer_at), v(m.footer_bytes), v(m.level), v(m.base_offset), v(m.end_offset);
    v(m.bytes), v(m.bytes_to_end), v(m.max_timestamp_ms), v(m.newest_ms);
  }
  friend bool operator==(const Extent&, const Extent&) = default;
};

struct Page {
  Extent extent;
  std::vector<Extent> children;
};

struct ChunkIndex {
  // 1. The ends of the extents ascend, and lie above the log start offset.
  // 2. Together they hold every offset from the log start offset to `end_offset`.
  std::vector<Extent> extents = {};
  int64_t end_offset = 0;
  int64_t bytes_to_end = 0;
  /// No chunk holds a record below it.
  int64_t first_held = 0;
  /// No chunk holds a record that compaction had removed with these two points.
  int64_t clean_point = 0;
  int64_t delete_horizon = 0;
  /// No chunk holds a record that was deleted before this date.
  int64_t erased_ms = 0;

  /// The page that `chunk` completes, if `page_extents` make one.
  std::optional<Page> PageEndingWith(const Extent& chunk, size_t page_extents) const;
  /// REQUIRES: the chunk holds `end_offset`; `page` is from PageEndingWith.
  void Add(const Extent& chunk, const std::optional<Extent>& page);
  /// REQUIRES: the chunk begins at or below the log start offset, and ends where one of the index
  /// does.
  void ReplaceFront(Extent chunk);
  void Trim(int64_t log_start_offset);
  /// Ends the index before `cut`. `kept`: the extents before that one (ChunkReader::FindCut).
  void Truncate(std::vector<Extent> kept, const Extent& cut, int64_t log_start_offset);

  /// About: of the first extent only a part may be left.
  int64_t Bytes(int64_t log_start_offset) const;

  static void Fields(auto& m, auto& v) {
    v(m.extents), v(m.end_offset), v(m.bytes_to_end), v(m.first_held), v(m.clean_point);
    v(m.delete_horizon), v(m.erased_ms);
  }
  friend bool operator==(const ChunkIndex&, const ChunkIndex&) = default;
};

}  // namespace jangada::server::bucket
