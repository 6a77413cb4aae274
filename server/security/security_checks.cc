// The methods of Security that find mistakes in ACLs and in names: what would be stored, but would
// not do what its author believes.
#include <algorithm>
#include <cctype>
#include <string>
#include <utility>
#include <vector>

#include "base/invalid.h"
#include "base/text.h"
#include "server/security/address_range.h"
#include "server/security/security_impl.h"

namespace jangada::server::security {
namespace {

bool IsAddress(const std::string& host) {
  return AddressRange::Parse(CanonicalHost(host) + "/0").has_value();
}

bool IsStored(const Acl& acl, const StatePtr& state) {
  const AclFilter same{acl.resource_type, acl.pattern_type, acl.resource_name, acl.principal,
                       acl.host,          acl.operation,    acl.permission};
  return !OrEmpty(state).acls->Find(same).empty();
}

/// Those that a request can need on a resource of the type. None: any may be stored.
std::vector<Operation> OperationsThatApplyTo(ResourceType type) {
  using enum Operation;
  switch (type) {
    case ResourceType::kTopic:
      return {kAll,   kRead,     kWrite,           kCreate,      kDelete,
              kAlter, kDescribe, kDescribeConfigs, kAlterConfigs};
    case ResourceType::kGroup:
      return {kAll, kRead, kDelete, kDescribe, kDescribeConfigs, kAlterConfigs};
    case ResourceType::kTransactionalId: return {kAll, kWrite, kDescribe, kTwoPhaseCommit};
    case ResourceType::kCluster:
      return {kAll,           kCreate,          kAlter,        kDescribe,
              kClusterAction, kDescribeConfigs, kAlterConfigs, kIdempotentWrite};
    default: return {};
  }
}

/// Why no request can match the ACL's operation and resource; empty: one can.
std::string WhyNoRequest(const Acl& acl) {
  const std::vector<Operation> operations = OperationsThatApplyTo(acl.resource_type);
  if (!operations.empty() && std::ranges::count(operations, acl.operation) == 0) {
    std::vector<std::string> names;
    for (const Operation operation : operations) names.emplace_back(NameOf(operation));
    return "'" + std::string(NameOf(acl.operation)) + "' is no operation on a " +
           std::string(NameOf(acl.resource_type)) + "; choose among " + Joined(names, ", ");
  }
  const std::string& name = acl.resource_name;
  if (name == kWildcard && acl.pattern_type == PatternType::kLiteral) return "";
  if (name.ends_with('*')) {
    return "'" + name +
           "' is not a pattern; give '*' alone as the whole name for all, or the beginning of the "
           "names, without '*', in a prefixed ACL";
  }
  const auto is_legal = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '.' || c == '_' || c == '-';
  };
  if (acl.resource_type != ResourceType::kTopic || std::ranges::all_of(name, is_legal)) return "";
  return "no topic can be named '" + name + "'; names have letters, digits, '.', '_' and '-'";
}

}  // namespace

std::string Security::WhyNoClient(const Acl& acl) const {
  if (!acl.principal.starts_with(kUserType) && !impl_->token_names.CanHaveGroup(acl.principal)) {
    const std::vector<IssuerConfig>& issuers = impl_->options.issuers;
    return "no client has the principal '" + acl.principal + "'; write User:NAME" +
           (issuers.empty() ? "" : " or Group:" + issuers.front().prefix + "NAME");
  }
  if (const auto mistake = impl_->SubjectMistake(acl.principal)) return *mistake;
  if (impl_->token_names.LooksLikePattern(acl.principal)) {
    return "'" + acl.principal + "' is no pattern; only User:* stands for several, so name a group";
  }
  if (AddressRange::Parse(acl.host)) {
    if (acl.set_as_range || acl.permission == Permission::kDeny) return "";
    return "it was stored before the cluster knew ranges; set it again, or delete it";
  }
  if (acl.host == kWildcard || IsAddress(acl.host)) return "";
  return "no client has the host '" + acl.host +
         "'; give an IP address, a range such as 10.0.0.0/8, or *";
}

std::string Security::WhyNoUserIsNamed(std::string_view name) const {
  const StatePtr state = impl_->state.load();
  if (OrEmpty(state).FindUser(name) != nullptr) return "";
  if (Trimmed(name).empty()) return "the user's name is blank; give a name";
  const std::string quoted = "'" + std::string(name) + "'";
  // A certificate's subject may end in a blank, which is then escaped.
  if (Trimmed(name) != name && !name.ends_with("\\ ")) {
    return "the user's name " + quoted + " begins or ends with a blank; remove it";
  }
  if (name.ends_with('*')) return quoted + " is no pattern; name one user";
  // Without a prefix, a provider's tokens may give any name. That of a provider's group is a slip.
  const bool is_group =
      name.starts_with(kGroupType) &&
      impl_->token_names.IsReserved(name.substr(std::string_view(kGroupType).size()));
  const bool is_of_provider =
      impl_->token_names.IsReserved(name) ||
      std::ranges::count(impl_->options.issuers, "", &IssuerConfig::prefix) > 0;
  for (const std::string_view type : {kUserType, kGroupType}) {
    const std::string_view start = name.substr(0, type.size());
    if ((is_of_provider && !is_group) || !EqualsIgnoringCase(start, type)) continue;
    return "no user is named " + quoted + "; leave out '" + std::string(start) + "'";
  }
  return impl_->SubjectMistake(UserPrincipal(name)).value_or("");
}

std::string Security::WhyUnmatched(const Acl& acl) const {
  std::string why = WhyNoClient(acl);
  if (why.empty() && acl.principal.starts_with(kUserType) && acl.principal != kEveryUser) {
    why = WhyNoUserIsNamed(std::string_view(acl.principal).substr(kUserType.size()));
  }
  return why.empty() ? WhyNoRequest(acl) : why;
}

Status Security::CheckNewAcl(const Acl& acl) const {
  TRY(CheckAcl(acl));
  Acl stored = acl;
  stored.set_as_range = true;
  std::string why = WhyNoClient(stored);
  // Kafka stores allows for host names and for other types of principals, which open nothing.
  // With a provider, such an allow for a group is a slip.
  const bool is_slip = trusts_providers() && (acl.principal.starts_with(kGroupType) ||
                                              impl_->token_names.LooksLikePattern(acl.principal));
  const bool as_in_kafka =
      acl.permission == Permission::kAllow && !is_slip && !impl_->SubjectMistake(acl.principal) &&
      (acl.host.find('/') == std::string::npos || AddressRange::Parse(acl.host));
  if (why.empty() || as_in_kafka || IsStored(acl, impl_->state.load())) return {};
  return Error{ErrorCode::kInvalidArgument, std::move(why)};
}

Status Security::CheckCanMatch(const Acl& acl) const {
  TRY(CheckNewAcl(acl));
  Acl stored = acl;
  stored.set_as_range = true;
  // A group's rights may be prepared before the nodes trust its provider.
  if (!trusts_providers() && acl.principal.starts_with(kGroupType) && acl.principal != kGroupType) {
    stored.principal = kEveryUser;
  }
  std::string why = WhyUnmatched(stored);
  if (why.empty() || IsStored(acl, impl_->state.load())) return {};
  return Invalid(std::move(why));
}

Status Security::CheckNewUser(std::string_view name) const {
  if (!impl_->token_names.IsReserved(name)) return {};
  return Invalid(
      "names with this prefix belong to an identity provider's tokens, which need no user; "
      "give such a name an ACL, or choose another");
}

}  // namespace jangada::server::security
