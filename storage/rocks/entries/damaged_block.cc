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
constexpr size_t kKeySuffixBytes = sizeof(uint64_t);
constexpr size_t kStoredKeyBytes = kEntryKeyBytes + kKeySuffixBytes;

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
  const std::string key = MetaKey(kStoreRows, MetaTag::kPosition);
  ByteReader in(block.substr(begin));
  if (in.UnsignedVarint() != 0 || in.UnsignedVarint() != key.size() + kKeySuffixBytes) return false;
  const uint64_t value_bytes = in.UnsignedVarint();
  const bool has_key = in.Take(key.size() + kKeySuffixBytes).starts_with(key);
  in.Take(value_bytes);
  return has_key && in.ok() && RowsEndAt(block, block.size() - in.remaining());
}

}  // namespace

DamagedBlock::DamagedBlock(std::string failure)
    : failure_(std::move(failure)), bytes_(ReadBlock(failure_)) {
  Parse();
}

// Behind a row that fails its checksum, the next one is looked for at every byte. (So a record in
// the damaged row can pose as a row, if it has the right key, term and offsets.) Where the lengths
// lead exactly to the next sound row, a key on the way is certain as far as it shares its bytes
// with a sound row's.
void DamagedBlock::Parse() {
  std::string stored_key(kStoredKeyBytes, '\0');
  std::string last_sound;
  size_t next = 0;                        // where the lengths say that the next row begins
  std::vector<size_t> shared_by_unsound;  // of the rows since the last sound one
  std::vector<std::string_view> astray;   // values that the lengths do not lead to
  const auto close = [&](bool is_reached, size_t shared_by_next,
                         std::optional<std::string> before) {
    Doubt doubt{.after = last_sound, .before = std::move(before)};
    if (!is_reached) {
      values_.insert(values_.end(), astray.begin(), astray.end());
      doubts_.push_back(std::move(doubt));
    } else if (!shared_by_unsound.empty()) {
      size_t certain = std::ranges::min(shared_by_unsound);
      if (shared_by_unsound.size() == 1) certain = std::max(certain, shared_by_next);
      doubt.prefix = stored_key.substr(0, std::min(certain, kEntryKeyBytes));
      doubts_.push_back(std::move(doubt));
    }
    astray.clear();
    shared_by_unsound.clear();
  };
  for (size_t at = 0; at < bytes_.size(); ++at) {
    if (at == next && IsStoreRowAt(bytes_, at)) return close(true, 0, std::nullopt);
    const std::optional<StoredRow> row = StoredRowAt(bytes_, at);
    if (!row) continue;
    std::string whole = stored_key.substr(0, row->shared_bytes).append(row->key_end);
    const std::string key = whole.substr(0, kEntryKeyBytes);
    if (DecodeEntry(GroupOfKey(key), IndexOfKey(key), row->value).ok()) {
      close(at == next, row->shared_bytes, key);
      last_sound = key;
      at = row->end - 1;
    } else if (at == next) {
      shared_by_unsound.push_back(row->shared_bytes);
    } else {
      astray.push_back(row->value);
      continue;
    }
    values_.push_back(row->value);
    keys_.push_back(key);
    stored_key = std::move(whole);
    next = row->end;
  }
  close(RowsEndAt(bytes_, next), 0, std::nullopt);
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

bool DamagedBlock::MayHide(GroupId group, raft::Index index) const {
  const std::string key = EntryKey(group, index);
  return std::ranges::any_of(doubts_, [&key](const Doubt& doubt) {
    return key.starts_with(doubt.prefix) && doubt.after < key &&
           (!doubt.before || key < *doubt.before);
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
