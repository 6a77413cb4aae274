#include "server/partition/abort_finder.h"

#include <utility>

#include "storage/markers.h"

namespace jangada::server {

void AbortFinder::Find(int64_t offset, int64_t end_offset, Done done) const {
  // Only the store knows which markers a pass has removed.
  if (replica_.IsReadyLeader() && recent_aborts_.Covers(offset) &&
      offset >= state_.compaction().points().delete_horizon) {
    return done(recent_aborts_.Read(offset, end_offset));
  }
  // The followers alone may have committed a marker: the store knows it once it is synced here.
  replica_.WhenSynced(
      replica_.applied(),
      [&store = core_.context().store, &shard = core_.executor(), group = core_.group(), offset,
       end_offset, done = std::move(done)](const Status& synced) mutable {
        if (!synced.ok()) return done(synced.error());
        store.ReadAborted(group, offset, end_offset, shard, std::move(done));
      });
}

void AbortFinder::OnBatchApplied(const raft::Entry& entry) {
  if (entry.base_offset != state_.last_abort_offset() || !replica_.IsReadyLeader()) return;
  const auto aborted = storage::AbortOf(entry);
  aborted ? recent_aborts_.Add(*aborted) : recent_aborts_.BeginAt(entry.base_offset + 1);
}

void AbortFinder::OnLeaderReady() { recent_aborts_.BeginAt(state_.last_abort_offset() + 1); }

void AbortFinder::OnLeadershipLost() { recent_aborts_.BeginAt(0); }

}  // namespace jangada::server
