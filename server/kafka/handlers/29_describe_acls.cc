// DescribeAcls, key 29, v0 to v3, on any node. Version 0 sees only literal patterns. A node that
// enforces no ACLs answers SECURITY_DISABLED.
#include <utility>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/security_requests.h"

namespace jangada::server::kafka {

void HandleDescribeAcls(Call<DescribeAclsRequest> call) {
  if (!EnforcesAcls(call.shared())) {
    return call.Answer({.error_code = Code::kSecurityDisabled, .error_message = kAclsDisabled});
  }
  const auto filter = FromWire<security::AclFilter>(call.request.filter);
  const auto found = call.shared().options.security->admin().ListAcls(filter);
  if (!found.ok()) return call.Answer(Failure<DescribeAclsResponse>(found.error()));
  DescribeAclsResponse response;
  auto& resources = response.resources;
  for (const security::Acl& each : *found) {
    WireAcl acl = ToWire(each);
    if (resources.empty() || resources.back().type != acl.resource_type ||
        resources.back().pattern_type != acl.pattern_type ||
        resources.back().name != acl.resource_name) {
      resources.push_back({acl.resource_type, std::move(acl.resource_name), acl.pattern_type, {}});
    }
    resources.back().acls.push_back(
        {std::move(acl.principal), std::move(acl.host), acl.operation, acl.permission});
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
