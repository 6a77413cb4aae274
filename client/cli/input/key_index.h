// KeyIndex: which partitions hold which keys, in 8 bytes for each such pair. It keeps hashes, so in
// rare cases it names a partition too many, and never one too few. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string_view>
#include <vector>

namespace jangada::client {

class KeyIndex {
 public:
  /// REQUIRES: 0 <= partition < 65,536.
  void Add(std::string_view key, int32_t partition);
  std::set<int32_t> PartitionsOf(std::string_view key);

  size_t size() const { return entries_.size(); }

 private:
  void SortIfMoreThan(size_t unsorted);

  std::vector<uint64_t> entries_;  // a key's hash, with a partition in its low bits
  size_t sorted_ = 0;              // so many at the front are ascending and distinct
};

}  // namespace jangada::client
