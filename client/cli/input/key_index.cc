#include "client/cli/input/key_index.h"

#include <algorithm>
#include <functional>

namespace jangada::client {
namespace {

constexpr uint64_t kPartitionMask = 0xffff;
/// A lookup scans so many entries rather than sorting them.
constexpr size_t kScannedEntries = 1024;

uint64_t HashBitsOf(std::string_view key) {
  return std::hash<std::string_view>()(key) & ~kPartitionMask;
}

}  // namespace

void KeyIndex::Add(std::string_view key, int32_t partition) {
  entries_.push_back(HashBitsOf(key) | static_cast<uint64_t>(partition));
  SortIfMoreThan(std::max(kScannedEntries, sorted_));
}

std::set<int32_t> KeyIndex::PartitionsOf(std::string_view key) {
  SortIfMoreThan(kScannedEntries);
  const uint64_t hash = HashBitsOf(key);
  const auto has_key = [hash](uint64_t entry) { return (entry & ~kPartitionMask) == hash; };
  const auto unsorted = entries_.begin() + static_cast<ptrdiff_t>(sorted_);
  std::set<int32_t> partitions;
  for (auto entry = std::lower_bound(entries_.begin(), unsorted, hash);
       entry != unsorted && has_key(*entry); ++entry) {
    partitions.insert(static_cast<int32_t>(*entry & kPartitionMask));
  }
  for (auto entry = unsorted; entry != entries_.end(); ++entry) {
    if (has_key(*entry)) partitions.insert(static_cast<int32_t>(*entry & kPartitionMask));
  }
  return partitions;
}

void KeyIndex::SortIfMoreThan(size_t unsorted) {
  if (entries_.size() - sorted_ <= unsorted) return;
  const auto middle = entries_.begin() + static_cast<ptrdiff_t>(sorted_);
  std::sort(middle, entries_.end());
  std::ranges::inplace_merge(entries_, middle);
  entries_.erase(std::ranges::unique(entries_).begin(), entries_.end());
  sorted_ = entries_.size();
}

}  // namespace jangada::client
