#include "server/kafka/net/reply_budget.h"

#include <vector>

namespace jangada::server::kafka {

std::optional<ReplyBudget::Share> ReplyBudget::Reserve(const std::string& address,
                                                       const void* owner, Callback<Share> granted) {
  const std::lock_guard lock(mutex_);
  const auto known = addresses_.try_emplace(address).first;
  if (HasRoom(known->second)) return Grant(known);
  if (known->second.waiters.empty()) turns_.push_back(known);
  known->second.waiters.push_back({owner, std::move(granted)});
  return std::nullopt;
}

void ReplyBudget::Cancel(const std::string& address, const void* owner) {
  const std::lock_guard lock(mutex_);
  const auto known = addresses_.find(address);
  if (known == addresses_.end()) return;
  known->second.waiters.remove_if([owner](const Waiter& waiter) { return waiter.owner == owner; });
  if (known->second.waiters.empty()) turns_.remove(known);
  EraseIfEmpty(known);
}

void ReplyBudget::Change(const std::string& name, size_t from_bytes, size_t to_bytes) {
  std::vector<std::pair<Callback<Share>, Share>> grants;
  {
    const std::lock_guard lock(mutex_);
    const auto changed = addresses_.try_emplace(name).first;
    changed->second.used = changed->second.used - from_bytes + to_bytes;
    used_ = used_ - from_bytes + to_bytes;
    EraseIfEmpty(changed);
    for (auto turn = turns_.begin(); turn != turns_.end() && used_ < limit_;) {
      const Addresses::iterator address = *turn;
      if (!HasRoom(address->second)) {
        ++turn;
        continue;
      }
      std::list<Waiter>& waiters = address->second.waiters;
      grants.emplace_back(std::move(waiters.front().granted), Grant(address));
      waiters.pop_front();
      if (!waiters.empty()) turns_.push_back(address);
      turn = turns_.erase(turn);
    }
  }
  for (auto& [granted, share] : grants) granted(std::move(share));
}

ReplyBudget::Share ReplyBudget::Grant(Addresses::iterator address) {
  address->second.used += kReservedBytes;
  used_ += kReservedBytes;
  Share share;
  share.budget_ = shared_from_this();
  share.address_ = address->first;
  share.bytes_ = kReservedBytes;
  return share;
}

void ReplyBudget::EraseIfEmpty(Addresses::iterator address) {
  if (address->second.used == 0 && address->second.waiters.empty()) addresses_.erase(address);
}

}  // namespace jangada::server::kafka
