// LatestValues: the last record of each key, within a bound on memory. Where the keys need more, it
// gives up half of them, and says which remain for another reading. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

#include "jangada/record.h"

namespace jangada::client {

/// The keys whose hashes end in these bits. By default: all.
struct KeyShare {
  int bits = 0;
  uint64_t value = 0;
};

class LatestValues {
 public:
  struct Latest {
    int32_t partition = 0;
    Record record;
  };

  LatestValues(KeyShare share, size_t max_bytes) : share_(share), max_bytes_(max_bytes) {}

  /// The records of a partition come in their order. The same key in another partition is another
  /// key, as for compaction. A tombstone deletes its key; a record without a key is left out.
  void Add(int32_t partition, const Record& record);

  /// By partition and offset; valid until the next Add.
  std::vector<const Latest*> Sorted() const;
  /// The keys that did not fit. With those that did, they are the share that it began with.
  const std::vector<KeyShare>& left_out() const { return left_out_; }

 private:
  void Halve();

  KeyShare share_;
  const size_t max_bytes_;
  size_t bytes_ = 0;
  std::unordered_map<std::string, Latest> by_key_;  // a partition's number, '/', and the key
  std::vector<KeyShare> left_out_;
};

}  // namespace jangada::client
