#include "storage/rocks/syncer/sync_scheduler.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

namespace jangada::storage {
namespace {

/// See GroupLog::bulk_until_us.
constexpr int64_t kBulkUs = 1'000'000;

}  // namespace

std::optional<Callback<>> SyncScheduler::PopTask() {
  if (pending_.empty() || !std::holds_alternative<Callback<>>(pending_.front())) {
    return std::nullopt;
  }
  std::optional<Callback<>> task(std::in_place, std::get<Callback<>>(std::move(pending_.front())));
  pending_.pop_front();
  return task;
}

void SyncScheduler::TakeRound(Sink& sink) {
  size_t bytes = 0;
  const bool only_small =
      TakeUpTo(small_bytes_, &bytes, sink) && !gave_way_ && budget_.SmallSyncsPay();
  if (!only_small) TakeUpTo(SIZE_MAX, &bytes, sink);
  std::erase_if(pending_, [](const PendingItem& item) {
    const auto* write = std::get_if<PendingWrite>(&item);
    return write != nullptr && write->taken;
  });
  gave_way_ = only_small && !pending_.empty();
}

bool SyncScheduler::TakeUpTo(size_t largest, size_t* bytes, Sink& sink) {
  bool took = false;
  size_t room = largest > small_bytes_ ? budget_.bytes(writer_.NowUs()) : SIZE_MAX;
  std::unordered_set<GroupId> held_up;  // by a larger write of their own
  for (PendingItem& item : pending_) {
    auto* const write = std::get_if<PendingWrite>(&item);
    if (write == nullptr) break;
    if (write->taken) continue;
    const bool is_ordered = write->write.replacements.empty();
    if (write->bytes > largest && is_ordered) held_up.insert(write->write.group);
    if (write->bytes > largest || held_up.contains(write->write.group)) continue;
    const size_t left = write->unplaced_bytes();
    // None behind it either: they may be of its group.
    if (took && *bytes + std::min(left, room) > budget_.batch_bytes()) break;
    if (took && left > room && room < small_bytes_) break;  // not worth an extent
    took = true;
    if (left > room && sink.TakePart(write, room)) break;
    *bytes += left;
    room -= std::min(left, room);
    write->taken = true;
    sink.Take(write);
  }
  return took;
}

void SyncScheduler::OnAppend(size_t bytes, GroupLog* log) {
  const int64_t now_us = writer_.NowUs();
  if (bytes > SyncBudget::kSmallAppendBytes) {
    log->bulk_until_us = now_us + kBulkUs;
  } else if (now_us >= log->bulk_until_us) {
    budget_.OnSmallAppend(now_us);
  }
}

uint64_t SyncScheduler::OldestSegmentInUse() const {
  uint64_t oldest = UINT64_MAX;
  for (const PendingItem& item : pending_) {
    const auto* write = std::get_if<PendingWrite>(&item);
    if (write == nullptr || write->placement.extents().empty()) continue;
    oldest = std::min(oldest, write->placement.extents().front().segment);
  }
  return oldest;
}

}  // namespace jangada::storage
