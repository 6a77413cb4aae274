// CreateAcls, key 30, v0 to v3, on any node. Invalid ACLs are refused one by one; the others are
// created together. A node that enforces no ACLs answers SECURITY_DISABLED.
#include <utility>

#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/security_requests.h"

namespace jangada::server::kafka {

void HandleCreateAcls(Call<CreateAclsRequest> call) {
  using Answer = CreateAclsResponse::Result;
  CreateAclsResponse response;
  if (!EnforcesAcls(call.shared())) {
    response.results.assign(call.request.creations.size(),
                            {Code::kSecurityDisabled, kAclsDisabled});
    return call.Answer(response);
  }
  std::vector<security::Acl> valid;
  for (const WireAcl& asked : call.request.creations) {
    auto one = FromWire<security::Acl>(asked);
    const Status checked = call.shared().options.security->CheckNewAcl(one);
    response.results.push_back(checked.ok() ? Answer() : Failure<Answer>(checked.error()));
    if (checked.ok()) valid.push_back(std::move(one));
  }
  if (valid.empty()) return call.Answer(response);
  security::SecurityAdmin& admin = call.shared().options.security->admin();
  const auto caller = call.connection().caller();
  auto done = [call = std::move(call), response = std::move(response)](const Status& made) mutable {
    for (Answer& answer : response.results) {
      if (!made.ok() && answer.error_code == Code::kNone) answer = Failure<Answer>(made.error());
    }
    call.Answer(response);
  };
  admin.CreateAcls(*caller, std::move(valid), std::move(done));
}

}  // namespace jangada::server::kafka
