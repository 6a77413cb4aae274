#include "server/bucket/chunk.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "jangada/v1/bucket_objects.pb.h"
#include "server/bucket/block.h"
#include "server/bucket/envelope.h"
#include "server/cluster/fields.h"

namespace jangada::server::bucket {
namespace {

Bytes EncodeFooter(const Footer& footer) {
  v1::bucket::Footer out;
  for (const Footer::Block& block : footer.blocks) {
    v1::bucket::Footer::Block* to = out.add_blocks();
    to->set_bytes(block.bytes);
    to->set_crc(block.crc);
    to->set_end_offset(block.end_offset);
    to->set_max_timestamp_ms(block.max_timestamp_ms);
  }
  for (const storage::AbortedTransaction& aborted : footer.aborted) {
    v1::bucket::Footer::Aborted* to = out.add_aborted();
    to->set_producer_id(aborted.producer_id);
    to->set_first_offset(aborted.first_offset);
    to->set_marker_offset(aborted.marker_offset);
  }
  if (!footer.page.empty()) {
    fields::Writer page;
    page(footer.page);
    out.set_page(page.out);
  }
  return Seal(out.SerializeAsString());
}

}  // namespace

Result<Footer> DecodeFooter(std::string_view bytes, const Extent& extent, const std::string& key) {
  TRY_ASSIGN(const std::string_view contents, Unseal(bytes, key));
  v1::bucket::Footer in;
  if (!in.ParseFromArray(contents.data(), static_cast<int>(contents.size()))) {
    return DamagedObject(key);
  }
  Footer footer;
  int64_t position = 0;
  for (const v1::bucket::Footer::Block& block : in.blocks()) {
    if (block.bytes() <= 0 || block.bytes() > extent.footer_at - position)
      return DamagedObject(key);
    footer.blocks.push_back(
        {position, block.bytes(), block.crc(), block.end_offset(), block.max_timestamp_ms()});
    position += block.bytes();
  }
  for (const v1::bucket::Footer::Aborted& one : in.aborted()) {
    footer.aborted.push_back({one.producer_id(), one.first_offset(), one.marker_offset()});
  }
  fields::Reader page(in.page());
  if (!in.page().empty()) page(footer.page);
  // A footer cannot hold its own size.
  if (!footer.page.empty()) footer.page.back().footer_bytes = extent.footer_bytes;
  if (!page.AtEnd() || position != extent.footer_at || (extent.is_page() && footer.page.empty())) {
    return DamagedObject(key);
  }
  return footer;
}

void ChunkBuilder::Add(const raft::Entry& entry, int64_t newest_ms, bool is_believed) {
  if (block_.size() + entry.size() > block_bytes_) EndBlock();
  // The first block grows as it must, since most chunks of a quiet partition are small.
  if (block_.empty() && !parts_.empty()) block_.reserve(block_bytes_);
  const size_t before = block_.size();
  AppendToBlock(entry, &block_);
  extent_.bytes += static_cast<int64_t>(block_.size() - before);
  extent_.end_offset = EndOf(entry);
  block_max_timestamp_ms_ = std::max(block_max_timestamp_ms_, newest_ms);
  extent_.max_timestamp_ms = std::max(extent_.max_timestamp_ms, newest_ms);
  if (is_believed) extent_.newest_ms = std::max(extent_.newest_ms, newest_ms);
}

void ChunkBuilder::AddAborted(const std::vector<storage::AbortedTransaction>& aborted) {
  footer_.aborted.insert(footer_.aborted.end(), aborted.begin(), aborted.end());
}

void ChunkBuilder::EndBlock() {
  if (block_.empty()) return;
  const auto bytes = static_cast<int64_t>(block_.size());
  footer_.blocks.push_back({extent_.footer_at, bytes, Crc32c(block_), extent_.end_offset,
                            std::exchange(block_max_timestamp_ms_, -1)});
  extent_.footer_at += bytes;
  parts_.emplace_back(std::exchange(block_, {}));
}

void ChunkBuilder::EndBlocks() {
  EndBlock();
  if (extent_.newest_ms < 0) extent_.newest_ms = extent_.id.date_ms;
  constexpr auto kMarker = &storage::AbortedTransaction::marker_offset;
  std::ranges::sort(footer_.aborted, {}, kMarker);
  const auto repeated = std::ranges::unique(footer_.aborted, {}, kMarker);
  footer_.aborted.erase(repeated.begin(), repeated.end());
}

BuiltChunk ChunkBuilder::FinishAfter(const ChunkIndex& index, size_t page_extents) && {
  EndBlocks();
  extent_.bytes_to_end = index.bytes_to_end + extent_.bytes;
  return Finish(index.PageEndingWith(extent_, page_extents));
}

BuiltChunk ChunkBuilder::FinishInPlaceOf(const Extent& former) && {
  EndBlocks();
  extent_.bytes_to_end = former.bytes_to_end;
  extent_.newest_ms = std::min(extent_.newest_ms, former.newest_ms);
  return Finish(std::nullopt);
}

BuiltChunk ChunkBuilder::Finish(std::optional<Page> page) {
  if (page) footer_.page = std::move(page->children);
  parts_.push_back(EncodeFooter(footer_));
  extent_.footer_bytes = static_cast<int64_t>(parts_.back().size());
  BuiltChunk built{.parts = std::move(parts_), .extent = extent_, .page = {}};
  if (page) {
    built.page = page->extent;
    built.page->footer_bytes = extent_.footer_bytes;
  }
  return built;
}

}  // namespace jangada::server::bucket
