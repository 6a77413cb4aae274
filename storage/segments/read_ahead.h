// ReadAhead: recognises a read that goes on where another ended, and remembers how far the disk was
// asked ahead for it. A fixed table of hints: a collision or a race costs a prefetch too many or
// too few, nothing else. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <optional>

#include "base/ids.h"
#include "raft/types.h"

namespace jangada::storage {

class ReadAhead {
 public:
  /// The last entry that was prefetched for a read from `first` on; nullopt: none was expected.
  std::optional<raft::Index> Find(GroupId group, raft::Index first) const {
    const uint64_t key = Key(group, first);
    const Slot& slot = slots_[key >> (64 - kSlotBits)];
    return slot.key == key ? std::optional(slot.prefetched.load()) : std::nullopt;
  }

  void Expect(GroupId group, raft::Index first, raft::Index prefetched) {
    const uint64_t key = Key(group, first);
    Slot& slot = slots_[key >> (64 - kSlotBits)];
    slot.prefetched = prefetched;
    slot.key = key;
  }

 private:
  static constexpr int kSlotBits = 12;
  struct Slot {
    std::atomic<uint64_t> key = 0;
    std::atomic<raft::Index> prefetched = 0;
  };

  static uint64_t Key(GroupId group, raft::Index first) {
    constexpr uint64_t kGoldenRatio = 0x9e3779b97f4a7c15;  // Fibonacci hashing
    return (group.value() * kGoldenRatio + first) * kGoldenRatio;
  }

  std::array<Slot, size_t{1} << kSlotBits> slots_;
};

}  // namespace jangada::storage
