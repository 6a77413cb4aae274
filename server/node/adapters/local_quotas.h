// LocalQuotas: ties this node's Throttle to the cluster. It hands over the quotas of each version
// of the metadata, and is the QuotaAdmin: reads come from the metadata, changes go to the
// controller and into the audit log. Any thread, but for Follow.
#pragma once

#include <atomic>

#include "server/quotas/quota_admin.h"
#include "server/quotas/throttle.h"
#include "server/security/security.h"

namespace jangada::server {

class LocalBroker;
struct ClusterMetadata;

class LocalQuotas final : public quotas::QuotaAdmin {
 public:
  /// All outlive this, and `security` outlives `broker`.
  LocalQuotas(quotas::Throttle& throttle, security::Security& security, LocalBroker& broker)
      : throttle_(throttle), security_(security), broker_(broker) {}

  /// On the controller's executor, once the node has caught up with the controller's log.
  void Follow(const ClusterMetadata& metadata);

  Result<std::shared_ptr<const quotas::QuotaSet>> List() const override;
  void Alter(const security::Caller& caller, std::vector<quotas::Change> changes,
             Callback<Status> done) override;

 private:
  quotas::Throttle& throttle_;
  security::Security& security_;
  LocalBroker& broker_;
  std::atomic<bool> caught_up_ = false;
};

}  // namespace jangada::server
