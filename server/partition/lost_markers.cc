#include "server/partition/lost_markers.h"

#include <algorithm>

#include "storage/record_batch/marker.h"

namespace jangada::server {

std::vector<raft::Entry> RebuildAbortMarkers(std::span<const storage::DamagedEntry> lost,
                                             std::span<const storage::AbortedTransaction> aborted) {
  std::vector<raft::Entry> markers;
  for (const storage::DamagedEntry& entry : lost) {
    const auto found = std::ranges::lower_bound(aborted, entry.base_offset, {},
                                                &storage::AbortedTransaction::marker_offset);
    if (entry.type != raft::EntryType::kRecords || found == aborted.end() ||
        found->marker_offset != entry.base_offset) {
      continue;
    }
    markers.push_back({.index = entry.position.index,
                       .term = entry.position.term,
                       .type = raft::EntryType::kRecords,
                       .base_offset = entry.base_offset,
                       .record_count = 1,
                       .payload = storage::EncodeMarker({.producer_id = found->producer_id,
                                                         .timestamp_ms = -1,
                                                         .first_offset = found->first_offset,
                                                         .stable_offset = found->stable_offset})});
  }
  return markers;
}

}  // namespace jangada::server
