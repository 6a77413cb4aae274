#include "server/security/user.h"

#include <algorithm>
#include <set>

#include "base/invalid.h"
#include "base/utf8.h"
#include "server/security/acl.h"
#include "server/security/caller.h"

namespace jangada::server::security {
namespace {

Status CheckCredential(const ScramCredential& credential) {
  TRY(CheckScramParameters(credential.mechanism, credential.iterations));
  if (credential.salt.empty() || credential.salt.size() > kMaxSaltBytes) {
    return Invalid("a salt must have 1 to " + std::to_string(kMaxSaltBytes) + " bytes");
  }
  const size_t bytes = DigestBytes(credential.mechanism);
  if (credential.stored_key.size() == bytes && credential.server_key.size() == bytes) return {};
  return Invalid("the keys of this mechanism must have " + std::to_string(bytes) + " bytes");
}

}  // namespace

std::string_view NameOf(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::kSha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

const ScramCredential* User::Find(ScramMechanism mechanism) const {
  const auto it = std::ranges::find(credentials, mechanism, &ScramCredential::mechanism);
  return it == credentials.end() ? nullptr : &*it;
}

Status CheckUserName(std::string_view name) {
  const auto is_control = [](unsigned char byte) { return byte < 0x20 || byte == 0x7f; };
  if (name.empty() || name.size() > kMaxUserNameBytes || !IsUtf8(name) ||
      std::ranges::any_of(name, is_control)) {
    return Invalid("a user's name must be 1 to " + std::to_string(kMaxUserNameBytes) +
                   " bytes of UTF-8 without control characters");
  }
  if (name == kWildcard || UserPrincipal(name) == kAnonymous) {
    return Invalid("the name '" + std::string(name) +
                   "' has a meaning of its own in ACLs; choose another");
  }
  // Users and certificates share one namespace, and the administrator is a super user by its name.
  if (name.ends_with(",OU=jangada-admins") || name.ends_with(",OU=jangada-nodes")) {
    return Invalid("the name '" + std::string(name) +
                   "' is reserved for the cluster's certificates; choose another");
  }
  return {};
}

Status CheckPassword(std::string_view password) {
  // SASL PLAIN separates its fields by zero bytes.
  if (password.empty() || password.size() > kMaxPasswordBytes ||
      password.find('\0') != std::string_view::npos) {
    return Invalid("a password must have 1 to " + std::to_string(kMaxPasswordBytes) +
                   " bytes, none of them zero");
  }
  return {};
}

Status CheckScramParameters(ScramMechanism mechanism, int32_t iterations) {
  if (mechanism != ScramMechanism::kSha256 && mechanism != ScramMechanism::kSha512) {
    return Invalid("the mechanism must be SCRAM-SHA-256 or SCRAM-SHA-512");
  }
  if (iterations >= kMinIterations && iterations <= kMaxIterations) return {};
  return Invalid("the iterations must be between " + std::to_string(kMinIterations) + " and " +
                 std::to_string(kMaxIterations));
}

Status CheckUserChange(const UserChange& change) {
  TRY(CheckUserName(change.name));
  if (change.mode < UserChange::Mode::kMerge || change.mode > UserChange::Mode::kReplace) {
    return Invalid("this way of changing a user is not known");
  }
  std::set<ScramMechanism> named(change.remove.begin(), change.remove.end());
  for (const ScramMechanism mechanism : named) TRY(CheckScramParameters(mechanism, kMinIterations));
  for (const ScramCredential& credential : change.set) {
    TRY(CheckCredential(credential));
    named.insert(credential.mechanism);
  }
  if (named.size() != change.set.size() + change.remove.size()) {
    return Invalid("a change of a user may name each mechanism only once");
  }
  if (named.empty() && change.mode != UserChange::Mode::kReplace) {
    return Invalid("a change of a user must set or remove a credential");
  }
  return {};
}

}  // namespace jangada::server::security
