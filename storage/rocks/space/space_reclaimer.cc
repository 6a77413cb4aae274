#include "storage/rocks/space/space_reclaimer.h"

#include <rocksdb/metadata.h>

#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "storage/rocks/db/families.h"
#include "storage/rocks/db/flush_pace.h"
#include "storage/rocks/space/deleted_keys.h"

namespace jangada::storage {
namespace {

constexpr int64_t kLookEveryUs = 1'000'000;
constexpr int kLooksUntilSure = 5;
/// To look for deleted rows takes some seeks for each group, so it waits until enough was dropped:
/// this much, and this part of all there is.
constexpr int64_t kWorthCompacting = 256 << 20;
constexpr int64_t kWorthCompactingPart = 16;
constexpr int64_t kRewrittenPerFreedByte = 4;
constexpr int64_t kFileBlockBytes = 4096;
/// What it is worth, in freed bytes, that no reader steps over a dead row any more; and from how
/// much on, since a compaction begins with a flush.
constexpr int64_t kDeadRowBytes = 256;
constexpr int64_t kWorthDroppingRewritten = 4 << 20;
constexpr int64_t kWorthDroppingStretches = 4096;
/// New tables are merged among themselves up to this part of what a compaction would rewrite, and
/// this size.
constexpr uint64_t kMergedPart = 16;
constexpr uint64_t kMostMerged = 8 << 20;
constexpr int kLooksUntilAtRest = 10;
/// Copying pays where at least this much is freed, and at least this part of what is read is
/// garbage. So a dropped byte costs at most one copied byte, and the store is at most about twice
/// what it keeps. On a small disk a step of a compaction, which is less, is worth it.
constexpr int64_t kWorthCopying = 256 << 20;
constexpr double kGarbagePart = 0.65;
constexpr double kGarbagePartWhenFull = 0.1;  // of a disk on which no more records are taken

int64_t BlobBytes(const rocksdb::ColumnFamilyMetaData& family) {
  return static_cast<int64_t>(family.blob_file_size);
}

/// Keys are written anew, step by step, before the old ones go, and a write without space ends the
/// node.
int64_t RoomToCompact(const rocksdb::ColumnFamilyMetaData& family, int64_t step_bytes) {
  const int64_t waiting =
      family.levels.empty() ? 0 : static_cast<int64_t>(family.levels.front().size);
  return std::min(static_cast<int64_t>(family.size), 2 * step_bytes + waiting);
}

/// The level into which RocksDB compacts level 0. The levels between them are empty.
int BaseLevel(const RocksDb& db, rocksdb::ColumnFamilyHandle* family) {
  uint64_t level = 1;
  db.db->GetIntProperty(family, rocksdb::DB::Properties::kBaseLevel, &level);
  return static_cast<int>(level);
}

}  // namespace

SpaceReclaimer::SpaceReclaimer(const SpaceContext& context, const SegmentReclaimer& segments)
    : context_(context), segments_(segments), eraser_(context, canceled_) {
  // Now, or else a full store would ask for records until its first look, and then refuse them.
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(db_.entries, &family);
  space_.SetToCompact(RoomToCompact(family, db_.compaction_step_bytes));
  context_.executor.Post([this] { Look(); });
}

void SpaceReclaimer::Look() {
  // An idle store keeps no rows waiting, which an error in the background would keep from readers.
  db_.ApplyDeferred().PermitUncheckedError();  // the next frame meets it too
  space_.Tend();
  *db_.cannot_compact ? StopCompactions() : Reclaim();
  context_.executor.After(kLookEveryUs, [this] { Look(); });
}

void SpaceReclaimer::Reclaim() {
  const int64_t dropped = context_.writer.bytes_dropped();
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(db_.entries, &family);
  const LogStore::Usage usage = space_.usage();
  const bool full = !usage.accepts_produce;
  const auto keys = static_cast<int64_t>(family.size);
  const int64_t needed = RoomToCompact(family, db_.compaction_step_bytes);
  space_.SetToCompact(needed);
  AllowCompactions(needed);
  for (auto* handle : {db_.entries, db_.sparse, db_.meta}) {
    if (may_compact_) MergeSmallTables(handle);
  }
  if (may_compact_) CompactAtRest(family.levels.at(0));
  const int64_t stored = BlobBytes(family) + keys + segments_.live_bytes();
  const int64_t worth = full ? 1 : std::max(kWorthCompacting, stored / kWorthCompactingPart);
  // Where the disk stays full nothing may be dropped any more: then what there is must do, once.
  full_looks_ = full ? full_looks_ + 1 : 0;
  const bool stays_full = full_looks_ >= kLooksUntilSure && !searched_;
  if (!full) searched_ = false;
  if ((dropped - dropped_seen_ >= worth || stays_full) &&
      space_.CanWrite(needed + db_.BufferedBytes())) {
    dropped_seen_ = dropped;
    if (full) FlushPace::Lift(*db_.db->GetDBOptions().rate_limiter);
    DropKeys(needed, full ? 0 : 1 + BlobBytes(family) / std::max<int64_t>(keys, 1));
    const bool gave_back = CopyOutOfGarbage();
    searched_ = full && !gave_back;  // else there may be space for more now
  }
  if (const Status dropped_rows = DropRewritten(needed, full); !dropped_rows.ok() && !canceled_) {
    log::Warn("the space of rewritten entries was not reclaimed error=\"{}\"",
              dropped_rows.error().message);
  }
}

void SpaceReclaimer::AllowCompactions(int64_t needed) {
  // Not to and fro: each change writes a file.
  const bool may = space_.HasRoom(may_compact_ ? needed : 2 * needed);
  if (may == may_compact_) return;
  if (db_.SetOption(db_.entries, "disable_auto_compactions", !may).ok()) may_compact_ = may;
}

void SpaceReclaimer::StopCompactions() {
  if (has_stopped_compactions_) return;
  has_stopped_compactions_ =
      std::ranges::all_of(std::array{db_.entries, db_.sparse, db_.meta}, [this](auto* family) {
        return db_.SetOption(family, "disable_auto_compactions", true).ok();
      });
}

void SpaceReclaimer::MergeSmallTables(rocksdb::ColumnFamilyHandle* handle) {
  rocksdb::ColumnFamilyMetaData family;
  db_.db->GetColumnFamilyMetaData(handle, &family);
  const std::vector<rocksdb::SstFileMetaData>& newest_first = family.levels.at(0).files;
  const uint64_t rewritten =
      family.levels.at(0).size + family.levels.at(BaseLevel(db_, handle)).size;
  std::vector<std::string> names;
  uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& table : newest_first) {
    bytes += table.size;
    if (bytes > std::min(kMostMerged, rewritten / kMergedPart)) break;
    names.push_back(table.name);
  }
  if (newest_first.size() < kTablesToMerge || names.size() < 2) return;
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  // It is refused where RocksDB has taken the tables meanwhile.
  db_.db->CompactFiles(options, handle, names, /*output_level=*/0).PermitUncheckedError();
}

