#include "server/security/security_state.h"

#include <algorithm>
#include <utility>

namespace jangada::server::security {
namespace {

constexpr auto kUserName = [](const auto& user) -> std::string_view { return user->name; };

Status CheckAclLimits(size_t count, size_t text_bytes) {
  if (count <= kMaxAcls && text_bytes <= kMaxAclTextBytes) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "a cluster holds at most " + std::to_string(kMaxAcls) + " ACLs with " +
                   std::to_string(kMaxAclTextBytes >> 20) +
                   " MiB of names; delete some, or cover several resources by a prefix"};
}

/// `before`: nullptr for a new user.
Result<User> Changed(const User* before, const UserChange& change) {
  using Mode = UserChange::Mode;
  if (before != nullptr && change.mode == Mode::kCreate) {
    return Error{ErrorCode::kAlreadyExists,
                 "there already is a user '" + change.name +
                     "'; `jangada user set-password` changes its password"};
  }
  if (before == nullptr && change.mode == Mode::kReplace) {
    return Error{ErrorCode::kNotFound,
                 "there is no user '" + change.name + "'; see `jangada user list`"};
  }
  User user{change.name, {}};
  if (before != nullptr && change.mode == Mode::kMerge) user = *before;
  const auto erase = [&user](ScramMechanism mechanism) {
    return std::erase_if(user.credentials,
                         [mechanism](const auto& one) { return one.mechanism == mechanism; });
  };
  for (const ScramMechanism mechanism : change.remove) {
    if (erase(mechanism) > 0) continue;
    return Error{ErrorCode::kNotFound, "user '" + change.name + "' has no credential for " +
                                           std::string(NameOf(mechanism))};
  }
  for (const ScramCredential& credential : change.set) {
    erase(credential.mechanism);
    user.credentials.insert(std::ranges::lower_bound(user.credentials, credential.mechanism, {},
                                                     &ScramCredential::mechanism),
                            credential);
  }
  return user;
}

}  // namespace

const User* SecurityState::FindUser(std::string_view name) const {
  const auto it = std::ranges::lower_bound(users, name, {}, kUserName);
  return it != users.end() && (*it)->name == name ? it->get() : nullptr;
}

Result<std::vector<std::vector<Acl>>> SecurityState::FindAcls(
    std::span<const AclFilter> filters) const {
  std::vector<std::vector<Acl>> matches;
  size_t count = 0;
  size_t text_bytes = 0;
  for (const AclFilter& filter : filters) {
    matches.push_back(acls->Find(filter));
    count += matches.back().size();
    for (const Acl& acl : matches.back()) text_bytes += TextBytes(acl);
    if (CheckAclLimits(count, text_bytes).ok()) continue;
    return Error{ErrorCode::kInvalidArgument,
                 "the filters match too many ACLs more than once; send them one by one"};
  }
  return matches;
}

UserChange SecurityState::EndingOldPassword(UserChange change) const {
  const User* user = FindUser(change.name);
  if (user == nullptr || change.mode != UserChange::Mode::kMerge || change.set.size() != 1 ||
      !change.remove.empty() || user->Find(change.set.front().mechanism) == nullptr) {
    return change;
  }
  for (const ScramCredential& old : user->credentials) {
    if (old.mechanism != change.set.front().mechanism) change.remove.push_back(old.mechanism);
  }
  return change;
}

Result<SecurityState> SecurityState::WithUser(const UserChange& change,
                                              std::string_view first_token_key) const {
  TRY(CheckUserChange(change));
  const User* before = FindUser(change.name);
  TRY_ASSIGN(User user, Changed(before, change));
  if (before == nullptr && users.size() >= kMaxUsers) {
    return Error{ErrorCode::kFailedPrecondition,
                 "a cluster holds at most " + std::to_string(kMaxUsers) +
                     " users; delete some, or let clients log in by certificate"};
  }
  if (token_key.empty() && first_token_key.size() != kTokenKeyBytes) {
    return Error{ErrorCode::kInvalidArgument, "the first user must come with a token key"};
  }
  SecurityState next = *this;
  if (token_key.empty()) next.token_key = first_token_key;
  ++next.users_revision;
  auto place = std::ranges::lower_bound(next.users, std::string_view(change.name), {}, kUserName);
  if (before != nullptr) place = next.users.erase(place);
  if (!user.credentials.empty())
    next.users.insert(place, std::make_shared<const User>(std::move(user)));
  return next;
}

Result<SecurityState> SecurityState::WithAcls(std::span<const Acl> add,
                                              std::span<const Acl> remove) const {
  TRY(CheckAcls(add));
  TRY(CheckAcls(remove));
  SecurityState next = *this;
  next.acls = std::make_shared<const AclSet>(acls->With(add, remove));
  TRY(CheckAclLimits(next.acls->size(), next.acls->text_bytes()));
  return next;
}

const SecurityState& OrEmpty(const std::shared_ptr<const SecurityState>& state) {
  static const SecurityState empty;
  return state ? *state : empty;
}

Status CheckAcls(std::span<const Acl> acls) {
  size_t text_bytes = 0;
  for (const Acl& acl : acls) {
    TRY(CheckAcl(acl));
    text_bytes += TextBytes(acl);
  }
  return CheckAclLimits(acls.size(), text_bytes);
}

Status CheckFilters(std::span<const AclFilter> filters) {
  for (const AclFilter& filter : filters) TRY(CheckFilter(filter));
  if (filters.size() <= kMaxAclFilters) return {};
  return Error{
      ErrorCode::kInvalidArgument,
      "a request may have at most " + std::to_string(kMaxAclFilters) + " filters; split it"};
}

}  // namespace jangada::server::security
