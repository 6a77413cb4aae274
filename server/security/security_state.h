// SecurityState: the users, the ACLs and the token key, as the controller's log has them. A change
// makes a new state, which shares what did not change. Pure and deterministic: salts and the key
// are drawn before a change is proposed. Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "server/security/acl_set.h"
#include "server/security/user.h"

namespace jangada::server::security {

// They keep the controller's checkpoint far below the largest message between nodes. Every node
// must refuse the same records, so they change only with a feature level.
inline constexpr size_t kMaxUsers = 10'000;
inline constexpr size_t kMaxAcls = 50'000;
inline constexpr size_t kMaxAclTextBytes = 8 << 20;

/// Of one request; each may walk all ACLs.
inline constexpr size_t kMaxAclFilters = 1'000;

inline constexpr size_t kTokenKeyBytes = 32;

struct SecurityState {
  std::vector<std::shared_ptr<const User>> users;  // ordered by name
  /// Counts the changes of users. It tells a node that a token is newer than what it knows.
  uint64_t users_revision = 0;
  std::string token_key;  // secret; empty until the first user is created
  std::shared_ptr<const AclSet> acls = std::make_shared<const AclSet>();

  /// nullptr: there is none.
  const User* FindUser(std::string_view name) const;
  /// The matches of each filter. kInvalidArgument where overlapping filters make them too many.
  Result<std::vector<std::vector<Acl>>> FindAcls(std::span<const AclFilter> filters) const;

  /// `change`, which also removes the user's other credential if it replaces one. Kafka's tools set
  /// one mechanism at a time, and the other would keep the old password alive. A change that adds
  /// a mechanism removes nothing, so setting both, one after the other, leaves both.
  UserChange EndingOldPassword(UserChange change) const;

  /// `first_token_key` becomes the key if there is none yet.
  Result<SecurityState> WithUser(const UserChange& change, std::string_view first_token_key) const;
  Result<SecurityState> WithAcls(std::span<const Acl> add, std::span<const Acl> remove) const;
};

/// The empty state for nullptr.
const SecurityState& OrEmpty(const std::shared_ptr<const SecurityState>& state);

/// Whether each is valid, and a cluster can hold so many.
Status CheckAcls(std::span<const Acl> acls);
Status CheckFilters(std::span<const AclFilter> filters);

}  // namespace jangada::server::security
