// SecurityAdmin: how an API reads and changes the cluster's users and ACLs. The API authorizes the
// caller first; the changes are written to the audit log here. It works whether or not this node
// enforces anything, so that a cluster can be prepared before it is closed.
//
// Any thread; `done` runs on an unspecified one, once this node enforces the change. Errors:
// kInvalidArgument; kFailedPrecondition at a limit; kUnavailable:
// not done; kTimeout: perhaps done.
#pragma once

#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/security/acl.h"
#include "server/security/caller.h"
#include "server/security/user.h"

namespace jangada::server::security {

class SecurityAdmin {
 public:
  /// For each filter, the ACLs that it matched.
  using DeletedAcls = std::vector<std::vector<Acl>>;

  virtual ~SecurityAdmin() = default;

  /// Ordered by name.
  virtual Result<std::vector<UserDescription>> ListUsers() const = 0;
  virtual void AlterUser(const Caller& caller, UserChange change, Callback<Status> done) = 0;

  /// Those of one resource pattern are adjacent.
  virtual Result<std::vector<Acl>> ListAcls(const AclFilter& filter) const = 0;
  /// All or none. An ACL that exists already is no error.
  virtual void CreateAcls(const Caller& caller, std::vector<Acl> acls, Callback<Status> done) = 0;
  virtual void DeleteAcls(const Caller& caller, std::vector<AclFilter> filters,
                          Callback<Result<DeletedAcls>> done) = 0;
};

}  // namespace jangada::server::security
