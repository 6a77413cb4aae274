// ReadAhead: recognises a read that goes on where another ended, and asks the disk ahead for it on
// an executor of its own, while the reader copies and checks what has come. Any thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <optional>
#include <utility>

#include "base/executor.h"
#include "base/ids.h"

namespace jangada::storage {

/// A number for a position in a group's log. The table is fixed, so a hint may be lost, and in a
/// race it may be another's.
class PositionHints {
 public:
  std::optional<uint64_t> Find(GroupId group, uint64_t position) const {
    const uint64_t key = Key(group, position);
    const Slot& slot = slots_[key >> (64 - kSlotBits)];
    return slot.key == key ? std::optional(slot.value.load()) : std::nullopt;
  }

  void Set(GroupId group, uint64_t position, uint64_t value) {
    const uint64_t key = Key(group, position);
    Slot& slot = slots_[key >> (64 - kSlotBits)];
    slot.value = value;
    slot.key = key;
  }

 private:
  static constexpr int kSlotBits = 12;
  struct Slot {
    std::atomic<uint64_t> key = 0;
    std::atomic<uint64_t> value = 0;
  };

  static uint64_t Key(GroupId group, uint64_t position) {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;  // Fibonacci hashing
    return (group.value() * kGoldenRatio + position) * kGoldenRatio;
  }

  std::array<Slot, size_t{1} << kSlotBits> slots_;
};

class ReadAhead {
 public:
  /// `executor` stops before this is destroyed. Null: readers ask the disk themselves.
  explicit ReadAhead(Executor* executor) : executor_(executor) {}

  /// Notes a read of `bytes` from entry `first` to before `next`. True: its reader has lately been
  /// so fast that the page cache would hold it back. Slower readers fill the cache for others.
  bool NoteRead(GroupId group, uint64_t first, uint64_t next, size_t bytes) {
    if (executor_ == nullptr) return false;
    const auto now_us = static_cast<uint64_t>(executor_->NowUs());
    const uint64_t due_us = std::clamp(due_us_.Find(group, first).value_or(now_us),
                                       now_us - kMemoryUs, now_us + kMemoryUs);
    due_us_.Set(group, next, due_us + bytes / kFastBytesPerUs);
    return now_us < due_us;
  }

  /// On the caller's thread if the executor is behind: a late prefetch is worth nothing.
  void Run(Callback<> prefetch) {
    if (executor_ == nullptr || waiting_ >= kMaxWaiting) return prefetch();
    ++waiting_;
    executor_->Post([this, prefetch = std::move(prefetch)]() mutable {
      prefetch();
      --waiting_;
    });
  }

  PositionHints prefetched;  // by the first entry of an expected read: the last that was asked for
  PositionHints by_offset;   // by the first offset of an expected read: its first entry

 private:
  static constexpr int kMaxWaiting = 3;
  static constexpr uint64_t kFastBytesPerUs = 300;
  static constexpr uint64_t kMemoryUs = 50'000;  // the most lead or delay that counts

  Executor* const executor_;
  std::atomic<int> waiting_ = 0;
  PositionHints due_us_;  // by the first entry of an expected read: when a fast reader comes
};

}  // namespace jangada::storage
