// DeleteAcls, key 31, v0 to v3, on any node. Invalid filters are refused one by one; what the
// others match is deleted together. A node that enforces no ACLs answers SECURITY_DISABLED.
#include <utility>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/security_requests.h"

namespace jangada::server::kafka {

void HandleDeleteAcls(Call<DeleteAclsRequest> call) {
  using Answer = DeleteAclsResponse::Result;
  DeleteAclsResponse response;
  if (!EnforcesAcls(call.shared())) {
    response.results.assign(call.request.filters.size(), {Code::kSecurityDisabled, kAclsDisabled});
    return call.Answer(response);
  }
  std::vector<security::AclFilter> valid;
  for (const WireAclFilter& asked : call.request.filters) {
    auto one = FromWire<security::AclFilter>(asked);
    const Status checked = security::CheckFilter(one);
    response.results.push_back(checked.ok() ? Answer() : Failure<Answer>(checked.error()));
    if (checked.ok()) valid.push_back(std::move(one));
  }
  if (valid.empty()) return call.Answer(response);
  security::SecurityAdmin& admin = call.shared().options.security->admin();
  const auto caller = call.connection().caller();
  auto done = [call = std::move(call),
               response = std::move(response)](const auto& deleted) mutable {
    size_t filter = 0;
    for (Answer& answer : response.results) {
      if (answer.error_code != Code::kNone) continue;
      if (!deleted.ok()) {
        answer = Failure<Answer>(deleted.error());
        continue;
      }
      for (const auto& acl : deleted->at(filter++)) answer.matches.push_back({.acl = ToWire(acl)});
    }
    call.Answer(response);
  };
  admin.DeleteAcls(*caller, std::move(valid), std::move(done));
}

}  // namespace jangada::server::kafka
