#include "server/kafka/access/gate.h"

#include "server/kafka/access/connection.h"
#include "server/kafka/apis.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/security/security.h"

namespace jangada::server::kafka {
namespace {

using security::Operation;
using security::Resource;
using Type = security::ResourceType;

/// Of one request, which may name a quarter of a million resources.
constexpr int kMaxAuditedRefusals = 16;
constexpr int32_t kGroupOperations = 0b1'0100'1000;  // read, delete, describe

}  // namespace

Gate::Gate(HandlerContext& shared, const Connection& connection, int16_t key, const Needs& needs)
    : security_(shared.options.security),
      caller_(connection.caller()),
      password_login_(connection.password_login()),
      key_(key),
      needs_(needs) {}

Operation Gate::NeededOn(Type type) const {
  Needs::Operation needed;
  if (type == Type::kTopic) needed = needs_.topic;
  if (type == Type::kGroup) needed = needs_.group;
  if (type == Type::kCluster) needed = needs_.cluster;
  if (type == Type::kTransactionalId) needed = needs_.transactional_id;
  CHECK(needed.has_value());
  return *needed;
}

bool Gate::May(Operation operation, Resource resource) const {
  return security_ == nullptr || security_->Allows(*caller_, operation, resource);
}

bool Gate::Shows(Resource resource) const {
  return May(NeededOn(resource.type), resource) ||
         (needs_.or_cluster && May(*needs_.or_cluster, Resource::Cluster()));
}

bool Gate::Check(Resource resource) {
  if (Shows(resource)) return true;
  if (++refusals_ > kMaxAuditedRefusals) return false;
  return security_->Authorize(*caller_, NeededOn(resource.type), resource, FindApi(key_)->name)
      .ok();
}

bool Gate::AllowsAnyTopic() const {
  return security_ == nullptr ||
         security_->AllowsAny(*caller_, NeededOn(Type::kTopic), Type::kTopic);
}

bool Gate::IsRevoked() const {
  return password_login_ != nullptr && !security_->IsStillValid(*password_login_);
}

int32_t Gate::OperationsOn(Resource resource) const {
  if (!May(Operation::kDescribe, resource)) return 0;
  if (security_ != nullptr) return security_->AllowedOperations(*caller_, resource);
  if (resource.type == Type::kCluster) return kClusterOperations;
  return resource.type == Type::kTopic ? kTopicOperations : kGroupOperations;
}

void Gate::Audit(Resource resource, std::string_view detail, const Status& outcome,
                 bool routine) const {
  if (security_ == nullptr) return;
  security_->Audit(
      *caller_,
      {FindApi(key_)->name, security::NameOf(resource.type), resource.name, detail, routine},
      outcome);
}

}  // namespace jangada::server::kafka
