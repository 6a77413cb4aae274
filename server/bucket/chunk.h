// Chunks: the objects that hold a partition's history. A chunk is a row of blocks and a footer,
// which says what each block holds. Its transactions have all ended. The format never changes
// silently: docs/internals/storage-format.md. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "raft/types.h"
#include "server/bucket/chunk_index.h"
#include "storage/log_store.h"

namespace jangada::server::bucket {

struct Footer {
  struct Block {
    int64_t position = 0;
    int64_t bytes = 0;
    uint32_t crc = 0;
    int64_t end_offset = 0;
    int64_t max_timestamp_ms = -1;
  };
  std::vector<Block> blocks;
  std::vector<storage::AbortedTransaction> aborted;  // without their stable offsets
  std::vector<Extent> page;  // the children of the page that ends with this chunk, if one does
};

/// `extent`: the chunk, or a page that ends with it.
Result<Footer> DecodeFooter(std::string_view bytes, const Extent& extent, const std::string& key);

struct BuiltChunk {
  std::vector<Bytes> parts;
  Extent extent;
  std::optional<Extent> page;
};

class ChunkBuilder {
 public:
  ChunkBuilder(const ChunkId& id, int64_t base_offset, size_t block_bytes)
      : extent_{.id = id, .base_offset = base_offset, .end_offset = base_offset, .newest_ms = -1},
        block_bytes_(block_bytes) {}

  /// `newest_ms`: the greatest timestamp of its records; -1: they have none.
  void Add(const raft::Entry& entry, int64_t newest_ms, bool is_believed);
  /// One that was added before is ignored.
  void AddAborted(const std::vector<storage::AbortedTransaction>& aborted);
  /// The log has no more records below the offset: compaction has removed them.
  void ExtendTo(int64_t end_offset) { extent_.end_offset = end_offset; }

  const Extent& extent() const { return extent_; }

  /// As the next chunk of `index`.
  BuiltChunk FinishAfter(const ChunkIndex& index, size_t page_extents) &&;
  /// In the place of `former`.
  BuiltChunk FinishInPlaceOf(const Extent& former) &&;

 private:
  void EndBlock();
  void EndBlocks();
  BuiltChunk Finish(std::optional<Page> page);

  Extent extent_;
  size_t block_bytes_;
  std::vector<Bytes> parts_;
  Footer footer_;
  std::string block_;
  int64_t block_max_timestamp_ms_ = -1;
};

}  // namespace jangada::server::bucket
