// QuotaAdmin: how an API reads and changes the cluster's quotas. The API authorizes the caller
// first; the changes are written to the audit log here.
//
// Any thread; `done` runs on an unspecified one. Errors: kInvalidArgument; kFailedPrecondition
// at kMaxQuotas; kUnavailable: not done; kTimeout: perhaps done.
#pragma once

#include <memory>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/quotas/quota.h"
#include "server/security/caller.h"

namespace jangada::server::quotas {

class QuotaAdmin {
 public:
  virtual ~QuotaAdmin() = default;

  /// nullptr: there is none.
  virtual Result<std::shared_ptr<const QuotaSet>> List() const = 0;
  /// All or none.
  virtual void Alter(const security::Caller& caller, std::vector<Change> changes,
                     Callback<Status> done) = 0;
};

}  // namespace jangada::server::quotas
