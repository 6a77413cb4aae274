// UserShares: how much each user holds of a bounded table, and who may still add to it. Until the
// table reaches its limit everybody may. Beyond that the user that holds the most is stopped, and
// the others go on in a reserve of the same size, each while it holds less than is left there. So a
// greedy user shuts no other out, and the table stays below twice its limit.
//
// A user is a principal. The empty name stands for all anonymous clients together, so on an open
// cluster the limit is a plain one. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace jangada::server::quotas {

class UserShares {
 public:
  void Add(const std::string& user, size_t amount);
  /// REQUIRES: the user holds so much.
  void Remove(const std::string& user, size_t amount);

  size_t total() const { return total_; }
  size_t HeldBy(std::string_view user) const;
  /// How much the user may add.
  size_t RoomOf(std::string_view user, size_t limit) const;
  /// The part of that which lies in the reserve.
  size_t ReserveOf(std::string_view user, size_t limit) const;
  /// Whether the user holds as much as the average user, or more.
  bool HoldsMuch(std::string_view user) const { return HeldBy(user) * held_.size() >= total_; }
  /// ", of which User:alice holds 98 %", for a message; empty if that is no named user.
  std::string LargestHolder() const;

  friend bool operator==(const UserShares&, const UserShares&) = default;

 private:
  using Held = std::map<std::string, size_t, std::less<>>;
  Held::const_iterator Largest() const;

  Held held_;  // none holds 0
  size_t total_ = 0;
};

/// The owners of a table's rows, as a checkpoint holds them. A table is a map whose values have a
/// member `owner`.
struct OwnerList {
  std::vector<std::string> users;
  std::vector<uint32_t> places;  // for each row in order, its owner's place in `users`
  static void Fields(auto& m, auto& v) { v(m.users), v(m.places); }

  static OwnerList Of(const auto& table) {
    OwnerList list;
    std::map<std::string_view, uint32_t> known;
    for (const auto& [key, row] : table) {
      const auto [found, is_new] = known.try_emplace(row.owner, list.users.size());
      if (is_new) list.users.push_back(row.owner);
      list.places.push_back(found->second);
    }
    return list;
  }
  bool NamesAnyUser() const { return users.size() > 1 || (!users.empty() && !users[0].empty()); }
  /// False: the list is not that of the table.
  [[nodiscard]] bool AssignTo(auto& table) const {
    if (places.size() != table.size()) return false;
    auto place = places.begin();
    for (auto& [key, row] : table) {
      if (*place >= users.size()) return false;
      row.owner = users[*place++];
    }
    return true;
  }
};

/// What came of removing a user's unused rows from one table.
struct Removal {
  size_t removed = 0;
  size_t in_use = 0;      // these stay
  bool has_more = false;  // one call removes only so many
};

}  // namespace jangada::server::quotas
