#include "server/security/acl.h"

#include <arpa/inet.h>

#include <array>

#include "base/invalid.h"
#include "base/utf8.h"

namespace jangada::server::security {
namespace {

constexpr size_t kMaxHostBytes = 255;

template <class Enum>
Status CheckRange(Enum value, Enum first, Enum last, const std::string& what) {
  if (value >= first && value <= last) return {};
  return Invalid("the ACL's " + what + " is missing or not valid here (" +
                 std::to_string(static_cast<int>(value)) + ")");
}

Status CheckText(std::string_view text, size_t limit, const std::string& what) {
  if (!text.empty() && text.size() <= limit && IsUtf8(text)) return {};
  return Invalid("an ACL's " + what + " must be 1 to " + std::to_string(limit) + " bytes of UTF-8");
}

template <class Enum>
bool IsAnyOr(Enum filter, Enum value) {
  return filter == Enum::kAny || filter == value;
}

bool MatchesPattern(const AclFilter& filter, const Acl& acl) {
  const std::optional<std::string>& name = filter.resource_name;
  if (filter.pattern_type != PatternType::kMatch) {
    return IsAnyOr(filter.pattern_type, acl.pattern_type) && (!name || *name == acl.resource_name);
  }
  if (!name) return true;
  if (acl.pattern_type == PatternType::kPrefixed) return name->starts_with(acl.resource_name);
  return acl.resource_name == *name || acl.resource_name == kWildcard;
}

std::string_view Lookup(const auto& names, auto value) {
  const auto index = static_cast<uint8_t>(value);
  return names[index < names.size() ? index : 0];
}

}  // namespace

bool AclFilter::Matches(const Acl& acl) const {
  return IsAnyOr(resource_type, acl.resource_type) && IsAnyOr(operation, acl.operation) &&
         IsAnyOr(permission, acl.permission) && (!principal || *principal == acl.principal) &&
         (!host || *host == acl.host) && MatchesPattern(*this, acl);
}

Status CheckAcl(const Acl& acl) {
  TRY(CheckRange(acl.resource_type, ResourceType::kTopic, ResourceType::kUser, "resource type"));
  TRY(CheckRange(acl.pattern_type, PatternType::kLiteral, PatternType::kPrefixed, "pattern type"));
  TRY(CheckRange(acl.operation, Operation::kAll, Operation::kTwoPhaseCommit, "operation"));
  TRY(CheckRange(acl.permission, Permission::kDeny, Permission::kAllow, "permission"));
  TRY(CheckText(acl.resource_name, kMaxAclNameBytes, "resource name"));
  TRY(CheckText(acl.principal, kMaxAclNameBytes, "principal"));
  TRY(CheckText(acl.host, kMaxHostBytes, "host"));
  if (acl.resource_type == ResourceType::kCluster && acl.resource_name != kClusterName) {
    return Invalid("the only name of the cluster resource is '" + std::string(kClusterName) + "'");
  }
  if (acl.principal.find(':') == std::string::npos) {
    return Invalid("the principal '" + acl.principal +
                   "' has no type; write 'User:" + acl.principal + "'");
  }
  return {};
}

Status CheckFilter(const AclFilter& filter) {
  TRY(CheckRange(filter.resource_type, ResourceType::kAny, ResourceType::kUser, "resource type"));
  TRY(CheckRange(filter.pattern_type, PatternType::kAny, PatternType::kPrefixed, "pattern type"));
  TRY(CheckRange(filter.operation, Operation::kAny, Operation::kTwoPhaseCommit, "operation"));
  return CheckRange(filter.permission, Permission::kAny, Permission::kAllow, "permission");
}

std::string_view NameOf(ResourceType type) {
  static constexpr std::array kNames = {
      "unknown",          "any", "topic", "group", "cluster", "transactional-id",
      "delegation-token", "user"};
  return Lookup(kNames, type);
}

std::string_view NameOf(Operation operation) {
  static constexpr std::array kNames = {"unknown",
                                        "any",
                                        "all",
                                        "read",
                                        "write",
                                        "create",
                                        "delete",
                                        "alter",
                                        "describe",
                                        "cluster-action",
                                        "describe-configs",
                                        "alter-configs",
                                        "idempotent-write",
                                        "create-tokens",
                                        "describe-tokens",
                                        "two-phase-commit"};
  return Lookup(kNames, operation);
}

std::string Describe(const Acl& acl) {
  return (acl.permission == Permission::kDeny ? "deny " : "allow ") + acl.principal + " from " +
         acl.host + ": " + std::string(NameOf(acl.operation)) + " on " +
         std::string(NameOf(acl.resource_type)) +
         (acl.pattern_type == PatternType::kPrefixed ? " prefix '" : " '") + acl.resource_name +
         "'";
}

std::string CanonicalHost(std::string_view host) {
  if (host.find(':') == std::string_view::npos) return std::string(host);
  std::string_view bare = host;
  if (bare.starts_with('[') && bare.ends_with(']')) bare = bare.substr(1, bare.size() - 2);
  bare = bare.substr(0, bare.find('%'));
  in6_addr address{};
  if (inet_pton(AF_INET6, std::string(bare).c_str(), &address) != 1) return std::string(host);
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (IN6_IS_ADDR_V4MAPPED(&address)) {
    return inet_ntop(AF_INET, &address.s6_addr[12], text.data(), text.size());
  }
  return inet_ntop(AF_INET6, &address, text.data(), text.size());
}

}  // namespace jangada::server::security
