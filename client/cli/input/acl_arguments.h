// From the words of `jangada acl` to ACLs or filters: every combination of principal, host,
// resource and operation. The node decides whether an ACL can apply. Pure.
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/security.h"

namespace jangada::client {

struct AclArguments {
  std::string permission;
  std::vector<std::string> principals;
  std::vector<std::string> hosts;
  std::vector<std::string> topics;
  std::vector<std::string> groups;
  std::vector<std::string> transactional_ids;
  std::vector<std::string> operations;
  bool cluster = false;
  bool prefixed = false;
  bool match = false;
  bool producer = false;
  bool consumer = false;
  bool all = false;
};

Result<std::vector<AclView>> AclsOf(const AclArguments& given);
/// At least one.
Result<std::vector<AclView>> AclFiltersOf(const AclArguments& given);

}  // namespace jangada::client
