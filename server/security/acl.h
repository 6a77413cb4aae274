// ACLs and their filters, as Kafka defines them. The numbers of the enums are those of Kafka's
// protocol, and are also stored in the controller's log. Plain values; any thread.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "base/result.h"

namespace jangada::server::security {

// kAny and kMatch are for filters only.
enum class ResourceType : int8_t {
  kAny = 1,
  kTopic = 2,
  kGroup = 3,
  kCluster = 4,
  kTransactionalId = 5,
  kDelegationToken = 6,
  kUser = 7,
};
enum class PatternType : int8_t { kAny = 1, kMatch = 2, kLiteral = 3, kPrefixed = 4 };
enum class Permission : int8_t { kAny = 1, kDeny = 2, kAllow = 3 };
enum class Operation : int8_t {
  kAny = 1,
  kAll = 2,
  kRead = 3,
  kWrite = 4,
  kCreate = 5,
  kDelete = 6,
  kAlter = 7,
  kDescribe = 8,
  kClusterAction = 9,
  kDescribeConfigs = 10,
  kAlterConfigs = 11,
  kIdempotentWrite = 12,
  kCreateTokens = 13,
  kDescribeTokens = 14,
  kTwoPhaseCommit = 15,
};

/// The name of the one resource of type kCluster.
inline constexpr std::string_view kClusterName = "kafka-cluster";
/// As a literal name, every resource of its type; as a host, every host.
inline constexpr std::string_view kWildcard = "*";
inline constexpr std::string_view kEveryUser = "User:*";
/// Of a resource's name and of a principal.
inline constexpr size_t kMaxAclNameBytes = 1'024;

struct Resource {
  ResourceType type = ResourceType::kCluster;
  std::string_view name = kClusterName;

  static Resource Topic(std::string_view name) { return {ResourceType::kTopic, name}; }
  static Resource Group(std::string_view name) { return {ResourceType::kGroup, name}; }
  static Resource TransactionalId(std::string_view name) {
    return {ResourceType::kTransactionalId, name};
  }
  static Resource Cluster() { return {}; }
};

/// AclSet relies on the order of the first four fields.
struct Acl {
  ResourceType resource_type = ResourceType::kTopic;
  PatternType pattern_type = PatternType::kLiteral;
  std::string resource_name;
  std::string principal;   // "User:alice", "Group:oidc:ops", or kEveryUser
  std::string host = "*";  // an IP address, a range such as "10.0.0.0/8", or kWildcard
  Operation operation = Operation::kAll;
  Permission permission = Permission::kAllow;
  /// The controller knew ranges when it stored this one. Programs that did not know them stored any
  /// text, and such an allow must not begin to grant by itself. Requests do not carry the mark, and
  /// it is no part of an ACL's identity.
  bool set_as_range = false;

  static void Fields(auto& m, auto& v) {
    v(m.resource_type), v(m.pattern_type), v(m.resource_name), v(m.principal), v(m.host);
    v(m.operation), v(m.permission);
  }
  auto Identity() const {
    return std::tie(resource_type, pattern_type, resource_name, principal, host, operation,
                    permission);
  }
  friend auto operator<=>(const Acl& a, const Acl& b) { return a.Identity() <=> b.Identity(); }
  friend bool operator==(const Acl& a, const Acl& b) { return a.Identity() == b.Identity(); }
};

inline size_t TextBytes(const Acl& acl) {
  return acl.resource_name.size() + acl.principal.size() + acl.host.size();
}

/// kAny and nullopt match everything. kMatch: the ACLs that apply to the resource of that name.
struct AclFilter {
  ResourceType resource_type = ResourceType::kAny;
  PatternType pattern_type = PatternType::kAny;
  std::optional<std::string> resource_name = {};
  std::optional<std::string> principal = {};
  std::optional<std::string> host = {};
  Operation operation = Operation::kAny;
  Permission permission = Permission::kAny;

  bool Matches(const Acl& acl) const;
};

/// kInvalidArgument, also for enums that were cast from unknown numbers.
Status CheckAcl(const Acl& acl);
Status CheckFilter(const AclFilter& filter);

/// "topic", "describe-configs"; "unknown" for an unknown number.
std::string_view NameOf(ResourceType type);
std::string_view NameOf(Operation operation);
/// "allow User:alice from *: read on topic prefix 'orders.'"
std::string Describe(const Acl& acl);

/// One spelling for each IP address: IPv6 compressed and without brackets or zone, IPv4-mapped as
/// IPv4. Other text is returned as it is.
std::string CanonicalHost(std::string_view host);

}  // namespace jangada::server::security
