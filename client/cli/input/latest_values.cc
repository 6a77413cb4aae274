#include "client/cli/input/latest_values.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace jangada::client {
namespace {

/// A limit that no key fits in must not lead to ever more readings.
constexpr int kMaxShareBits = 32;
/// The table's node and bucket, the place in the sorted list, and what the allocator adds.
constexpr size_t kOverheadBytes = 128;

bool IsIn(KeyShare share, const std::string& key) {
  const uint64_t mask = (uint64_t{1} << static_cast<unsigned>(share.bits)) - 1;
  return (std::hash<std::string>()(key) & mask) == share.value;
}

size_t BytesOf(const std::string& key, const Record& record) {
  size_t bytes = kOverheadBytes + sizeof(LatestValues::Latest) + 2 * key.size();
  if (record.value) bytes += record.value->size();
  for (const auto& header : record.headers) {
    bytes += sizeof(header) + header.key.size() + (header.value ? header.value->size() : 0);
  }
  return bytes;
}

}  // namespace

void LatestValues::Add(int32_t partition, const Record& record) {
  if (!record.key) return;
  std::string key = std::to_string(partition) + "/" + *record.key;
  if (!IsIn(share_, key)) return;
  if (const auto old = by_key_.find(key); old != by_key_.end()) {
    bytes_ -= BytesOf(key, old->second.record);
    by_key_.erase(old);
  }
  if (!record.value) return;
  bytes_ += BytesOf(key, record);
  by_key_.emplace(std::move(key), Latest{partition, record});
  while (bytes_ > max_bytes_ && by_key_.size() > 1 && share_.bits < kMaxShareBits) Halve();
}

void LatestValues::Halve() {
  const uint64_t next_bit = uint64_t{1} << static_cast<unsigned>(share_.bits);
  ++share_.bits;
  left_out_.push_back({.bits = share_.bits, .value = share_.value | next_bit});
  std::erase_if(by_key_, [this](const auto& one) {
    if (IsIn(share_, one.first)) return false;
    bytes_ -= BytesOf(one.first, one.second.record);
    return true;
  });
}

std::vector<const LatestValues::Latest*> LatestValues::Sorted() const {
  std::vector<const Latest*> sorted;
  sorted.reserve(by_key_.size());
  for (const auto& [key, latest] : by_key_) sorted.push_back(&latest);
  std::ranges::sort(
      sorted, {}, [](const Latest* one) { return std::pair(one->partition, one->record.offset); });
  return sorted;
}

}  // namespace jangada::client