void SpaceReclaimer::CompactAtRest(const rocksdb::LevelMetaData& waiting) {
  if (std::exchange(waiting_bytes_, waiting.size) != waiting.size) resting_looks_ = 0;
  if (++resting_looks_ != kLooksUntilAtRest) return;
  const auto is_large = [](const auto& table) { return table.size > kMostMerged; };
  const bool is_nearly_due =
      std::cmp_greater(std::ranges::count_if(waiting.files, is_large), kTablesToMerge) ||
      std::cmp_greater(waiting.size, db_.compaction_step_bytes / 2);
  if (!is_nearly_due) return;
  std::vector<std::string> names;
  names.reserve(waiting.files.size());
  for (const rocksdb::SstFileMetaData& table : waiting.files) names.push_back(table.name);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kNoCompression;
  options.output_file_size_limit = db_.db->GetOptions(db_.entries).target_file_size_base;
  db_.db->CompactFiles(options, db_.entries, names, BaseLevel(db_, db_.entries))
      .PermitUncheckedError();
}

void SpaceReclaimer::DropKeys(int64_t room_for_a_step, int64_t weight) {
  const auto drop = [&]() -> Status {
    TRY_ASSIGN(std::vector<KeyRange> ranges, FindDeletedKeys(db_, context_.views));
    const int64_t beside = std::min(room_for_a_step, db_.compaction_step_bytes / 2);
    for (const KeyRange& step : JoinIntoSteps(db_, std::move(ranges))) {
      // Sizes are exact to a block, and the tables at both ends are rewritten whole.
      const int64_t freed = weight * (step.deleted_bytes + kFileBlockBytes);
      if (weight != 0 && kRewrittenPerFreedByte * freed < step.live_bytes + beside) continue;
      if (!space_.CanWrite(room_for_a_step + db_.BufferedBytes())) break;
      TRY(DropDeletedKeys(db_, step, &canceled_));
    }
    return {};
  };
  if (const Status status = drop(); !status.ok() && !canceled_) {
    log::Warn("the space of trimmed entries was not reclaimed error=\"{}\"",
              status.error().message);
  }
}

