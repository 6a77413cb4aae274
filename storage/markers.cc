#include "storage/markers.h"

#include "storage/record_batch/marker.h"

namespace jangada::storage {

bool HoldsProducedRecords(const raft::Entry& entry) {
  return entry.type == raft::EntryType::kRecords && !IsMarker(entry.payload.view());
}

std::optional<AbortedTransaction> AbortOf(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kRecords) return std::nullopt;
  const std::optional<Marker> marker = DecodeMarker(entry.payload.view());
  if (!marker || marker->commit || marker->first_offset < 0) return std::nullopt;
  return AbortedTransaction{.producer_id = marker->producer_id,
                            .first_offset = marker->first_offset,
                            .marker_offset = entry.base_offset,
                            .stable_offset = marker->stable_offset};
}

}  // namespace jangada::storage
