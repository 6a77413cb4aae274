// SimDisk: what one node keeps, as its disk holds it: the rows of its database, the mark of synced
// writes, its identity. It outlives every process of the node, loses what was not synced when a
// crash says so, fills up, fails, hangs and rots. SimDb is RocksDB's interface to it: all that the
// store uses, on memory. disk_segments.cc adds the segment log.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "storage/data_folder.h"
#include "storage/rocks/store_parts.h"
#include "storage/segments/frame.h"
#include "tests/sim/reached.h"
#include "tests/storage/segments/mem_segment_files.h"

namespace jangada::sim {

enum class Family : uint32_t { kDefault = 0, kEntries = 1, kSparse = 2, kMeta = 3 };
inline constexpr size_t kFamilies = 4;

/// Told of every row that becomes durable, in order.
class RowObserver {
 public:
  virtual ~RowObserver() = default;
  virtual void OnPut(Family family, std::string_view key, std::string_view value) = 0;
  virtual void OnDelete(Family family, std::string_view key) = 0;
  virtual void OnDeleteRange(Family family, std::string_view begin, std::string_view end) = 0;
  /// Rows went that were durable: a fault took them, no write did.
  virtual void OnLoss() = 0;
};

class SimDisk {
 public:
  using Table = std::map<std::string, std::string, std::less<>>;
  using Tables = std::array<Table, kFamilies>;

  SimDisk(Random random, Reached& reached) : random_(random), reached_(reached) {}

  void SetObserver(RowObserver* observer) { observer_ = observer; }
  /// Called when a synced write begins: what the process's other threads do meanwhile.
  void SetMeanwhile(std::function<void()> meanwhile) { meanwhile_ = std::move(meanwhile); }

  /// In place of the tiny sizes that each start draws.
  void UseRealSizes() { has_real_sizes_ = true; }

  // ---- what is on it ----
  storage::DataFolderMeta& identity() { return identity_; }
  Table& table(Family family) { return store_.tables[static_cast<size_t>(family)]; }
  const Table& table(Family family) const { return store_.tables[static_cast<size_t>(family)]; }
  /// The same, wherever the log is: one that is away holds what it held.
  const Table& kept(Family family) const {
    const bool away = is_log_away() && !store_.holds_store;
    return (away ? *away_ : store_).tables[static_cast<size_t>(family)];
  }
  uint64_t sequence() const { return store_.sequence; }
  bool holds_store() const { return store_.holds_store; }
  /// A new disk, empty but for the identity that is given.
  void Replace(storage::DataFolderMeta identity);
  /// The store is not where it was, while the identity is: a mount that did not come. REQUIRES: no
  /// process has it open.
  void TakeLogAway();
  /// It is there again, if nothing was put in its place; then that stays. REQUIRES: as above.
  void GiveLogBack();
  bool is_log_away() const { return away_.has_value(); }

  /// What a store opens on: all of it in memory. `readers` outlive the store.
  Result<storage::StoreParts> Open(std::vector<Executor*> readers);

  static constexpr int64_t kRoomy = int64_t{1} << 40;

  // ---- faults; they stay until they are taken back ----
  /// Takes back all but damage.
  void Mend();
  /// So much room is left; at first more than anybody needs.
  void SetFree(int64_t bytes) { free_bytes_ = bytes; }
  bool IsFull() const { return free_bytes_ < kRoomy; }
  /// The next sync fails: what it wrote is there after a restart, or not.
  void FailNextSync(bool no_space);
  /// The next so many walks over rows meet an error that is gone when one looks again.
  void FailReads(int count) { failing_reads_ = count; }
  /// Every read of an entry's row meets such an error.
  void SetEntriesUnreadable(bool unreadable) { entries_unreadable_ = unreadable; }
  /// A bit of an entry's row flips, or (`torn`) its table block cannot be read at all. False: there
  /// is no such row.
  bool Rot(GroupId group, uint64_t index, bool torn);
  /// It is held, and not by a gap that stands for others too.
  bool HasRowOfItsOwn(GroupId group, uint64_t index) const;
  size_t rotten() const { return store_.rotten.size(); }
  /// A table block of the rows by which all others are understood cannot be read any more.
  void RotMeta() { store_.meta_rotten = true; }
  /// No fault has changed or taken an entry that this store had synced.
  bool has_only_sound_entries() const { return !store_.ever_rotten && !store_.ever_lost_writes; }
  bool is_meta_rotten() const { return store_.meta_rotten; }

