// Gate: answers what the caller of one request may do, by the request's row in api_access.h, and
// audits refusals and changes. Without a Security it allows everything. Made on the connection's
// thread; a copy may go to any other.
#pragma once

#include <memory>
#include <string_view>

#include "server/kafka/api_access.h"
#include "server/security/caller.h"

namespace jangada::server::security {
class SaslExchange;
}

namespace jangada::server::kafka {

class Gate {
 public:
  template <class Request>
  explicit Gate(const Call<Request>& call, const Needs& needs = kNeeds<Request>)
      : Gate(call.shared(), call.connection(), Request::kKey, needs) {}

  // For what the request names: a refusal is audited. REQUIRES: the row has that type of resource.
  bool AllowsCluster() { return Check(security::Resource::Cluster()); }
  bool AllowsTopic(std::string_view name) { return Check(security::Resource::Topic(name)); }
  bool AllowsGroup(std::string_view name) { return Check(security::Resource::Group(name)); }
  bool AllowsTransactionalId(std::string_view id) {
    return Check({security::ResourceType::kTransactionalId, id});
  }

  // The rest leaves no trace.

  /// The same check, for an element of a list.
  bool Shows(security::Resource resource) const;
  bool AllowsAnyTopic() const;
  /// As Connection::IsRevoked, for a request that has waited.
  bool IsRevoked() const;
  /// Whatever the row says.
  bool May(security::Operation operation, security::Resource resource) const;
  /// For the fields "authorized operations".
  int32_t OperationsOn(security::Resource resource) const;

  /// Writes an authorized change and its outcome to the audit log. `routine`: see AuditEvent.
  void Audit(security::Resource resource, std::string_view detail, const Status& outcome,
             bool routine = false) const;

 private:
  Gate(HandlerContext& shared, const Connection& connection, int16_t key, const Needs& needs);
  security::Operation NeededOn(security::ResourceType type) const;
  bool Check(security::Resource resource);

  security::Security* security_;
  std::shared_ptr<const security::Caller> caller_;
  std::shared_ptr<const security::SaslExchange> password_login_;
  int16_t key_;
  Needs needs_;
  int refusals_ = 0;
};

}  // namespace jangada::server::kafka
