// TransactionChecker: what transactions must not do, judged by what their producers and readers did
// and were told and by what came to stand in the logs, in the order in which it all happened. It
// names:
//
//   aborted-read           a reader of committed records got a record of an aborted transaction
//   uncommitted-read       ... or went beyond the last stable offset
//   made-up-read           ... or got a marker, or what does not stand at that offset
//   committed-skipped      ... or left out a record that it must see
//   made-up-abort          a fetch names an abort that never was, or that ended before its offset
//   stable-offset-ahead    a last stable offset above a transaction that is still open
//   stale-stable-offset    a listed one below what was stable before the question
//   duplicate              one value at two offsets
//   lost-write             acknowledged, and not at that offset
//   torn-transaction       committed in one log and aborted in another
//   lost-commit            its producer was told that it committed, and it is aborted
//   aborted-commit         committed, though its producer was told otherwise, or never asked
//   zombie-commit          committed at the request of a producer that had been replaced by then
//   torn-offsets           offsets of an aborted transaction count, or those of a committed do not
//   consumed-twice         two committed transactions consumed the same offset
//   hanging-transaction    at the end, a transaction is open
//   unseen                 at the end, nobody has read to the end of a log
//
// Of a restore from a backup it names:
//
//   restore-tears          some records of a transaction are shown, or its offsets count, and not
//   all restore-lacks-input    a transaction is kept, and a committed record that it consumed is
//   not restore-skips          a transaction is kept, and an earlier one of its id is not

//
// Markers and aborted records are the only holes in what a reader sees. Transactions may
// interleave, and no reader sees two partitions at one moment. Pure; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/history/checker.h"
#include "tests/history/history.h"
#include "tests/history/partition_model.h"

namespace jangada::history {

/// Of one transaction as its producer sees it; positive. Here values are unique among all keys.
using TransactionNumber = int64_t;

/// One of the producers that have a transactional id one after the other.
struct Incarnation {
  std::string transactional_id;
  int64_t number = 0;  // a later one has a higher number
};

/// What one fetch gave to a reader of committed records.
struct CommittedRead {
  Key key = 0;
  Offset from = 0;
  Offset next = 0;  // where the reader goes on
  std::vector<Polled> records = {};
  Offset log_start = 0;
  Offset stable_offset = 0;
  std::vector<Abort> aborts = {};
};

/// The offsets of a key from `from` to below `to`.
struct Consumed {
  Key key = 0;
  Offset from = 0;
  Offset to = 0;
};

/// What a restored cluster has of one log.
struct RestoredLog {
  Offset start = 0;
  Offset end = 0;
  std::set<Offset> shown = {};  // to a reader of committed records, without regard to compaction
  Offset group_offset = 0;
  TransactionNumber staged_by = 0;  // of that offset
};
/// A log that is left out excuses all that it holds: it is purged, or the plan says that it may
/// tear.
using RestoredLogs = std::map<Key, RestoredLog>;

class TransactionChecker {
 public:
  // ---- producers ----
  void OnInitialized(const Incarnation& producer);
  /// Before they are sent. Values of which nobody says this are in no transaction.
  void OnSends(TransactionNumber number, const std::vector<Value>& values);
  void OnAcknowledged(const std::vector<Value>& values, Offset base_offset);
  /// Before the transaction asks that `consumed.to` be the group's offset. There is one group.
  void OnStages(TransactionNumber number, const Consumed& consumed);
  void OnAsksToCommit(TransactionNumber number, const Incarnation& producer);
  /// The producer has learned for certain how it ends.
  void OnToldFate(TransactionNumber number, bool committed);

  // ---- logs: what a quorum has, in their order ----
  /// `producer_id` is given for a batch of a transaction.
  void OnBatch(Key key, const std::vector<Value>& values, std::optional<int64_t> producer_id);
  void OnMarker(Key key, int64_t producer_id, bool commit);

  // ---- readers ----
  void OnRead(const CommittedRead& read);
  /// What is known when a question is asked binds its answer: these are passed as `least`.
  Offset StableOffset(Key key) const;
  Offset GroupOffset(Key key) const;  // 0: nothing is consumed
  void OnListed(Key key, Offset least, Offset stable_offset, Offset log_start);
  /// The group's offset was told as stable. `staged_by`: 0 where the group has none.
  void OnGroupOffset(Key key, Offset least, Offset offset, TransactionNumber staged_by);

  /// `existing`: the keys that were not deleted; `read`: those of them that had readers.
  void End(const std::set<Key>& existing, const std::set<Key>& read);

  const std::vector<Anomaly>& found() const { return found_; }

  /// The first anomaly of a restore of these logs. restored_transactions.cc.
  std::optional<Anomaly> JudgeRestore(const RestoredLogs& logs) const;

 private:
  enum class Witness : uint8_t { kProducer, kLog, kGroup };
  struct Fate {
    bool committed = false;
    Witness witness = Witness::kProducer;
  };
  struct Transaction {
    std::string transactional_id;  // known once it is asked to commit
    bool asked_to_commit = false;
    bool by_zombie = false;
    std::optional<Consumed> consumed;
    std::optional<Fate> fate;  // as it was first seen
  };
  struct Partition {
    PartitionModel log;
    Offset read_to = 0;
    std::map<Offset, Offset> consumed;  // by committed transactions: to -> from
  };

  /// Of the parts of a transaction in a restore, one that is kept and one that is not; empty: none.
  struct Parts {
    std::string kept;
    std::string lost;
  };

  std::map<TransactionNumber, Parts> PartsIn(const RestoredLogs& logs) const;
  /// A committed record among these that the restore lacks, or else their end if it lacks that.
  std::optional<Offset> FindLostInput(const Consumed& consumed, const RestoredLogs& logs) const;
  void Report(const char* name, std::string what) { found_.push_back({name, std::move(what)}); }
  void Learn(TransactionNumber number, const Fate& fate);
  void ReportConflict(TransactionNumber number, Witness of_commit, Witness of_abort);
  void Consume(TransactionNumber number, const Consumed& consumed);
  void CheckRecords(const CommittedRead& read, const PartitionModel& log);
  void CheckNotAhead(Key key, Offset stable_offset, Offset log_start);

  std::map<std::string, int64_t> newest_;  // of the incarnations that were initialized
  std::map<TransactionNumber, Transaction> transactions_;
  std::map<Value, TransactionNumber> senders_;
  std::map<Value, Offset> offsets_;
  std::map<Key, Partition> partitions_;
  std::vector<Anomaly> found_;
};

}  // namespace jangada::history
