// Replacer: the log syncer's part for writes of replacements. It has their rows made, tells the
// eraser where the former payloads lie, and after the sync tells the reclaimers and the table of
// damage. On the writer's executor, but for ledger().
#pragma once

#include <rocksdb/write_batch.h>

#include <map>
#include <vector>

#include "storage/rocks/entries/entry_checker.h"
#include "storage/rocks/entries/group_log.h"
#include "storage/rocks/segment_log.h"
#include "storage/rocks/space/rewrite_ledger.h"

namespace jangada::storage {

class Replacer {
 public:
  /// Where a write goes.
  struct Target {
    GroupLog& log;
    rocksdb::WriteBatch& batch;
    SegmentLog& segments;
    Placement& placement;
  };
  /// What is left of holes that a write has filled in part.
  struct Remainder {
    GroupId group;
    std::vector<Suspect> suspects;
  };
  using Ranges = std::vector<raft::IndexRange>;

  explicit Replacer(const RocksDb& db) : db_(db) {}

  /// Answers the indices that have new rows. After an error the batch is as it was. REQUIRES: no
  /// write of the group is in the batch.
  Result<Ranges> Rewrite(const GroupWrite& write, const Target& target);
  /// The same for entries that keep their payloads, so that nothing must be read.
  Ranges Move(const GroupWrite& write, const Target& target);
  /// The batch is durable, and the views show it.
  std::vector<Remainder> OnSynced();

  /// All rows `R`; none of them changes afterwards. REQUIRES: the batch is empty.
  Result<std::vector<Replaced>> CloseReplaced();
  RewriteLedger& ledger() { return ledger_; }

 private:
  static void Place(const GroupWrite& write, const Target& target);
  void NoteReplaced(GroupId group, const RewriteGarbage& garbage, const Target& target);

  const RocksDb& db_;
  RewriteLedger ledger_;
  std::map<GroupId, Replaced> open_;           // the row `R` that a group's next rewrite adds to
  std::map<GroupId, RewriteGarbage> garbage_;  // of the batch
  std::vector<Remainder> remainders_;          // of the batch
};

}  // namespace jangada::storage
