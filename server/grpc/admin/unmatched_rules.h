// Stored denies and quotas that can match nothing, for status. Their authors believe that they
// apply. Kafka's API stores them as Kafka does, and the gRPC API refuses new ones. Any thread.
#pragma once

#include <memory>
#include <mutex>
#include <string>

#include "server/cluster/cluster_metadata.h"
#include "server/diagnosis/diagnose.h"
#include "server/quotas/quota.h"
#include "server/security/security.h"

namespace jangada::server::grpc_api {

/// Why no client can match the quota, and what to do; empty: one can. `security` may be null.
std::string WhyQuotaIsUnmatched(const quotas::Entity& entity, const security::Security* security);

class UnmatchedRules {
 public:
  /// `security` outlives this, and may be null.
  explicit UnmatchedRules(const security::Security* security) : security_(security) {}

  /// Walks the ACLs and quotas only if they or the users have changed since the last call.
  void AddTo(diagnosis::Evidence& evidence, const ClusterMetadata& metadata);

 private:
  const security::Security* const security_;

  std::mutex mutex_;  // for the rest
  std::shared_ptr<const security::SecurityState> seen_security_;
  std::shared_ptr<const quotas::QuotaSet> seen_quotas_;
  diagnosis::UnmatchedRuleSet denies_;
  diagnosis::UnmatchedRuleSet quotas_;
};

}  // namespace jangada::server::grpc_api
