// CompactedLog: the model of one compacted partition. It keeps every record that was ever
// committed, knows which of them may be gone by now, and judges what readers and replicas hold
// against that:
//
//   record-changed     a survivor has another offset, timestamp or content
//   record-lost        the last committed value of its key is gone
//   cleaned-too-far    a record is gone at or above the clean point
//   tombstone-dropped  ... or a tombstone at or above the delete horizon,
//   marker-dropped     ... or a marker
//   key-returns        a replica holds a value of a key, and no longer its tombstone
//   aborted-appears    an aborted record is shown, or held without its marker
//   committed-hidden   a reader takes a committed record for aborted
//   not-cleaned        a replica says that it has cleaned, and holds what had to go
//   empty-batch        a batch has no record, or does not end with its last one
//
// Pure; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/types.h"
#include "storage/record_batch/record_batch.h"
#include "tests/history/checker.h"
#include "tests/sim/raft_checker.h"

namespace jangada::sim {

/// The records of a range of offsets, as a reader or a replica has them.
struct Excerpt {
  int64_t from = 0;
  int64_t to = 0;
  std::vector<storage::Record> records = {};  // ascending; also markers and aborted ones
};

class CompactedLog {
 public:
  using Verdict = std::optional<history::Anomaly>;

  /// The next committed entry.
  void Append(const raft::Entry& entry);
  void Allow(const LogPoints& points) { points_ = points; }

  const LogPoints& points() const { return points_; }
  int64_t end() const { return static_cast<int64_t>(records_.size()); }
  /// The offset at which the entry began when it was written, or at which the next will.
  int64_t OffsetOf(raft::Index index) const {
    return index > offsets_.size() ? end() : offsets_.at(index - 1);
  }
  const storage::Record& At(int64_t offset) const { return Of(offset).record; }
  bool IsMarker(int64_t offset) const { return Of(offset).fate == Fate::kMarker; }
  bool IsCommitted(int64_t offset) const { return Of(offset).fate == Fate::kCommitted; }
  /// Of the record's transaction; -1: it is in none, or that is open.
  int64_t MarkerOf(int64_t offset) const { return Of(offset).marker; }
  /// No transaction is open below it.
  int64_t StableOffset() const;

  /// Adds the records of a batch to `excerpt`, but those below its `from`.
  static Verdict Unpack(std::string_view batch, int64_t base_offset, Excerpt* excerpt);
  /// What is there is unchanged, and what is not may be gone.
  Verdict Judge(const Excerpt& excerpt) const;
  /// `shown`: the offsets of `excerpt` that a reader of committed records hands to its program.
  Verdict JudgeShown(const Excerpt& excerpt, const std::set<int64_t>& shown) const;
  /// Of all that one replica holds. It says that it has cleaned up to `cleaned_to`.
  Verdict JudgeReplica(const Excerpt& held, int64_t cleaned_to) const;
  /// A search for the first record at or after the time has answered `offset`.
  Verdict JudgeSearch(int64_t timestamp_ms, int64_t offset) const;
  /// The first record that is neither the last value of its key nor the end of the log; -1: none.
  int64_t FirstLeftOver(const Excerpt& held) const;

 private:
  enum class Fate : uint8_t { kOpen, kCommitted, kAborted, kMarker };
  struct Written {
    storage::Record record;
    Fate fate = Fate::kOpen;
    int64_t batch_end = 0;
    int64_t marker = -1;  // of its transaction
  };

  const Written& Of(int64_t offset) const { return records_.at(static_cast<size_t>(offset)); }
  void Decide(int64_t offset, Fate fate);
  /// Aborted, or followed by a committed record of its key below `point`.
  bool IsDead(int64_t offset, int64_t point) const;
  /// The rule that its absence breaks; nullptr: it may be gone.
  const char* RuleAgainstLossOf(int64_t offset) const;
  history::Anomaly About(const char* name, int64_t offset, const std::string& what) const;

  std::vector<Written> records_;                        // by offset
  std::vector<int64_t> offsets_;                        // [i] is where entry i + 1 begins
  std::map<std::string, std::set<int64_t>> committed_;  // by key
  std::map<int64_t, std::vector<int64_t>> open_;        // by producer
  LogPoints points_;
};

}  // namespace jangada::sim
