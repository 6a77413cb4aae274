#include "storage/rocks/space/deleted_keys.h"

#include <algorithm>
#include <memory>
#include <utility>

namespace jangada::storage {
namespace {

std::string EndOf(GroupId group) { return GroupKey(GroupId(group.value() + 1)); }

int64_t BytesBetween(const RocksDb& db, const std::string& begin, const std::string& end) {
  if (begin >= end) return 0;
  const rocksdb::Range range(begin, end);
  uint64_t bytes = 0;
  const rocksdb::Status status = db.db->GetApproximateSizes(db.entries, &range, 1, &bytes);
  return status.ok() ? static_cast<int64_t>(bytes) : 0;
}

/// Looks at rows whether or not a range deletion covers them.
class KeyFinder {
 public:
  explicit KeyFinder(const RocksDb& db) : db_(db) {
    rocksdb::ReadOptions options;
    options.ignore_range_deletions = true;
    options.fill_cache = false;
    options.iterate_upper_bound = &upper_;
    row_ = db.Iterate(db.entries, options);
  }

  /// Adds the range if its first row is deleted.
  Status Look(KeyRange range) {
    upper_ = range.end;
    row_->Seek(range.begin);
    rocksdb::Status status = row_->status();
    if (status.ok() && !row_->Valid()) return {};
    if (status.ok()) {
      range.begin = row_->key().ToString();
      rocksdb::PinnableSlice value;
      status = db_.Get(db_.entries, range.begin, &value);
      if (status.ok()) return {};  // it was appended just now
    }
    if (IsPassing(status)) return ToError(status, "look for deleted entries");
    found_.push_back(std::move(range));
    return {};
  }

  std::vector<KeyRange> TakeFound() { return std::move(found_); }

 private:
  const RocksDb& db_;
  rocksdb::Slice upper_;  // of the range that is being looked at
  std::unique_ptr<rocksdb::Iterator> row_;
  std::vector<KeyRange> found_;
};

rocksdb::CompactRangeOptions BesideOthers(std::atomic<bool>* canceled) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.canceled = canceled;
  return options;
}

}  // namespace

Result<std::vector<KeyRange>> FindDeletedKeys(const RocksDb& db, const ViewTable& views) {
  KeyFinder finder(db);  // before the views, so that it sees no group that they do not know
  std::string from = GroupKey(GroupId(0));
  for (const GroupId group : views.Groups()) {
    const auto view = views.Find(group);
    if (!view) continue;
    TRY(finder.Look({from, EntryKey(group, view->first)}));  // erased groups, and what was trimmed
    from = EndOf(group);
    TRY(finder.Look({EntryKey(group, view->last + 1), from}));  // what was truncated
  }
  TRY(finder.Look({from, GroupKey(kStoreRows)}));
  return finder.TakeFound();
}

std::vector<KeyRange> JoinIntoSteps(const RocksDb& db, std::vector<KeyRange> ranges) {
  const int64_t table_bytes = db.compaction_step_bytes / 4;
  std::ranges::sort(ranges, {}, &KeyRange::begin);
  std::vector<KeyRange> steps;
  for (KeyRange& range : ranges) {
    range.deleted_bytes = BytesBetween(db, range.begin, range.end);
    const int64_t between = steps.empty() ? 0 : BytesBetween(db, steps.back().end, range.begin);
    if (steps.empty() || between > table_bytes ||
        steps.back().live_bytes + between > db.compaction_step_bytes) {
      steps.push_back(std::move(range));
      continue;
    }
    KeyRange& step = steps.back();
    step.end = std::max(step.end, range.end);
    step.deleted_bytes += range.deleted_bytes;
    step.live_bytes += between;
  }
  return steps;
}

Status DropDeletedKeys(const RocksDb& db, const KeyRange& step, std::atomic<bool>* canceled) {
  rocksdb::CompactRangeOptions options = BesideOthers(canceled);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kDisable;
  const rocksdb::Slice begin(step.begin);
  const rocksdb::Slice end(step.end);
  const rocksdb::Status status = db.Compact(options, db.entries, &begin, &end);
  return status.ok() ? Status() : ToError(status, "compact the tables of deleted entries");
}

Status DropDeletedStretches(const RocksDb& db, std::atomic<bool>* canceled) {
  rocksdb::CompactRangeOptions options = BesideOthers(canceled);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const rocksdb::Status status = db.Compact(options, db.sparse);
  return status.ok() ? Status() : ToError(status, "compact the tables of sparse rows");
}

Status EmptyBlobFiles(const RocksDb& db, size_t oldest, size_t count, std::atomic<bool>* canceled) {
  rocksdb::CompactRangeOptions options = BesideOthers(canceled);
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  // RocksDB rounds the part down to a number of files.
  options.blob_garbage_collection_age_cutoff =
      std::min(1.0, (static_cast<double>(oldest) + 0.5) / static_cast<double>(count));
  const rocksdb::Status status = db.Compact(options, db.entries);
  return status.ok() ? Status() : ToError(status, "copy kept values out of blob files");
}

}  // namespace jangada::storage
