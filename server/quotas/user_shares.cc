#include "server/quotas/user_shares.h"

#include <algorithm>

#include "base/check.h"
#include "base/cut_text.h"
#include "base/printable.h"

namespace jangada::server::quotas {

void UserShares::Add(const std::string& user, size_t amount) {
  if (amount == 0) return;
  held_[user] += amount;
  total_ += amount;
}

void UserShares::Remove(const std::string& user, size_t amount) {
  if (amount == 0) return;
  const auto found = held_.find(user);
  CHECK(found != held_.end());
  CHECK_LE(amount, found->second);
  found->second -= amount;
  total_ -= amount;
  if (found->second == 0) held_.erase(found);
}

size_t UserShares::HeldBy(std::string_view user) const {
  const auto found = held_.find(user);
  return found == held_.end() ? 0 : found->second;
}

UserShares::Held::const_iterator UserShares::Largest() const {
  return std::ranges::max_element(held_, {}, &Held::value_type::second);
}

size_t UserShares::RoomOf(std::string_view user, size_t limit) const {
  const size_t common = limit - std::min(limit, total_);
  return common >= limit / 2 ? common : std::max(common, ReserveOf(user, limit));
}

size_t UserShares::ReserveOf(std::string_view user, size_t limit) const {
  const auto largest = Largest();
  const size_t own = HeldBy(user);
  if (largest == held_.end() || own == largest->second) return 0;
  // What the user adds counts twice: it holds more, and less is left.
  const size_t taken = total_ - largest->second + own;
  return (limit - std::min(limit, taken)) / 2;
}

std::string UserShares::LargestHolder() const {
  constexpr size_t kMaxShownBytes = 100;
  const auto largest = Largest();
  if (largest == held_.end() || largest->first.empty()) return {};
  std::string name = CutText(Printable(largest->first), kMaxShownBytes);
  std::ranges::replace(name, '{', '(');  // status would take braces for its own
  return ", of which " + name + " holds " + std::to_string(100 * largest->second / total_) + " %";
}

}  // namespace jangada::server::quotas
