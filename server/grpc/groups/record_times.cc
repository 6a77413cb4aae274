#include "server/grpc/groups/record_times.h"

namespace jangada::server::grpc_api {

std::optional<RecordTimes::Entry> RecordTimes::Find(const Position& position,
                                                    int64_t last_stable_offset, TimePoint now) {
  const std::lock_guard lock(mutex_);
  const auto found = slots_.find(position);
  if (found == slots_.end()) return std::nullopt;
  Slot& slot = found->second;
  if (slot.entry.open_transaction_offset.value_or(last_stable_offset) != last_stable_offset) {
    return std::nullopt;
  }
  slot.used_at = now;
  return slot.entry;
}

void RecordTimes::Put(const Position& position, const Entry& entry) {
  const std::lock_guard lock(mutex_);
  if (slots_.size() >= capacity_ && !slots_.contains(position)) return;
  slots_[position] = {.entry = entry, .used_at = entry.fetched_at};
}

void RecordTimes::ForgetUnusedSince(TimePoint time) {
  const std::lock_guard lock(mutex_);
  std::erase_if(slots_, [time](const auto& slot) { return slot.second.used_at < time; });
}

}  // namespace jangada::server::grpc_api
