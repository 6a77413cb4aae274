#include "storage/rocks/db/families.h"

#include <rocksdb/cache.h>
#include <rocksdb/flush_block_policy.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>

#include <memory>
#include <string>
#include <utility>

#include "storage/rocks/db/rows.h"
#include "storage/rocks/db/sizes.h"

namespace jangada::storage {
namespace {

constexpr int kWaitingTables = 8;
constexpr uint64_t kSmallLevelsInStep = 8;

/// Gives the store's own rows a block of their own, so that a flipped bit in an entry does not take
/// the position of the log with it.
class StoreRowsApart final : public rocksdb::FlushBlockPolicy {
 public:
  explicit StoreRowsApart(rocksdb::FlushBlockPolicy* by_size) : by_size_(by_size) {}

  bool Update(const rocksdb::Slice& key, const rocksdb::Slice& value) override {
    const bool is_of_group = !key.starts_with(store_key_);
    const bool follows_group = std::exchange(last_was_of_group_, is_of_group);
    return by_size_->Update(key, value) || (follows_group && !is_of_group);
  }

 private:
  const std::unique_ptr<rocksdb::FlushBlockPolicy> by_size_;
  const std::string store_key_ = GroupKey(kStoreRows);
  bool last_was_of_group_ = false;
};

class StoreRowsApartFactory final : public rocksdb::FlushBlockBySizePolicyFactory {
 public:
  rocksdb::FlushBlockPolicy* NewFlushBlockPolicy(
      const rocksdb::BlockBasedTableOptions& options,
      const rocksdb::BlockBuilder& block) const override {
    return std::make_unique<StoreRowsApart>(
               FlushBlockBySizePolicyFactory::NewFlushBlockPolicy(options, block))
        .release();
  }
};

/// Every sync writes the log's position to each family. With a hint RocksDB inserts it beside its
/// last version, and need not search thousands of them. No other key may have a hint: RocksDB 7.8
/// would use it for a range deletion that begins there too, which goes into another list.
class PositionKeyOnly final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "jangada.PositionKeyOnly"; }
  bool InDomain(const rocksdb::Slice& key) const override { return key == position_key_; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override { return key; }

 private:
  const std::string position_key_ = MetaKey(kStoreRows, MetaTag::kPosition);
};

}  // namespace

std::vector<rocksdb::ColumnFamilyDescriptor> Families(const RocksOptions& options) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = rocksdb::NewLRUCache(options.block_cache_bytes);
  table.cache_index_and_filter_blocks = true;
  table.checksum = rocksdb::kCRC32c;
  table.format_version = kTableFormatVersion;
  table.flush_block_policy_factory = std::make_shared<StoreRowsApartFactory>();

  rocksdb::ColumnFamilyOptions small;
  small.compression = rocksdb::kNoCompression;
  small.write_buffer_size = SmallBufferBytes(options);
  small.max_write_buffer_number = kWriteBuffers;
  small.level0_file_num_compaction_trigger =
      IsOnSmallDisk(options) ? kWaitingTables - 2 : kWaitingTables;
  // RocksDB's default depends on its version. A database that was written with dynamic levels needs
  // them: else no deletion would ever be compacted down to its old rows in the last level.
  small.level_compaction_dynamic_level_bytes = true;
  small.max_bytes_for_level_base = options.compaction_step_bytes / kSmallLevelsInStep;
  small.target_file_size_base = small.max_bytes_for_level_base / 4;
  small.memtable_insert_with_hint_prefix_extractor = std::make_shared<PositionKeyOnly>();
  small.ttl = 0;
  small.periodic_compaction_seconds = 0;
  small.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));

  rocksdb::ColumnFamilyOptions entries = small;
  entries.write_buffer_size = options.write_buffer_bytes;
  entries.max_compaction_bytes = options.compaction_step_bytes;
  entries.max_bytes_for_level_base = options.compaction_step_bytes;
  entries.target_file_size_base = options.compaction_step_bytes / 4;
  // Tables that wait are compacted together, whatever a step is: a small disk has no room for many.
  if (IsOnSmallDisk(options)) {
    entries.level0_slowdown_writes_trigger = kWaitingTables;
    entries.level0_stop_writes_trigger = 2 * kWaitingTables;
  }
  entries.disable_auto_compactions = true;  // SpaceReclaimer allows them where there is room
  // Blob files are left from format 1. RocksDB would empty them by age; SpaceReclaimer does so by
  // their garbage.
  entries.enable_blob_garbage_collection = false;

  return {{rocksdb::kDefaultColumnFamilyName, small},
          {kEntriesFamily, entries},
          {"sparse", small},
          {kMetaFamily, small}};
}

}  // namespace jangada::storage
