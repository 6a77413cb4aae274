#include "tests/sim/disk.h"

#include <rocksdb/utilities/stackable_db.h>

#include <algorithm>
#include <functional>
#include <utility>

#include "base/check.h"
#include "base/coding.h"
#include "storage/rocks/db/rows.h"
#include "tests/sim/batch_reader.h"
#include "tests/sim/family_handles.h"

namespace jangada::sim {
namespace {

using rocksdb::Slice;
using storage::RocksOpened;

std::string_view View(const Slice& slice) { return {slice.data(), slice.size()}; }

rocksdb::ColumnFamilyHandle* HandleOf(Family family) {
  return FamilyHandle(static_cast<uint32_t>(family));
}

raft::Index FirstIndexOf(std::string_view key, std::string_view row) {
  return storage::DecodeEntry(storage::GroupOfKey(key), storage::IndexOfKey(key), row)
      .value()
      .entry.first_index();
}

/// Whether the entry belongs to its log, and no row stands for it.
bool IsHole(const SimDisk& disk, const std::string& key) {
  const GroupId group = storage::GroupOfKey(key);
  const raft::Index index = storage::IndexOfKey(key);
  const auto next = disk.table(Family::kEntries).lower_bound(key);
  if (next == disk.table(Family::kEntries).end() || storage::GroupOfKey(next->first) != group) {
    return false;
  }
  const auto start = storage::DecodeLogStart(
      disk.table(Family::kMeta).at(storage::MetaKey(group, storage::MetaTag::kGroup)));
  return start && index >= start->first_index && index < FirstIndexOf(next->first, next->second);
}

Family FamilyOf(rocksdb::ColumnFamilyHandle* handle) {
  return static_cast<Family>(handle->GetID());
}

}  // namespace

/// A walk over one family. Nothing is written while one lives: reads are one task.
class SimRows final : public rocksdb::Iterator {
 public:
  SimRows(SimDisk& disk, Family family, const Slice* upper)
      : disk_(disk),
        table_(disk.shown(family)),
        checks_rot_(family == Family::kEntries && !disk.store_.rotten.empty()),
        unreadable_(family == Family::kMeta && disk.store_.meta_rotten),
        upper_(upper == nullptr ? std::nullopt : std::optional<std::string>(View(*upper))),
        at_(table_.end()) {
    if (disk.TakeReadError(family)) status_ = rocksdb::Status::IOError("injected");
  }

  bool Valid() const override { return status_.ok() && at_ != table_.end() && !IsBeyond(); }
  void SeekToFirst() override { MoveTo(table_.begin()); }
  void SeekToLast() override { SeekForPrev(upper_ ? Slice(*upper_) : Slice("\xff")); }
  void Seek(const Slice& target) override { MoveTo(table_.lower_bound(View(target))); }
  void SeekForPrev(const Slice& target) override {
    auto at = table_.upper_bound(View(target));
    MoveTo(at == table_.begin() ? table_.end() : std::prev(at));
  }
  void Next() override { MoveTo(std::next(at_)); }
  void Prev() override { MoveTo(at_ == table_.begin() ? table_.end() : std::prev(at_)); }
  Slice key() const override { return at_->first; }
  Slice value() const override { return flipped_.empty() ? Slice(at_->second) : Slice(flipped_); }
  rocksdb::Status status() const override { return status_; }

 private:
  bool IsBeyond() const { return upper_ && at_->first >= *upper_; }
  void MoveTo(SimDisk::Table::const_iterator at) {
    at_ = at;
    flipped_.clear();
    if (checks_rot_ && status_.IsCorruption()) status_ = {};  // as in RocksDB, a seek begins anew
    if (unreadable_ && at_ != table_.end()) status_ = rocksdb::Status::Corruption("injected");
    if (!checks_rot_ || at_ == table_.end() || IsBeyond()) return;
    const auto rotten = disk_.store_.rotten.find(at_->first);
    if (rotten == disk_.store_.rotten.end()) return;
    if (rotten->second) {
      status_ = rocksdb::Status::Corruption("injected", Slice(at_->first).ToString(/*hex=*/true));
    } else {
      flipped_ = at_->second;
      flipped_[flipped_.size() / 2] ^= 0x10;
    }
  }

  SimDisk& disk_;
  const SimDisk::Table& table_;
  const bool checks_rot_;
  const bool unreadable_;
  const std::optional<std::string> upper_;
  SimDisk::Table::const_iterator at_;
  std::string flipped_;
  rocksdb::Status status_;
};

class SimDb final : public rocksdb::StackableDB {
 public:
  explicit SimDb(SimDisk& disk) : StackableDB(static_cast<rocksdb::DB*>(nullptr)), disk_(disk) {}

