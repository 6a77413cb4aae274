// DamageRecorder: keeps the table of damage in step with the writes. It enters the entries that
// readers suspect, and removes those that a synced write has replaced. On the log syncer's
// executor.
#pragma once

#include <utility>
#include <vector>

#include "storage/damage_table.h"
#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/entries/group_log.h"

namespace jangada::storage {

class DamageRecorder {
 public:
  DamageRecorder(const RocksDb& db, DamageTable& table) : db_(db), table_(table) {}

  /// Enters those suspects that no write explains, and answers how many they are. `log` null: the
  /// group is gone.
  Result<size_t> Confirm(GroupId group, const GroupLog* log, const std::vector<Suspect>& suspects);
  /// Damage in the range ends with the next sync.
  void NoteOverwritten(GroupId group, raft::IndexRange range);
  void OnSynced();

  /// Any thread.
  uint64_t found() const { return table_.totals().found; }

 private:
  const RocksDb& db_;
  DamageTable& table_;
  std::vector<std::pair<GroupId, raft::IndexRange>> overwritten_;  // since the last sync
};

}  // namespace jangada::storage
