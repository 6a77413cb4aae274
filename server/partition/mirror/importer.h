// Importer: appends a source's batches to a mirror at their own offsets, and remembers what the
// mirroring process has reported. It exists while its replica is the ready leader of a partition
// that is or was a mirror, and keeps nothing that a new leader would need. On the partition's
// shard.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/lifetime.h"
#include "server/partition/mirror/fence.h"
#include "server/partition/mirror/requests.h"
#include "server/partition/trimmer.h"

namespace jangada::server {

class Importer {
 public:
  using Done = Callback<Result<ImportResult>>;

  /// All outlive the importer.
  Importer(const PartitionCore& core, MirrorFence* fence, Trimmer* trimmer)
      : core_(core), fence_(*fence), trimmer_(*trimmer) {}

  /// See Partition::Import.
  void Import(ImportRequest request, Done done);
  MirrorView View() const;

 private:
  Status CheckMayImport(const ImportRequest& request);
  /// The date up to which the copy is known to be complete; -1: there is none.
  int64_t CompleteMs() const;
  Status NoteMissedTombstones(const ImportRequest& request);
  Status NoteKeptRecords(int64_t end);
  std::vector<raft::Entry> EntriesOf(const ImportRequest& request) const;
  void Append(ImportRequest request, Done done);
  void OnAppended(const ImportRequest& request, int64_t asked_ms, Done done);
  void NoteReport(const SourceReport& report, int64_t heard_ms);
  void NoteComplete(int64_t date_ms);
  void NoteVerified(int64_t verified_end, Done done);
  void NoteDivergence(const Divergence& divergence, Done done);
  /// `propose` gets the callback of a command. The request is answered once that is applied.
  void AnswerOnceApplied(const std::function<Status(Callback<Result<Proposed>>)>& propose,
                         Done done);

  const PartitionCore& core_;
  const PartitionState& state_ = core_.state();
  MirrorFence& fence_;
  Trimmer& trimmer_;
  const raft::Term term_ = core_.replica().status().term;
  const Lifetime lifetime_;

  // What this leader has heard.
  int64_t heard_us_ = core_.executor().NowUs();
  int64_t source_end_offset_ = -1;
  int64_t complete_ms_ = -1;
  int64_t offsets_ms_ = -1;  // the date of the groups' offsets
  std::string stop_reason_;
  int64_t skipped_offsets_ = 0;
  int64_t skipped_us_ = 0;
};

}  // namespace jangada::server