  rocksdb::Status Close() override { return rocksdb::Status::OK(); }
  rocksdb::Status DestroyColumnFamilyHandle(rocksdb::ColumnFamilyHandle*) override {
    return rocksdb::Status::OK();
  }
  using StackableDB::Write;
  rocksdb::Status Write(const rocksdb::WriteOptions& options, rocksdb::WriteBatch* batch) override {
    CHECK_MSG(options.sync != options.disableWAL, "a write is synced here, or it was in a frame");
    if (options.sync) return disk_.Write(batch);
    disk_.WriteUnlogged(batch);
    return rocksdb::Status::OK();
  }
  using StackableDB::Flush;
  rocksdb::Status Flush(const rocksdb::FlushOptions&,
                        const std::vector<rocksdb::ColumnFamilyHandle*>&) override {
    disk_.Flush();
    return rocksdb::Status::OK();
  }
  bool GetAggregatedIntProperty(const Slice&, uint64_t*) override { return false; }
  using StackableDB::Get;
#if ROCKSDB_MAJOR >= 9  // all other overloads call the one with a timestamp
  rocksdb::Status Get(const rocksdb::ReadOptions& options, rocksdb::ColumnFamilyHandle* handle,
                      const Slice& key, rocksdb::PinnableSlice* value, std::string*) override {
#else
  rocksdb::Status Get(const rocksdb::ReadOptions& options, rocksdb::ColumnFamilyHandle* handle,
                      const Slice& key, rocksdb::PinnableSlice* value) override {
#endif
    const Family family = FamilyOf(handle);
    if (disk_.TakeReadError(family)) return rocksdb::Status::IOError("injected");
    if (family == Family::kMeta && disk_.store_.meta_rotten)
      return rocksdb::Status::Corruption("injected");
    const SimDisk::Table& table = disk_.shown(family, options.read_tier == rocksdb::kPersistedTier);
    const auto row = table.find(View(key));
    if (row == table.end()) return rocksdb::Status::NotFound();
    if (family == Family::kEntries && disk_.store_.rotten.contains(row->first))
      return rocksdb::Status::Corruption("injected");
    value->PinSelf(row->second);
    return rocksdb::Status::OK();
  }
  using StackableDB::NewIterator;
  rocksdb::Iterator* NewIterator(const rocksdb::ReadOptions& options,
                                 rocksdb::ColumnFamilyHandle* handle) override {
    return std::make_unique<SimRows>(disk_, FamilyOf(handle), options.iterate_upper_bound)
        .release();
  }
  rocksdb::SequenceNumber GetLatestSequenceNumber() const override { return disk_.sequence(); }
  rocksdb::Status GetLiveFiles(std::vector<std::string>& files, uint64_t* size, bool) override {
    files = {"/MANIFEST-000001"};
    *size = 1;
    return rocksdb::Status::OK();
  }

 private:
  SimDisk& disk_;
};

/// The mark's file: what is written is there unless the power goes.
class MemoryMark final : public storage::MarkFile {
 public:
  explicit MemoryMark(SimDisk& disk) : disk_(disk) {}

  Result<bool> Read(char* bytes, size_t size, int64_t offset) override {
    const auto at = static_cast<size_t>(offset);
    if (at + size > disk_.store_.mark.size()) return false;
    std::copy_n(disk_.store_.mark.data() + at, size, bytes);
    return true;
  }
  bool Write(const char* bytes, size_t size, int64_t offset) override {
    if (disk_.writes_before_death_ == 0) return true;
    if (disk_.store_.older_marks.size() == kOlder)
      disk_.store_.older_marks.erase(disk_.store_.older_marks.begin());
    disk_.store_.older_marks.push_back(disk_.store_.mark);
    const auto at = static_cast<size_t>(offset);
    disk_.store_.mark.resize(std::max(disk_.store_.mark.size(), at + size));
    std::copy_n(bytes, size, disk_.store_.mark.data() + at);
    return true;
  }
  bool Sync() override {
    disk_.store_.older_marks.clear();
    return true;
  }

