// EntryRewriter: the second half of a pass. It walks the entries beside the list of survivors, and
// keeps each, thins it, or merges it into a gap. What must be written gathers in steps.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/result.h"
#include "raft/types.h"
#include "storage/cleaner/survivors.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {

class EntryRewriter {
 public:
  /// `survivors` is finished, and outlives the rewriter.
  EntryRewriter(Survivors& survivors, int64_t clean_point, int64_t delete_horizon)
      : survivors_(survivors), clean_point_(clean_point), delete_horizon_(delete_horizon) {}

  /// REQUIRES: entries come in the order of the log, and begin below the clean point.
  Status Add(const raft::Entry& entry);

  /// Of the step so far.
  size_t step_bytes() const { return step_bytes_; }
  size_t step_entries() const { return step_entries_; }
  /// For GroupWrite::replacements; it may be empty. The log is valid after each step.
  std::vector<raft::Entry> TakeStep();

  int64_t removed_records() const { return removed_records_; }
  /// See CleanedMark.
  int64_t first_expiring() const { return first_expiring_; }

 private:
  Status AddBatch(const raft::Entry& entry);
  /// The offset deltas of the entry's survivors.
  Result<std::vector<int32_t>> SurvivorsOf(const raft::Entry& entry);
  /// Whether a tombstone or a marker stays.
  bool Spares(int64_t offset);
  void Remove(const raft::Entry& entry);
  void EndGap();

  Survivors& survivors_;
  const int64_t clean_point_;
  const int64_t delete_horizon_;

  std::optional<Survivor> ahead_;   // was taken from the list, and lies in a later entry
  std::optional<raft::Entry> gap_;  // that the entries so far end with
  bool gap_is_stored_ = false;

  std::vector<raft::Entry> step_;
  size_t step_bytes_ = 0;
  size_t step_entries_ = 0;  // that it replaces

  int64_t removed_records_ = 0;
  int64_t first_expiring_ = -1;
};

}  // namespace jangada::storage
