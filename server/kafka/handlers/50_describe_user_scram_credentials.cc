// DescribeUserScramCredentials, key 50, v0, on any node: mechanisms and iterations of the users
// that are named, or of all. Salts and keys never leave.
#include <algorithm>
#include <map>

#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/security_requests.h"

namespace jangada::server::kafka {
namespace {

using DescribedCredentials = DescribeUserScramCredentialsResponse;

DescribedCredentials::Result ResultOf(const security::UserDescription& user) {
  DescribedCredentials::Result result{.user = user.name};
  for (const auto& credential : user.credentials) {
    result.credentials.push_back(
        {static_cast<int8_t>(credential.mechanism), credential.iterations});
  }
  return result;
}

}  // namespace

void HandleDescribeUserScramCredentials(Call<DescribeUserScramCredentialsRequest> call) {
  security::Security* security = call.shared().options.security;
  if (security == nullptr) return call.Answer({.error_code = Code::kSecurityDisabled});
  const auto users = security->admin().ListUsers();
  if (!users.ok()) return call.Answer(Failure<DescribedCredentials>(users.error()));
  DescribedCredentials response;
  if (!call.request.users || call.request.users->empty()) {
    for (const auto& user : *users) response.results.push_back(ResultOf(user));
    return call.Answer(response);
  }
  std::map<std::string, int> times_named;
  for (const auto& user : *call.request.users) ++times_named[user.name];
  for (const auto& [name, times] : times_named) {
    const auto found = std::ranges::lower_bound(*users, name, {}, &security::UserDescription::name);
    if (times > 1) {
      response.results.push_back({name, Code::kDuplicateResource, "the user is named twice"});
    } else if (found == users->end() || found->name != name) {
      response.results.push_back({name, Code::kResourceNotFound, "there is no such user"});
    } else {
      response.results.push_back(ResultOf(*found));
    }
  }
  call.Answer(response);
}

}  // namespace jangada::server::kafka
