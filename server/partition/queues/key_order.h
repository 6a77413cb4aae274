// KeyOrder: keeps each key's order in one partition of a queue, while this replica leads. A record
// joins its key's line when the leader first meets it. It leaves the line when its end is
// committed, so that no later leader can deliver it again. Records that do not have their turn are
// held in the DeliveryTable.
//
// The lines are not stored. A new KeyOrder reads the keys of all unfinished records from the log:
// first of those that are locked, then of all by ascending offset. On the partition's shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "server/partition/queues/key_lines.h"
#include "server/partition/queues/key_reader.h"
#include "server/partition/queues/settle_journal.h"
#include "server/partition/queues/unpacked_batch.h"

namespace jangada::server::queues {

class KeyOrder {
 public:
  /// The limit on the records in all lines. Each also counts as a run in the node's RunBudget.
  static constexpr size_t kMaxRecords = 100'000;
  static constexpr size_t kGuaranteedRecords = 500;

  /// REQUIRES: the table has inherited its locks.
  KeyOrder(QueueCore& core, SettleJournal& journal);
  ~KeyOrder();
  KeyOrder(const KeyOrder&) = delete;
  KeyOrder& operator=(const KeyOrder&) = delete;

  /// A locked record whose key is unknown may have any key, so nothing is delivered beside it.
  bool holds_all() const { return !unread_locks_.empty(); }
  bool has_lines() const { return lines_.records() > 0; }
  bool has_unread_keys() const { return !unread_.empty(); }
  bool IsFull() const;
  /// Names the longest line. Empty if few of the unfinished records wait for their keys.
  std::string DescribeLongestLine() const;
  /// Adds why the keys cannot be read, if they are still needed.
  void ReportStall(QueueBacklog* backlog) const;

  // These two return the first of the offsets, as far as they may be delivered. If that is none,
  // they have held the first one in the table.
  /// REQUIRES: the offsets begin at the table's next(), and the batch has a record for each. The
  /// caller locks those that are returned.
  OffsetRange AdmitNew(OffsetRange offsets, const UnpackedBatch& batch);
  /// REQUIRES: they lie in one available run.
  OffsetRange AdmitAvailable(OffsetRange offsets, int64_t most);

  void OnCommitted(const SettleQueue& command);
  void OnRedriven(OffsetRange offsets) { unread_.Put(offsets, {}); }
  /// At the end of a turn.
  void Poll();

 private:
  using Offsets = RangeMap<std::monostate>;

  bool IsLocked(int64_t offset) const;
  void Release(std::optional<int64_t> offset);
  void ForgetEndedLocks();
  void ReadLocks();
  void ReadUnfinished();
  std::optional<int64_t> FirstUnreadFrom(int64_t offset) const;
  void ForgetFinished();
  void Place(const KeyReader::Record& record);

  QueueCore& core_;
  SettleJournal& journal_;
  KeyLines lines_;
  KeyReader reader_{core_};
  Offsets unread_;        // the table's records among them are not delivered yet
  Offsets unread_locks_;  // those below `locks_read_until_` are gone from the log
  int64_t locks_read_until_ = 0;
  size_t charged_ = 0;  // to the node's RunBudget
};

}  // namespace jangada::server::queues
