// KeyRun: rows that follow one another and are deleted together. A reader steps over each deleted
// key until a compaction drops it, and jumps over a deleted range. But RocksDB sorts all deleted
// ranges in memory anew after each further one, so only long runs become ranges. One thread.
#pragma once

#include <rocksdb/write_batch.h>

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"

namespace jangada::storage {

class KeyRun {
 public:
  /// A run of more than `most_single_keys` is deleted as a range.
  KeyRun(rocksdb::ColumnFamilyHandle* family, size_t most_single_keys)
      : family_(family), most_single_keys_(most_single_keys) {}

  /// REQUIRES: keys ascend, and no row between two of them is to stay.
  void Add(std::string key) {
    if (keys_.size() > most_single_keys_ + 1) keys_.pop_back();  // a range needs only its ends
    keys_.push_back(std::move(key));
  }
  void MakeRange() { is_range_ = true; }

  /// Another run may begin afterwards.
  void Delete(rocksdb::WriteBatch* batch) {
    if (!keys_.empty() && (is_range_ || keys_.size() > most_single_keys_)) {
      CHECK(batch->DeleteRange(family_, keys_.front(), keys_.back() + '\0').ok());
    } else {
      for (const std::string& key : keys_) CHECK(batch->Delete(family_, key).ok());
    }
    keys_.clear();
    is_range_ = false;
  }

 private:
  rocksdb::ColumnFamilyHandle* family_;
  size_t most_single_keys_;
  std::vector<std::string> keys_;
  bool is_range_ = false;
};

}  // namespace jangada::storage
