// What a replica does so that deleted records can leave the disk. Ordinary trims stop at a sparse
// row, and keep a batch whole; here both go to the record.
#include <utility>

#include "server/replication/replica.h"
#include "storage/entry_cache.h"
#include "storage/record_batch/blank.h"

namespace jangada::server {

void Replica::DropDeleted(Callback<Status> done) {
  if (!core_.running()) return done(Error{ErrorCode::kUnavailable, "the replica does not run"});
  const AppliedState& state = applier_.state();
  const int64_t start = machine_->local_start_offset();
  if (start <= state.base.next_offset) return done({});
  if (start >= state.next_offset) {
    return checkpointer_.TrimTo({state.applied + 1, state.next_offset}, std::move(done));
  }
  auto on_read = [this, alive = core_.session(), start, revision = cleaning_.revision(),
                  done = std::move(done)](Result<std::vector<raft::Entry>> read) mutable {
    if (!read.ok()) return done(read.error());
    if (alive.expired() || !core_.running() || read->empty()) {
      return done(Error{ErrorCode::kUnavailable, "the replica has just started again"});
    }
    raft::Entry& first = read->front();
    const TrimPoint point{first.index, first.base_offset};
    checkpointer_.TrimTo(point, [this, first = std::move(first), start, revision,
                                 done = std::move(done)](const Status& trimmed) mutable {
      if (!trimmed.ok() || first.base_offset >= start) return done(trimmed);
      if (cleaning_.HasRewrittenSince(revision)) {
        return done(Error{ErrorCode::kUnavailable, "the replica's log is being compacted"});
      }
      BlankDeleted(std::move(first), start, std::move(done));
    });
  };
  ReadOffset(start, 1, std::move(on_read));
}

/// Replicas then differ in records that none of them serves.
void Replica::BlankDeleted(raft::Entry first, int64_t log_start_offset, Callback<Status> done) {
  // A write of the entry itself that comes later would undo the replacement.
  if (core_->status().durable < first.index) {
    return done(Error{ErrorCode::kUnavailable, "the replica's disk is behind"});
  }
  const auto deleted = static_cast<int32_t>(log_start_offset - first.base_offset);
  Result<std::optional<Bytes>> blanked = storage::BlankFirstRecords(first.payload.view(), deleted);
  if (!blanked.ok()) return done(blanked.error());
  std::optional<Bytes>& payload = *blanked;
  if (!payload) return done({});
  first.payload = *std::move(payload);
  first.payload_crc = 0;
  ReplaceEntries({std::move(first)}, std::move(done));
}

void Replica::ReplaceEntries(std::vector<raft::Entry> entries, Callback<Status> done) {
  core_.context().cache.Erase(core_.group());
  cleaning_.OnReplacing();
  ScheduleTurn();
  auto on_written = [this, alive = core_.session(), done = std::move(done)](Status status) mutable {
    if (!alive.expired() && !status.ok() && status.error().code == ErrorCode::kIoError) {
      OnStoreError(status.error());
    }
    done(std::move(status));
  };
  core_.context().store.Persist({.group = core_.group(), .replacements = std::move(entries)},
                                core_.executor(), std::move(on_written));
}

}  // namespace jangada::server
