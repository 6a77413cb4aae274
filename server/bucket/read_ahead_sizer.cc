#include "server/bucket/read_ahead_sizer.h"

#include <algorithm>

namespace jangada::server::bucket {
namespace {

constexpr size_t kMaxBlocks = 12;
constexpr size_t kMoreBlocks = 4;
constexpr size_t kMaxRecentReaders = 5'000;
/// A reader that takes longer for a block gains little if more of them wait for it.
constexpr int64_t kSlowBlockUs = 2'000'000;

}  // namespace

size_t ReadAheadSizer::BlocksAfter(const Read& read, int64_t now_us) {
  Readers::node_type known = recent_.extract({read.folder, read.offset});
  if (known.empty()) known = older_.extract({read.folder, read.offset});
  Reader reader = known.empty() ? Reader{.block_began_us = now_us} : known.mapped();
  if (read.has_waited) reader.block_began_us = now_us;  // then the bucket is slow, not the reader
  if (!known.empty() && read.finishes_block) {
    const bool is_slow = now_us - std::exchange(reader.block_began_us, now_us) > kSlowBlockUs;
    reader.blocks = is_slow ? 1 : std::min(reader.blocks + kMoreBlocks, kMaxBlocks);
  }
  if (recent_.size() >= kMaxRecentReaders) older_ = std::exchange(recent_, {});
  recent_.try_emplace({read.folder, read.end_offset}, reader);
  return known.empty() ? 0 : reader.blocks;
}

}  // namespace jangada::server::bucket
