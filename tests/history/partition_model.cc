#include "tests/history/partition_model.h"

#include <algorithm>
#include <iterator>

namespace jangada::history {

void PartitionModel::AppendBatch(const std::vector<Value>& values,
                                 std::optional<int64_t> producer_id) {
  for (const Value value : values) {
    if (producer_id) open_[*producer_id].push_back(end());
    slots_.push_back({producer_id ? Kind::kOpen : Kind::kVisible, value});
  }
}

std::vector<Value> PartitionModel::AppendMarker(int64_t producer_id, bool commit) {
  std::vector<Value> ended;
  if (const auto open = open_.extract(producer_id)) {
    if (!commit) markers_[{producer_id, open.mapped().front()}] = end();
    for (const Offset offset : open.mapped()) {
      Slot& slot = slots_[static_cast<size_t>(offset)];
      slot.kind = commit ? Kind::kVisible : Kind::kAborted;
      ended.push_back(slot.value);
    }
  }
  slots_.push_back({Kind::kMarker, 0});
  return ended;
}

Offset PartitionModel::stable_offset() const {
  Offset stable = end();
  for (const auto& [producer_id, offsets] : open_) stable = std::min(stable, offsets.front());
  return stable;
}

std::optional<Offset> PartitionModel::MarkerOf(const Abort& abort) const {
  const auto later = markers_.upper_bound(abort);
  if (later == markers_.begin()) return std::nullopt;
  const auto& [begun, marker] = *std::prev(later);
  if (begun.producer_id != abort.producer_id || marker < abort.first_offset) return std::nullopt;
  return marker;
}

}  // namespace jangada::history
