#include "storage/rocks/space_reclaimer.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "storage/rocks/db/flush_pace.h"

namespace jangada::storage {
namespace {

constexpr int64_t kLookEveryUs = 1'000'000;
constexpr int kLooksUntilSure = 5;
/// A compaction rewrites every key of the store, and the small values that stand beside them, so it
/// waits until enough was dropped: this much, and this part of all there is.
constexpr int64_t kWorthCompacting = 256 << 20;
constexpr int64_t kWorthCompactingPart = 16;
/// Copying pays where at least this much is freed, and at least this part of what is read is
/// garbage. So a dropped byte costs at most one copied byte, and the store is at most about twice
/// what it keeps. On a small disk a step of a compaction, which is less, is worth it.
constexpr int64_t kWorthCopying = 256 << 20;
constexpr double kGarbagePart = 0.65;
constexpr double kGarbagePartWhenFull = 0.1;  // of a disk on which no more records are taken

int64_t BlobBytes(const rocksdb::ColumnFamilyMetaData& family) {
  return static_cast<int64_t>(family.blob_file_size);
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(const RocksDb& db, DiskSpace& space, const LogSyncer& writer,
                               const SegmentReclaimer& segments)
    : db_(db), space_(space), writer_(writer), segments_(segments) {
  thread_.Post([this] { Look(); });
}

SpaceReclaimer::~SpaceReclaimer() {
  canceled_ = true;
  thread_.Stop();
}

void SpaceReclaimer::Look() {
  space_.Tend();
  const int64_t dropped = writer_.bytes_dropped();
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(db_.entries, &family);
  const LogStore::Usage usage = space_.usage();
  const bool full = !usage.accepts_produce;
  const auto keys = static_cast<int64_t>(family.size);
  // Keys are written anew, step by step, before the old ones go, and a write without space ends the
  // node.
  const int64_t waiting =
      family.levels.empty() ? 0 : static_cast<int64_t>(family.levels.front().size);
  const int64_t needed = std::min(keys, 2 * db_.compaction_step_bytes + waiting);
  space_.SetToCompact(needed);
  AllowCompactions(needed);
  const int64_t stored = BlobBytes(family) + keys + segments_.live_bytes();
  const int64_t worth = full ? 1 : std::max(kWorthCompacting, stored / kWorthCompactingPart);
  // Where the disk stays full nothing may be dropped any more: then what there is must do, once.
  full_looks_ = full ? full_looks_ + 1 : 0;
  const bool stays_full = full_looks_ >= kLooksUntilSure && !searched_;
  if (!full) searched_ = false;
  if ((dropped - dropped_seen_ >= worth || stays_full) &&
      space_.MakeRoom(needed + db_.BufferedBytes())) {
    dropped_seen_ = dropped;
    if (full) FlushPace::Lift(*db_.db->GetDBOptions().rate_limiter);
    DropKeys(needed);
    const bool gave_back = CopyOutOfGarbage();
    searched_ = full && !gave_back;  // else there may be space for more now
  }
  thread_.After(kLookEveryUs, [this] { Look(); });
}

void SpaceReclaimer::AllowCompactions(int64_t needed) {
  // Not to and fro: each change writes a file.
  const bool may = space_.HasRoom(may_compact_ ? needed : 2 * needed);
  if (may == may_compact_) return;
  const rocksdb::Status status =
      db_.db->SetOptions(db_.entries, {{"disable_auto_compactions", may ? "false" : "true"}});
  if (status.ok()) may_compact_ = may;
}

std::vector<std::string> SpaceReclaimer::StepBorders() const {
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(db_.entries, &family);
  std::vector<std::pair<std::string, int64_t>> tables;
  for (const rocksdb::LevelMetaData& level : family.levels) {
    if (level.level == 0) continue;  // those are compacted together in any case
    for (const rocksdb::SstFileMetaData& table : level.files) {
      tables.emplace_back(table.smallestkey, static_cast<int64_t>(table.size));
    }
  }
  std::sort(tables.begin(), tables.end());
  std::vector<std::string> borders;
  int64_t bytes = 0;
  for (const auto& [first_key, size] : tables) {
    if (bytes >= db_.compaction_step_bytes) {
      borders.push_back(first_key);
      bytes = 0;
    }
    bytes += size;
  }
  return borders;
}

void SpaceReclaimer::DropKeys(int64_t room_for_a_step) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kDisable;
  options.canceled = &canceled_;
  // RocksDB rewrites the last level as a whole, so it is given one range of keys after the other.
  const std::vector<std::string> borders = StepBorders();
  for (size_t step = 0; step <= borders.size() && !canceled_; ++step) {
    if (!space_.MakeRoom(room_for_a_step + db_.BufferedBytes())) return;
    const rocksdb::Slice begin = step == 0 ? rocksdb::Slice() : rocksdb::Slice(borders[step - 1]);
    const rocksdb::Slice end = step == borders.size() ? rocksdb::Slice() : borders[step];
    const rocksdb::Status status =
        db_.db->CompactRange(options, db_.entries, step == 0 ? nullptr : &begin,
                             step == borders.size() ? nullptr : &end);
    if (status.ok() || canceled_) continue;
    log::Warn("the space of trimmed entries was not reclaimed error=\"{}\"", status.ToString());
    return;
  }
}

SpaceReclaimer::Copies SpaceReclaimer::WorthCopying() const {
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(db_.entries, &family);
  auto files = family.blob_files;
  std::sort(files.begin(), files.end(),
            [](const auto& a, const auto& b) { return a.blob_file_number < b.blob_file_number; });
  const LogStore::Usage usage = space_.usage();
  const double wanted = usage.accepts_produce ? kGarbagePart : kGarbagePartWhenFull;
  // The copies are there before the old files go, and buffers are written out meanwhile.
  const auto room = static_cast<uint64_t>(std::max<int64_t>(
      std::min(usage.disk_free_bytes / 2, usage.disk_free_bytes - db_.BufferedBytes()), 0));
  const int64_t worth_it = std::min(kWorthCopying, db_.compaction_step_bytes);
  uint64_t total = 0;
  uint64_t garbage = 0;
  Copies worth;
  for (size_t i = 0; i < files.size(); ++i) {
    total += files[i].total_blob_bytes;
    garbage += files[i].garbage_blob_bytes;
    if (total - garbage <= room && garbage >= static_cast<uint64_t>(worth_it) &&
        static_cast<double>(garbage) >= wanted * static_cast<double>(total)) {
      worth = {static_cast<double>(i + 1) / static_cast<double>(files.size()),
               static_cast<int64_t>(total - garbage + family.size)};
    }
  }
  return worth;
}

bool SpaceReclaimer::CopyOutOfGarbage() {
  const Copies copies = WorthCopying();
  if (copies.part == 0 || canceled_ || !space_.MakeRoom(copies.bytes)) return false;
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  options.blob_garbage_collection_policy = rocksdb::BlobGarbageCollectionPolicy::kForce;
  options.blob_garbage_collection_age_cutoff = copies.part;
  options.canceled = &canceled_;
  const rocksdb::Status status = db_.db->CompactRange(options, db_.entries, nullptr, nullptr);
  if (!status.ok() && !canceled_) {
    log::Warn("kept values were not copied out of garbage error=\"{}\"", status.ToString());
  }
  return status.ok();
}

}  // namespace jangada::storage
