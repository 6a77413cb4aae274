#include "storage/rocks/entries/damaged_block.h"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>
#include <utility>

#include "base/coding.h"
#include "storage/rocks/db/rows.h"

namespace jangada::storage {
namespace {

/// A larger block holds one large row, or an index.
constexpr size_t kMaxBlockBytes = 64 << 10;
constexpr size_t kEntryKeyBytes = sizeof(EntryKeyBytes);
/// RocksDB adds a sequence number and a type to our key.
constexpr size_t kStoredKeyBytes = kEntryKeyBytes + sizeof(uint64_t);

/// Of "block checksum mismatch: ...  in FILE offset 4096 size 4011". Empty: it cannot be read.
std::string ReadBlock(const std::string& failure) {
  constexpr std::string_view kFile = " in ";
  const size_t file = failure.find(kFile, failure.find("block checksum mismatch"));
  const size_t place = failure.rfind(" offset ");
  if (file == std::string::npos || place == std::string::npos || place < file + kFile.size()) {
    return {};
  }
  std::string word;
  std::streamoff offset = 0;
  size_t size = 0;
  std::istringstream(failure.substr(place)) >> word >> offset >> word >> size;
  if (size > kMaxBlockBytes) return {};
  std::string block(size, '\0');
  std::ifstream in(failure.substr(file + kFile.size(), place - file - kFile.size()));
  in.seekg(offset).read(block.data(), static_cast<std::streamsize>(size));
  return in ? block : std::string();
}

struct StoredRow {
  size_t shared_bytes = 0;  // that its key has in common with the one before
  std::string_view key_end;
  std::string_view value;
  size_t end = 0;  // in the block
};

/// Tables are not compressed. A row is three lengths, the end of its key, and its value.
std::optional<StoredRow> StoredRowAt(std::string_view block, size_t begin) {
  ByteReader in(block.substr(begin));
  const uint64_t shared_bytes = in.UnsignedVarint();
  const uint64_t key_bytes = in.UnsignedVarint();
  const uint64_t value_bytes = in.UnsignedVarint();
  if (shared_bytes > kStoredKeyBytes || key_bytes != kStoredKeyBytes - shared_bytes) return {};
  StoredRow row{.shared_bytes = shared_bytes};
  row.key_end = in.Take(key_bytes);
  row.value = in.Take(value_bytes);
  row.end = block.size() - in.remaining();
  return in.ok() ? std::optional(row) : std::nullopt;
}

/// Behind its rows a block has the offsets of some of them and their count, each a little-endian
/// u32.
bool RowsEndAt(std::string_view block, size_t end) {
  if (block.size() < end + sizeof(uint32_t)) return false;
  size_t offsets = 0;
  for (size_t i = 1; i <= sizeof(uint32_t); ++i) {
    offsets = offsets << 8 | static_cast<uint8_t>(block[block.size() - i]);
  }
  return block.size() - end == (offsets + 1) * sizeof(uint32_t);
}

/// The store's own row comes last in a table, and has no checksum of ours.
bool IsStoreRowAt(std::string_view block, size_t begin) {
  constexpr size_t kLengthsBytes = 3;
  return block.substr(std::min(begin + kLengthsBytes, block.size()))
      .starts_with(GroupKey(kStoreRows));
}

}  // namespace

DamagedBlock::DamagedBlock(std::string failure)
    : failure_(std::move(failure)), bytes_(ReadBlock(failure_)) {
  Parse();
}

// Behind a row that fails its checksum, the next one is looked for at every byte. If the lengths
// lead exactly to it, the keys on the way count: where a key was hit its row is still sound under
// the right one. A deletion has no checksum, so its key never counts.
void DamagedBlock::Parse() {
  std::string stored_key(kStoredKeyBytes, '\0');
  std::string last_sound;
  size_t next = 0;  // where the lengths say that the next row begins
  bool has_deletion = false;
  std::vector<std::string_view> astray;  // values that the lengths do not lead to
  const auto close = [&](bool is_reached, std::optional<std::string> before) {
    if (!is_reached) values_.insert(values_.end(), astray.begin(), astray.end());
    if (!is_reached || has_deletion) doubts_.push_back({last_sound, std::move(before)});
    astray.clear();
    has_deletion = false;
  };
  for (size_t at = 0; at < bytes_.size(); ++at) {
    if (at == next && IsStoreRowAt(bytes_, at)) return close(true, GroupKey(kStoreRows));
    const std::optional<StoredRow> row = StoredRowAt(bytes_, at);
    if (!row) continue;
    std::string whole = stored_key.substr(0, row->shared_bytes).append(row->key_end);
    const std::string key = whole.substr(0, kEntryKeyBytes);
    const bool is_sound = DecodeEntry(GroupOfKey(key), IndexOfKey(key), row->value).ok();
    if (!is_sound && at != next) {
      astray.push_back(row->value);
      continue;
    }
    if (is_sound) {
      close(at == next, key);
      last_sound = key;
      at = row->end - 1;
    }
    has_deletion |= row->value.empty();
    values_.push_back(row->value);
    keys_.push_back(key);
    stored_key = std::move(whole);
    next = row->end;
  }
  close(RowsEndAt(bytes_, next), std::nullopt);
}

std::optional<uint64_t> DamagedBlock::Table() const {
  const size_t end = failure_.rfind(".sst");
  if (end == std::string::npos) return std::nullopt;
  const size_t begin = failure_.rfind('/', end) + 1;
  uint64_t number = 0;
  const auto parsed = std::from_chars(failure_.data() + begin, failure_.data() + end, number);
  return parsed.ec == std::errc() ? std::optional(number) : std::nullopt;
}

std::optional<std::string_view> DamagedBlock::SoundRow(GroupId group, raft::Index index) const {
  const auto row = std::ranges::find_if(
      values_, [&](std::string_view value) { return DecodeEntry(group, index, value).ok(); });
  return row == values_.end() ? std::nullopt : std::optional(*row);
}

bool DamagedBlock::MayHold(GroupId group, raft::Index index) const {
  const std::string key = EntryKey(group, index);
  return std::ranges::find(keys_, key) != keys_.end() ||
         std::ranges::any_of(doubts_, [&key](const Doubt& doubt) {
           return doubt.after < key && (!doubt.before || key < *doubt.before);
         });
}

std::vector<raft::Index> DamagedBlock::GuessIndices(GroupId group) const {
  std::vector<raft::Index> indices;
  for (const std::string& key : keys_) {
    if (GroupOfKey(key) == group) indices.push_back(IndexOfKey(key));
  }
  std::ranges::sort(indices);
  return indices;
}

}  // namespace jangada::storage