 private:
  static constexpr size_t kOlder = 4;
  SimDisk& disk_;
};

// ---- SimDisk ----

void SimDisk::Replace(storage::DataFolderMeta identity) {
  identity_ = std::move(identity);
  store_ = {};
  away_.reset();
  if (observer_ != nullptr) observer_->OnLoss();
}

void SimDisk::TakeLogAway() {
  CHECK(!is_log_away());
  away_ = std::exchange(store_, {});
}

void SimDisk::GiveLogBack() {
  if (!is_log_away()) return;
  if (!store_.holds_store) store_ = *std::move(away_);
  away_.reset();
}

namespace {

/// As storage/rocks/db/rocks_db.cc does for a new database.
Result<RocksOpened> NewDb(std::unique_ptr<rocksdb::DB> db, bool lost_groups) {
  RocksOpened opened;
  opened.db.path = "simulated";
  opened.db.db = std::move(db);
  opened.db.entries = HandleOf(Family::kEntries);
  opened.db.sparse = HandleOf(Family::kSparse);
  opened.db.meta = HandleOf(Family::kMeta);
  if (!lost_groups) return opened;
  rocksdb::WriteBatch batch;
  batch.Put(opened.db.meta, storage::MetaKey(storage::kStoreRows, storage::MetaTag::kLostGroups),
            "");
  const rocksdb::Status status = opened.db.WriteSynced(&batch);
  if (!status.ok()) return storage::ToError(status, "start a new store");
  return opened;
}

}  // namespace

Result<storage::StoreParts> SimDisk::Open(std::vector<Executor*> readers) {
  writes_before_death_ = -1;
  // What a log held that is away is lost only now that another begins in its place.
  if (is_log_away() && !store_.holds_store && observer_ != nullptr) observer_->OnLoss();
  TRY_ASSIGN(RocksOpened opened, NewDb(std::make_unique<SimDb>(*this), /*lost_groups=*/false));
  store_.holds_store = true;
  AttachSegments(&opened.db);
  storage::StoreParts parts{
      .opened = std::move(opened),
      .mark = storage::SyncedMark::Open(std::make_unique<MemoryMark>(*this)).value(),
      .space = std::make_unique<storage::DiskSpace>(
          [this] { return std::optional(storage::DiskSpace::Room{free_bytes_, kRoomy}); }, 1 << 20),
      .readers = std::move(readers),
      .open_new_instead = [this](const std::string&) -> Result<RocksOpened> {
        reached_.Count(Rare::kStoreMovedAside);
        for (Table& table : store_.tables) table.clear();
        store_.database.reset();
        store_.segments.reset();
        store_.undo.clear();
        store_.rotten.clear();
        store_.meta_rotten = false;
        if (observer_ != nullptr) observer_->OnLoss();
        TRY_ASSIGN(RocksOpened anew, NewDb(std::make_unique<SimDb>(*this), /*lost_groups=*/true));
        anew.found = storage::Found::kNothing;
        AttachSegments(&anew.db);
        return anew;
      }};
  return parts;
}

void SimDisk::FailNextSync(bool no_space) {
  next_failure_ = no_space ? rocksdb::Status::IOError(rocksdb::Status::SubCode::kNoSpace)
                           : rocksdb::Status::IOError("injected");
}

void SimDisk::Mend() {
  free_bytes_ = kRoomy;
  next_failure_.reset();
  failing_reads_ = 0;
  entries_unreadable_ = false;
}

bool SimDisk::TakeReadError(Family family) {
  if (failing_reads_ == 0 && !(entries_unreadable_ && family == Family::kEntries)) return false;
  if (failing_reads_ > 0) --failing_reads_;
  reached_.Count(Rare::kReadError);
  return true;
}

// ---- writing ----

rocksdb::Status SimDisk::Write(rocksdb::WriteBatch* batch) {
  if (writes_before_death_ == 0) return rocksdb::Status::OK();  // nobody will ever hear of it
  if (writes_before_death_ > 0) --writes_before_death_;
  if (meanwhile_) meanwhile_();
  if (next_failure_) {
    const rocksdb::Status failure = *std::exchange(next_failure_, std::nullopt);
    // A failed sync tells nothing: the pages may have been written all the same, and are clean now.
    if (random_.Chance(1, 2)) Apply(batch);
    reached_.Count(Rare::kFailedSync);
    return failure;
  }
  Apply(batch);
  return rocksdb::Status::OK();
}

void SimDisk::Apply(rocksdb::WriteBatch* batch) {
  if (store_.undo.size() == kUndoKept) store_.undo.pop_front();
  store_.undo.emplace_back();
  store_.undo.back().sequence_before = store_.sequence;
  undoing_ = &store_.undo.back();
  const auto were_rotten = store_.rotten;
  BatchReader reader([this](Family family, std::string_view key,
                            std::string_view value) { Put(family, key, value); },
                     [this](Family family, std::string_view key) { Delete(family, key); },
                     [this](Family family, std::string_view begin, std::string_view end) {
                       DeleteRange(family, begin, end);
                     });
  const rocksdb::Status status = batch->Iterate(&reader);
  CHECK_MSG(status.ok(), status.ToString());
  undoing_ = nullptr;
  // What shorter copies leave open of a damaged gap stays damaged.
  for (const auto& [family, key, before] : store_.undo.back().rows) {
    if (family != Family::kEntries || !before || !were_rotten.contains(key)) continue;
    for (raft::Index at = FirstIndexOf(key, *before); at < storage::IndexOfKey(key); ++at) {
      const std::string hole = storage::EntryKey(storage::GroupOfKey(key), at);
      if (IsHole(*this, hole)) store_.rotten[hole] = true;
    }
  }
  std::erase_if(store_.rotten, [this](const auto& one) {
    return !table(Family::kEntries).contains(one.first) && !IsHole(*this, one.first);
  });
  store_.sequence += batch->Count();
  NoticeFirstSegment(*batch);
}

void SimDisk::Put(Family family, std::string_view key, std::string_view value) {
  if (family != Family::kMeta && storage::GroupOfKey(key) == storage::kStoreRows) return;
  std::string whole;
  if (family == Family::kEntries && store_.database) value = whole = WithPayload(key, value);
  Table& rows = table(family);
  auto row = rows.lower_bound(key);
  if (row != rows.end() && row->first == key) {
    const bool is_sound = family == Family::kEntries && !store_.rotten.contains(row->first);
    if (is_sound && row->second == value) reached_.Count(Rare::kEntryMoved);
    undoing_->rows.push_back({family, row->first, std::move(row->second)});
    row->second = value;
  } else {
    row = rows.emplace_hint(row, key, value);
    undoing_->rows.push_back({family, row->first, std::nullopt});
  }
  if (family == Family::kEntries && !store_.rotten.empty()) store_.rotten.erase(row->first);
  if (observer_ != nullptr) observer_->OnPut(family, key, value);
}

void SimDisk::Delete(Family family, std::string_view key) {
  Table& rows = table(family);
  const auto row = rows.find(key);
  if (row != rows.end()) {
    if (family == Family::kEntries) store_.rotten.erase(row->first);
    undoing_->rows.push_back({family, row->first, std::move(row->second)});
    rows.erase(row);
  }
  if (observer_ != nullptr) observer_->OnDelete(family, key);
}

void SimDisk::DeleteRange(Family family, std::string_view begin, std::string_view end) {
  Table& rows = table(family);
  auto row = rows.lower_bound(begin);
  while (row != rows.end() && row->first < end) {
    if (family == Family::kEntries && !store_.rotten.empty()) store_.rotten.erase(row->first);
    undoing_->rows.push_back({family, row->first, std::move(row->second)});
    row = rows.erase(row);
  }
  if (observer_ != nullptr) observer_->OnDeleteRange(family, begin, end);
}

// ---- damage ----

bool SimDisk::Rot(GroupId group, uint64_t index, bool torn) {
  const auto row = table(Family::kEntries).lower_bound(storage::EntryKey(group, index));
  if (row == table(Family::kEntries).end() || storage::GroupOfKey(row->first) != group)
    return false;
  store_.rotten[row->first] = torn;
  store_.ever_rotten = true;
  return true;
}

bool SimDisk::HasRowOfItsOwn(GroupId group, uint64_t index) const {
  const auto row = table(Family::kEntries).find(storage::EntryKey(group, index));
  return row != table(Family::kEntries).end() &&
         storage::DecodeEntry(group, index, row->second).value().entry.span == 1;
}

void SimDisk::EndOfProcess(bool power) {
  writes_before_death_ = 0;
  next_failure_.reset();
  failing_reads_ = 0;
  if (power) store_.segments->LosePower();
  CheckDatabase();
  if (!power || store_.older_marks.empty()) return;
  // The mark is never synced: any of its last states may be what the disk has.
  const size_t kept = random_.Below(store_.older_marks.size() + 1);
  if (kept < store_.older_marks.size()) store_.mark = store_.older_marks[kept];
  store_.older_marks.clear();
}

size_t SimDisk::LoseNewestWrites(size_t batches) {
  size_t lost = 0;
  for (; batches > 0 && !store_.undo.empty(); --batches) {
    Undo undo = std::move(store_.undo.back());
    store_.undo.pop_back();
    // A frame without rows is missed like any other.
    lost += store_.database ? std::max<size_t>(undo.rows.size(), 1) : undo.rows.size();
    for (auto row = undo.rows.rbegin(); row != undo.rows.rend(); ++row) {
      if (row->value_before) {
        table(row->family)[row->key] = std::move(*row->value_before);
      } else {
        table(row->family).erase(row->key);
      }
      if (row->family == Family::kEntries) store_.rotten.erase(row->key);
    }
    store_.sequence = undo.sequence_before;
    if (store_.database) DamageFrameAfter(undo.position_before);
  }
  if (lost > 0) store_.unnoticed_loss = store_.ever_lost_writes = true;
  if (lost > 0 && observer_ != nullptr) observer_->OnLoss();
  return lost;
}

bool SimDisk::may_miss_groups() const {
  return table(Family::kMeta)
      .contains(storage::MetaKey(storage::kStoreRows, storage::MetaTag::kLostGroups));
}

}  // namespace jangada::sim
