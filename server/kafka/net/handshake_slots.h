// HandshakeSlots: bounds the TLS handshakes under way, each of which holds tens of kilobytes. When
// all slots are taken, the oldest handshake gives way if it is stalled or its address holds far
// more than the newcomer's. Otherwise the newcomer waits: in a storm of reconnecting clients,
// evicting for each would let none finish. One thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <utility>

#include "base/callback.h"

namespace jangada::server::kafka {

class HandshakeSlots {
 public:
  static constexpr int64_t kStalledUs = 2'000'000;

  explicit HandshakeSlots(size_t capacity) : capacity_(std::max<size_t>(capacity, 1)) {}

  /// False: try again later. `evict` is called if the slot is taken away.
  bool TryTake(const void* owner, const std::string& address, int64_t now_us, Callback<> evict) {
    if (slots_.size() >= capacity_) {
      Slot& oldest = slots_.front();
      const bool unfair = HeldBy(oldest.address) > HeldBy(address) + capacity_ / 4;
      if (!unfair && now_us - oldest.since_us < kStalledUs) return false;
      Callback<> evict_oldest = std::move(oldest.evict);
      Release(oldest.owner);
      evict_oldest();
    }
    slots_.push_back({owner, address, now_us, std::move(evict)});
    ++by_address_[address];
    return true;
  }

  /// Does nothing if `owner` has no slot.
  void Release(const void* owner) {
    const auto slot = std::ranges::find(slots_, owner, &Slot::owner);
    if (slot == slots_.end()) return;
    if (--by_address_[slot->address] == 0) by_address_.erase(slot->address);
    slots_.erase(slot);
  }

 private:
  struct Slot {
    const void* owner = nullptr;
    std::string address;
    int64_t since_us = 0;
    Callback<> evict;
  };

  size_t HeldBy(const std::string& address) const {
    const auto found = by_address_.find(address);
    return found == by_address_.end() ? 0 : found->second;
  }

  const size_t capacity_;
  std::list<Slot> slots_;  // oldest first
  std::map<std::string, size_t> by_address_;
};

}  // namespace jangada::server::kafka
