// The store's memtable: RocksDB's skip list, which looks for a row's place from where the last one
// went. When thousands of groups are made or elect, their rows come nearly in order, so that a row
// costs the same however many there are.
//
// The option for this, memtable_insert_with_hint_prefix_extractor, must not be used: in 7.8.3 it
// shares its hints with the table of range deletions, which loses rows (facebook/rocksdb#12558).
#pragma once

#include <rocksdb/memtablerep.h>

#include <memory>

namespace jangada::storage {

/// For one writer at a time.
std::shared_ptr<rocksdb::MemTableRepFactory> NewHintedSkipListFactory();

}  // namespace jangada::storage
