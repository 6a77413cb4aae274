#include "server/bucket/block.h"

#include <string_view>

#include "base/coding.h"
#include "base/crc32c.h"

namespace jangada::server::bucket {

void AppendToBlock(const raft::Entry& entry, std::string* block) {
  AppendVarint(block, entry.base_offset);
  AppendVarint(block, entry.record_count);
  AppendUnsignedVarint(block, entry.term);
  AppendSized(block, entry.payload.view());
}

std::optional<std::vector<raft::Entry>> DecodeBlock(const Bytes& block, uint32_t crc) {
  if (Crc32c(block.view()) != crc) return std::nullopt;
  std::vector<raft::Entry> entries;
  ByteReader in(block.view());
  while (!in.AtEnd()) {
    const int64_t base_offset = in.Varint();
    const int64_t count = in.Varint();
    if (count <= 0 || count > INT32_MAX || base_offset > INT64_MAX - count) return std::nullopt;
    raft::Entry entry{.type = raft::EntryType::kRecords,
                      .base_offset = base_offset,
                      .record_count = static_cast<int32_t>(count)};
    entry.term = in.UnsignedVarint();
    const std::string_view batch = in.Sized();
    const int64_t first = entries.empty() ? 0 : EndOf(entries.back());
    if (!in.ok() || base_offset < first) return std::nullopt;
    entry.payload = block.Slice(static_cast<size_t>(batch.data() - block.data()), batch.size());
    entries.push_back(std::move(entry));
  }
  return entries;
}

}  // namespace jangada::server::bucket
