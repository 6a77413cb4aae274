#include "server/grpc/admin/unmatched_rules.h"

#include <utility>

#include "base/text.h"
#include "server/security/security_state.h"

namespace jangada::server::grpc_api {
namespace {

void NoteUnmatched(std::string rule, diagnosis::UnmatchedRuleSet* set) {
  constexpr size_t kMaxExamples = 3;
  ++set->count;
  if (set->examples.size() < kMaxExamples) set->examples.push_back(std::move(rule));
}

}  // namespace

std::string WhyQuotaIsUnmatched(const quotas::Entity& entity, const security::Security* security) {
  const std::string client_id = entity.client_id.value_or("");
  if (Trimmed(client_id) != client_id) {
    return "the client id '" + client_id + "' begins or ends with a blank; remove it";
  }
  if (client_id.ends_with('*')) {
    return "'" + client_id + "' is no pattern; name one client id, or set the default for each";
  }
  const std::string user = entity.user.value_or("");
  if (user.empty() || security == nullptr) return "";
  std::string why = security->WhyNoUserIsNamed(user);
  if (why.empty() || !user.starts_with(security::kGroupType)) return why;
  return "quotas know no groups; name a user, such as oidc:alice, or set the default for each";
}

void UnmatchedRules::AddTo(diagnosis::Evidence& evidence, const ClusterMetadata& metadata) {
  if (security_ == nullptr || !security_->CheckLoaded().ok()) return;
  const std::lock_guard lock(mutex_);
  if (metadata.security != seen_security_ || metadata.quotas != seen_quotas_) {
    seen_security_ = metadata.security;
    seen_quotas_ = metadata.quotas;
    denies_ = quotas_ = {};
    const security::AclFilter denies{.permission = security::Permission::kDeny};
    for (const security::Acl& acl : security::OrEmpty(seen_security_).acls->Find(denies)) {
      if (!security_->WhyUnmatched(acl).empty()) NoteUnmatched(security::Describe(acl), &denies_);
    }
    for (const auto& [entity, rates] : quotas::OrEmpty(seen_quotas_).rates) {
      if (WhyQuotaIsUnmatched(entity, security_).empty()) continue;
      NoteUnmatched(quotas::Describe(entity), &quotas_);
    }
  }
  evidence.unmatched_denies = denies_;
  evidence.unmatched_quotas = quotas_;
}

}  // namespace jangada::server::grpc_api