Status SpaceReclaimer::DropRewritten(int64_t room_for_a_step, bool full) {
  const std::map<GroupId, DeadRows> more = context_.writer.rewrites().TakeRows();
  if (more.empty() && !full) return {};
  for (const auto& [group, dead] : more) {
    rewritten_[group].Add(dead);
    dead_stretches_ += dead.stretches;
  }
  const auto has_room = [&] { return space_.CanWrite(room_for_a_step + db_.BufferedBytes()); };
  if (dead_stretches_ >= kWorthDroppingStretches) {
    rocksdb::ColumnFamilyMetaData sparse;
    db_.db->GetColumnFamilyMetaData(db_.sparse, &sparse);
    const auto size = static_cast<int64_t>(sparse.size);
    if (dead_stretches_ * kFileBlockBytes >= size && space_.HasRoom(size + db_.BufferedBytes())) {
      dead_stretches_ = 0;
      TRY(DropDeletedStretches(db_, &canceled_));
    }
  }
  int64_t gain = 0;
  std::vector<KeyRange> ranges;
  for (const auto& [group, dead] : rewritten_) {
    gain += dead.bytes + kDeadRowBytes * dead.entries;
    ranges.push_back({EntryKey(group, dead.indices.first), EntryKey(group, dead.indices.last + 1)});
  }
  if (gain < (full ? kWorthDroppingRewritten / kWorthCompactingPart : kWorthDroppingRewritten)) {
    return {};
  }
  const std::vector<KeyRange> steps = JoinIntoSteps(db_, std::move(ranges));
  int64_t cost = std::min(room_for_a_step, db_.compaction_step_bytes / 2);
  for (const KeyRange& step : steps) cost += step.deleted_bytes + step.live_bytes;
  if ((!full && kRewrittenPerFreedByte * gain < cost) || !has_room()) return {};
  rewritten_.clear();
  for (const KeyRange& step : steps) {
    if (has_room()) TRY(DropDeletedKeys(db_, step, &canceled_));
  }
  return {};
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
      worth = {i + 1, files.size(), static_cast<int64_t>(total - garbage + family.size)};
    }
  }
  return worth;
}

bool SpaceReclaimer::CopyOutOfGarbage() {
  const Copies copies = WorthCopying();
  if (copies.oldest == 0 || canceled_ || !space_.CanWrite(copies.bytes)) return false;
  const Status status = EmptyBlobFiles(db_, copies.oldest, copies.files, &canceled_);
  if (!status.ok() && !canceled_) {
    log::Warn("kept values were not copied out of garbage error=\"{}\"", status.error().message);
  }
  return status.ok();
}

}  // namespace jangada::storage
