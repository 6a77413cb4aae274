#include "storage/rocks/entries/row_salvage.h"

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>

#include "base/coding.h"
#include "storage/rocks/db/rows.h"

namespace jangada::storage {
namespace {

/// A larger block holds one large row, or an index.
constexpr size_t kMaxBlockBytes = 64 << 10;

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

}  // namespace

std::optional<std::string> SalvageRow(const std::string& failure, GroupId group,
                                      raft::Index index) {
  const std::string block = ReadBlock(failure);
  // Tables are not compressed. A row is three lengths, the end of its key, and its value.
  for (ByteReader in(block); in.ok() && !in.AtEnd();) {
    in.UnsignedVarint();  // what the key shares with the one before
    const uint64_t key_bytes = in.UnsignedVarint();
    const uint64_t value_bytes = in.UnsignedVarint();
    in.Take(key_bytes);
    const std::string_view value = in.Take(value_bytes);
    if (DecodeEntry(group, index, value).ok()) return std::string(value);
  }
  return std::nullopt;
}

std::vector<raft::Index> GuessIndices(const std::string& failure, GroupId group) {
  const std::string block = ReadBlock(failure);
  const size_t key_size = EntryKey(group, 0).size();
  std::vector<raft::Index> indices;
  std::string key;  // RocksDB adds a sequence number to ours
  for (ByteReader in(block); in.ok() && !in.AtEnd();) {
    key.resize(std::min<uint64_t>(in.UnsignedVarint(), key.size()));
    const uint64_t key_bytes = in.UnsignedVarint();
    const uint64_t value_bytes = in.UnsignedVarint();
    key += in.Take(key_bytes);
    in.Take(value_bytes);
    if (key.size() < key_size || GroupOfKey(key) != group) continue;
    indices.push_back(IndexOfKey(std::string_view(key).substr(0, key_size)));
  }
  std::ranges::sort(indices);
  return indices;
}

std::optional<uint64_t> FailedTable(const std::string& failure) {
  const size_t end = failure.rfind(".sst");
  if (end == std::string::npos) return std::nullopt;
  const size_t begin = failure.rfind('/', end) + 1;
  uint64_t number = 0;
  const auto parsed = std::from_chars(failure.data() + begin, failure.data() + end, number);
  return parsed.ec == std::errc() ? std::optional(number) : std::nullopt;
}

}  // namespace jangada::storage
