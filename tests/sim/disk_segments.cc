// SimDisk's segment log. The real one runs on files in memory, and the database forgets
// at each start what it had not flushed. The disk's own tables remain the truth: they take each
// frame once, with its payloads, and whatever the store recovers or reclaims is held against them.
#include "base/coding.h"
#include "storage/rocks/db/rows.h"
#include "tests/sim/batch_reader.h"
#include "tests/sim/disk.h"

namespace jangada::sim {
namespace {

using storage::kStoreRows;
using storage::MetaKey;
using storage::MetaTag;
using Fate = storage::MemSegmentFiles::Fate;

constexpr auto kMeta = static_cast<size_t>(Family::kMeta);

void ApplyTo(SimDisk::Tables* tables, const rocksdb::WriteBatch& batch) {
  const auto table = [tables](Family family) { return &(*tables)[static_cast<size_t>(family)]; };
  BatchReader reader(
      [&](Family family, std::string_view key, std::string_view value) {
        (*table(family))[std::string(key)] = value;
      },
      [&](Family family, std::string_view key) { table(family)->erase(std::string(key)); },
      [&](Family family, std::string_view begin, std::string_view end) {
        SimDisk::Table* rows = table(family);
        rows->erase(rows->lower_bound(begin), rows->lower_bound(end));
      });
  CHECK(batch.Iterate(&reader).ok());
}

storage::LogPosition PositionIn(const SimDisk::Tables& tables) {
  return *storage::DecodeLogPosition(tables[kMeta].at(MetaKey(kStoreRows, MetaTag::kPosition)));
}

}  // namespace

void SimDisk::AttachSegments(storage::RocksDb* db) {
  if (!store_.segments) {
    store_.segments = std::make_shared<storage::MemSegmentFiles>(random_.Next());
    store_.segments->hooks() = {.on_write = [this] { return FateOfFrame(); },
                                .on_synced = std::bind_front(&SimDisk::OnFrameSynced, this),
                                .read_fails = [this] { return TakeReadError(); },
                                .on_recycle = [this] { reached_.Count(Rare::kSegmentRecycled); },
                                .on_punch = [this] { reached_.Count(Rare::kHolePunched); },
                                .on_zero = [this] { reached_.Count(Rare::kSegmentZeroed); }};
  }
  db->segments = store_.segments;
  db->segment_options = {.segment_bytes = size_t{4096} << random_.Below(6),
                         .block_bytes = 64,
                         .min_run_bytes = random_.Below(300),
                         .min_payload_bytes = random_.Between(1, 120),
                         .min_sync_bytes = size_t{2048} << random_.Below(8),
                         .punch_after_us = static_cast<int64_t>(random_.Below(3'000'000)),
                         .reclaim_every_us = 400'000};
  if (has_real_sizes_) db->segment_options = {};
  if (!store_.database) return;
  store_.database->rows = store_.database->flushed;
  store_.database->unflushed.clear();
  store_.database->deferred.clear();
}

Fate SimDisk::FateOfFrame() {
  if (writes_before_death_ == 0) return Fate::kDropped;
  if (writes_before_death_ > 0 && random_.Chance(1, 2)) {
    writes_before_death_ = 0;
    reached_.Count(Rare::kFrameNotSynced);
    return Fate::kCached;
  }
  if (writes_before_death_ > 0) --writes_before_death_;
  if (meanwhile_) meanwhile_();
  if (!std::exchange(next_failure_, std::nullopt)) return Fate::kSynced;
  reached_.Count(Rare::kFailedSync);
  return Fate::kFailed;
}

void SimDisk::NoticeFirstSegment(const rocksdb::WriteBatch& batch) {
  if (store_.database || !table(Family::kMeta).contains(MetaKey(kStoreRows, MetaTag::kPosition))) {
    return;
  }
  Tables rows = store_.tables;
  ApplyTo(&rows, batch);
  store_.database = Database{rows, rows, {}, PositionIn(rows)};
  store_.undo.clear();
}

void SimDisk::OnFrameSynced(uint64_t segment, uint64_t offset) {
  if (writes_before_death_ == 0) return;  // the next start finds it
  const std::string_view frame = std::string_view(store_.segments->bytes(segment)).substr(offset);
  const storage::FrameHeader header = storage::DecodeFrameHeader(frame).value();
  Database& database = store_.database.value();
  if (header.number <= database.newest.frame) return;  // a start has written it again
  rocksdb::WriteBatch rows(
      std::string(frame.substr(header.size() - header.row_bytes, header.row_bytes)));
  TakeFrame(&rows, header.end());
  database.deferred.emplace(header.number, std::move(rows));
}

void SimDisk::TakeFrame(rocksdb::WriteBatch* rows, const storage::LogPosition& end) {
  const bool missed_groups = may_miss_groups();
  Apply(rows);
  CHECK_MSG(missed_groups || !may_miss_groups() || store_.ever_lost_writes,
            "the store took a torn frame for damage");
  store_.undo.back().position_before = std::exchange(store_.database->newest, end);
}

void SimDisk::WriteUnlogged(rocksdb::WriteBatch* batch) {
  if (writes_before_death_ == 0) return;
  Database& database = store_.database.value();
  ApplyTo(&database.rows, *batch);
  database.unflushed.push_back(*batch);
  const storage::LogPosition position = PositionIn(database.rows);
  const bool is_start =
      position.frame > database.newest.frame && position.salt != database.newest.salt;
  const auto later = database.deferred.upper_bound(position.frame);
  const auto frames = static_cast<uint64_t>(std::distance(database.deferred.begin(), later));
  database.deferred.erase(database.deferred.begin(), later);
  if (position.frame > database.newest.frame) {
    TakeFrame(batch, position);
  } else if (frames == 0) {
    return;  // replayed, or the reclaimer's
  }
  if (frames > 1) reached_.Count(Rare::kFramesMerged);
  CHECK_MSG(!is_start || !store_.unnoticed_loss || may_miss_groups(),
            "the store took a damaged frame for a torn one");
  if (is_start || random_.Chance(frames, 256)) return Flush();
  if (random_.Chance(frames, 1024)) {  // a flush that is not atomic
    const size_t family = random_.Between(1, kFamilies - 1);
    database.flushed[family] = database.rows[family];
    store_.undo.clear();
  }
}

void SimDisk::Flush() {
  Database& database = store_.database.value();
  for (const rocksdb::WriteBatch& batch : database.unflushed) ApplyTo(&database.flushed, batch);
  database.unflushed.clear();
  store_.undo.clear();  // damage to these frames costs no rows any more
}

void SimDisk::DamageFrameAfter(const storage::LogPosition& before) {
  const storage::LogPosition end = std::exchange(store_.database->newest, before);
  const uint64_t begin = end.segment == before.segment ? before.offset : 0;
  const bool in_header = random_.Chance(1, 2);
  store_.segments->FlipBit(
      end.segment, in_header ? begin + random_.Below(storage::kFrameHeaderSize) : end.offset - 1);
}

std::string SimDisk::WithPayload(std::string_view key, std::string_view value) const {
  const GroupId group = storage::GroupOfKey(key);
  storage::EntryRow row = storage::DecodeEntry(group, storage::IndexOfKey(key), value).value();
  if (row.extents.empty()) return std::string(value);
  std::string payload;
  for (const storage::Extent& extent : row.extents) {
    payload.append(store_.segments->bytes(extent.segment), extent.offset, extent.length);
  }
  if (row.extents.size() > 1) reached_.Count(Rare::kPayloadSplit);
  row.entry.payload = Bytes(std::move(payload));
  const auto header = storage::EntryHeader(group, row.entry);
  return std::string(header.data(), header.size()).append(row.entry.payload.view());
}

void SimDisk::CheckDatabase() const {
  if (!store_.database) return;
  Tables all = store_.database->rows;
  for (const auto& [frame, batch] : store_.database->deferred) ApplyTo(&all, batch);
  const std::string store_rows = storage::GroupKey(kStoreRows);
  for (const Family family : {Family::kEntries, Family::kSparse, Family::kMeta}) {
    const auto same = [&](const auto& row, const auto& truth) {
      if (row == truth) return true;
      return family == Family::kEntries && row.first == truth.first &&
             WithPayload(row.first, row.second) == truth.second;
    };
    const Table& rows = all[static_cast<size_t>(family)];
    const Table& truth = table(family);
    CHECK_MSG(std::equal(rows.begin(), rows.lower_bound(store_rows), truth.begin(),
                         truth.lower_bound(store_rows), same),
              "the database and the segments do not hold what was synced");
  }
}

}  // namespace jangada::sim