  // ---- crashes; between two processes, but for BeginDying ----
  /// Of the writes that come from here on, only the first `writes` reach the disk: the process is
  /// dying.
  void BeginDying(int writes) { writes_before_death_ = writes; }
  /// The process is gone. power: what the file system had not synced by itself may be gone, too.
  void EndOfProcess(bool power);
  /// The newest synced writes are gone: RocksDB drops what follows a damaged record of its log.
  /// Returns how many rows went.
  size_t LoseNewestWrites(size_t batches);
  /// A store has opened on it, and has made durable what it missed.
  void NoteStarted() {
    CheckDatabase();
    store_.unnoticed_loss = false;
  }
  /// Something was lost that no start of the store has had a chance to notice.
  bool has_unnoticed_loss() const { return store_.unnoticed_loss; }
  /// The store knows that whole groups may be missing.
  bool may_miss_groups() const;

 private:
  friend class SimDb;
  friend class SimRows;
  friend class MemoryMark;

  static constexpr size_t kUndoKept = 64;  // batches

  /// What a batch changed, so that it can be taken back.
  struct Undo {
    uint64_t sequence_before = 0;
    storage::LogPosition position_before;  // of a frame
    struct Row {
      Family family;
      std::string key;
      std::optional<std::string> value_before;
    };
    std::vector<Row> rows;
  };

  rocksdb::Status Write(rocksdb::WriteBatch* batch);
  void Apply(rocksdb::WriteBatch* batch);
  void Put(Family family, std::string_view key, std::string_view value);
  void Delete(Family family, std::string_view key);
  void DeleteRange(Family family, std::string_view begin, std::string_view end);
  /// True: this read fails.
  bool TakeReadError(Family family = Family::kDefault);

  // ---- the segment log ----
  struct Database {
    Tables rows;
    Tables flushed;
    std::vector<rocksdb::WriteBatch> unflushed;
    storage::LogPosition newest;                            // that the disk's tables have taken
    std::map<uint64_t, rocksdb::WriteBatch> deferred = {};  // synced frames that `rows` lacks
  };
  /// What the store reads.
  const Table& shown(Family family, bool only_flushed = false) const {
    if (!store_.database) return table(family);
    return (only_flushed ? store_.database->flushed
                         : store_.database->rows)[static_cast<size_t>(family)];
  }
  /// At each start, with sizes drawn anew.
  void AttachSegments(storage::RocksDb* db);
  storage::MemSegmentFiles::Fate FateOfFrame();
  void NoticeFirstSegment(const rocksdb::WriteBatch& batch);
  void OnFrameSynced(uint64_t segment, uint64_t offset);
  /// Into the disk's tables. `end`: of the frame that the rows are from.
  void TakeFrame(rocksdb::WriteBatch* rows, const storage::LogPosition& end);
  void WriteUnlogged(rocksdb::WriteBatch* batch);
  void Flush();
  /// The newest frame, which follows `before`.
  void DamageFrameAfter(const storage::LogPosition& before);
  /// An entry's row with its payload in place of its extents.
  std::string WithPayload(std::string_view key, std::string_view value) const;
  void CheckDatabase() const;

  Random random_;
  Reached& reached_;
  RowObserver* observer_ = nullptr;
  std::function<void()> meanwhile_;
  bool has_real_sizes_ = false;

  /// All that the store has written.
  struct Store {
    bool holds_store = false;
    Tables tables;
    std::shared_ptr<storage::MemSegmentFiles> segments;
    std::optional<Database> database;  // until the segment log begins it is `tables`
    uint64_t sequence = 0;
    std::deque<Undo> undo;
    std::string mark;                                 // the bytes of the file
    std::vector<std::string> older_marks;             // since the last sync of the file system
    std::map<std::string, bool, std::less<>> rotten;  // keys of entries -> torn
    bool meta_rotten = false;
    bool unnoticed_loss = false;
    bool ever_lost_writes = false;
    bool ever_rotten = false;
  };

  storage::DataFolderMeta identity_;
  Store store_;
  std::optional<Store> away_;
  Undo* undoing_ = nullptr;

  int64_t free_bytes_ = kRoomy;
  std::optional<rocksdb::Status> next_failure_;
  int failing_reads_ = 0;
  bool entries_unreadable_ = false;
  int writes_before_death_ = -1;  // -1: it lives
};

}  // namespace jangada::sim
