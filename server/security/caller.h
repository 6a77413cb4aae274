// Caller: who sends a request, and from where. A plain value; any thread.
#pragma once

#include <algorithm>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace jangada::server::security {

inline constexpr std::string_view kAnonymous = "User:ANONYMOUS";

inline constexpr std::string_view kUserType = "User:";
inline constexpr std::string_view kGroupType = "Group:";

inline std::string UserPrincipal(std::string_view name) { return "User:" + std::string(name); }

/// Principals such as "Group:oidc:payments", sorted.
using Groups = std::shared_ptr<const std::vector<std::string>>;

struct Caller {
  std::string principal = std::string(kAnonymous);
  std::string host = {};      // the IP address, as CanonicalHost spells it
  std::string_view api = {};  // a literal, for the audit log: "kafka", "grpc", "console"
  /// A super user by its certificate, such as a node. Never derived from a name.
  bool super_user = false;
  /// The name that x509::FormerSubject gives its certificate, if that is another. ACLs and super
  /// users match either.
  std::string former_principal = {};
  /// Those of a provider's token; null for any other caller.
  Groups groups = {};

  bool IsIn(std::string_view group) const {
    return groups && std::binary_search(groups->begin(), groups->end(), group);
  }
  /// The user whose share of a table it takes; empty for an anonymous client.
  std::string_view owner() const {
    return principal == kAnonymous ? std::string_view() : principal;
  }
  /// The name under which it takes turns at the workers.
  std::string_view turn_name() const { return principal == kAnonymous ? host : principal; }
};

}  // namespace jangada::server::security
