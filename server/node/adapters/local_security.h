// LocalSecurity: ties this node's Security to the cluster. It hands over the users and ACLs of each
// version of the metadata, and is the SecurityAdmin: reads come from the metadata, changes go to
// the controller and into the audit log. Any thread, but for Follow.
#pragma once

#include <memory>

#include "server/config/config.h"
#include "server/security/security.h"
#include "server/security/security_admin.h"

namespace jangada::server {

class LocalBroker;
class TlsContext;
struct ClusterMetadata;

/// REQUIRES: config.data_dir exists.
Result<std::unique_ptr<security::Security>> OpenSecurity(const Config& config);

/// Until tls.WatchRefusals(nullptr), which must come before `security` goes.
void AuditRefusedHandshakes(TlsContext& tls, security::Security& security);

class LocalSecurity final : public security::SecurityAdmin {
 public:
  /// Both outlive this, and `security` outlives `broker`.
  LocalSecurity(security::Security& security, LocalBroker& broker);

  /// On the controller's executor, once the node has caught up with the controller's log.
  void Follow(const ClusterMetadata& metadata);

  Result<std::vector<security::UserDescription>> ListUsers() const override;
  void AlterUser(const security::Caller& caller, security::UserChange change,
                 Callback<Status> done) override;
  Result<std::vector<security::Acl>> ListAcls(const security::AclFilter& filter) const override;
  void CreateAcls(const security::Caller& caller, std::vector<security::Acl> acls,
                  Callback<Status> done) override;
  void DeleteAcls(const security::Caller& caller, std::vector<security::AclFilter> filters,
                  Callback<Result<DeletedAcls>> done) override;

 private:
  security::Security& security_;
  LocalBroker& broker_;
  uint64_t version_ = 0;  // of the metadata that was handed over last
};

}  // namespace jangada::server
