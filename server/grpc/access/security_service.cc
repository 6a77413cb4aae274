#include "server/grpc/access/security_service.h"

#include <set>
#include <utility>

#include "jangada/v1/security.grpc.pb.h"
#include "server/grpc/call/plain_call.h"
#include "server/security/credentials.h"
#include "server/security/security.h"
#include "server/security/security_admin.h"
#include "server/security/security_state.h"
#include "server/security/worker_pool.h"

namespace jangada::server::grpc_api {
namespace {

using security::Acl;
using security::AclFilter;
using security::ScramMechanism;
using security::UserChange;
using AclMessages = google::protobuf::RepeatedPtrField<v1::Acl>;

constexpr int kMaxWarnings = 20;

/// A number that does not fit must stay unknown, rather than wrap around to a known one.
template <class Enum>
Enum Narrow(int number) {
  return static_cast<Enum>(std::in_range<int8_t>(number) ? number : -1);
}

template <class Enum>
Enum OrAny(Enum value) {
  return value == Enum() ? Enum::kAny : value;
}

std::optional<std::string> OrAny(const std::string& text) {
  return text.empty() ? std::nullopt : std::optional(text);
}

Acl AclOf(const v1::Acl& in) {
  return {.resource_type = Narrow<security::ResourceType>(in.resource_type()),
          .pattern_type = Narrow<security::PatternType>(in.pattern_type()),
          .resource_name = in.resource_name(),
          .principal = in.principal(),
          .host = in.host(),
          .operation = Narrow<security::Operation>(in.operation()),
          .permission = Narrow<security::Permission>(in.permission())};
}

std::vector<AclFilter> FiltersOf(const AclMessages& in) {
  std::vector<AclFilter> filters;
  for (const v1::Acl& message : in) {
    const Acl acl = AclOf(message);
    filters.push_back({OrAny(acl.resource_type), OrAny(acl.pattern_type), OrAny(acl.resource_name),
                       OrAny(acl.principal), OrAny(acl.host), OrAny(acl.operation),
                       OrAny(acl.permission)});
  }
  return filters;
}

void WriteAcls(const std::set<Acl>& acls, AclMessages* out) {
  for (const Acl& acl : acls) {
    v1::Acl* to = out->Add();
    to->set_resource_type(static_cast<v1::Acl::ResourceType>(acl.resource_type));
    to->set_pattern_type(static_cast<v1::Acl::PatternType>(acl.pattern_type));
    to->set_resource_name(acl.resource_name);
    to->set_principal(acl.principal);
    to->set_host(acl.host);
    to->set_operation(static_cast<v1::Acl::Operation>(acl.operation));
    to->set_permission(static_cast<v1::Acl::Permission>(acl.permission));
  }
}

Result<std::vector<security::ScramCredential>> CredentialsOf(const v1::NewPassword& in) {
  TRY(security::CheckPassword(in.password()));
  std::set<ScramMechanism> mechanisms;
  for (const int number : in.mechanisms()) mechanisms.insert(Narrow<ScramMechanism>(number));
  if (mechanisms.empty()) mechanisms = {ScramMechanism::kSha256, ScramMechanism::kSha512};
  const int32_t iterations = in.iterations() == 0 ? security::kMinIterations : in.iterations();
  std::vector<security::ScramCredential> credentials;
  for (const ScramMechanism mechanism : mechanisms) {
    TRY(CheckScramParameters(mechanism, iterations));
    credentials.push_back(CredentialFromPassword(mechanism, in.password(), iterations));
  }
  return credentials;
}

class SecurityService final : public v1::Security::CallbackService {
 public:
  explicit SecurityService(Gate& gate) : gate_(gate), security_(*gate.security()) {}

 private:
  using Call = grpc::CallbackServerContext;
  using Reactor = grpc::ServerUnaryReactor;

  Reactor* ListUsers(Call* call, const v1::ListUsersRequest* request,
                     v1::ListUsersResponse* response) override {
    return ServePlain(call, gate_, *request, response, [&](Callback<Status> answer) {
      const auto users = security_.admin().ListUsers();
      if (!users.ok()) return answer(users.error());
      for (const security::UserDescription& user : *users) {
        auto* to = response->add_users();
        to->set_name(user.name);
        for (const auto& [mechanism, iterations] : user.credentials) {
          auto* credential = to->add_credentials();
          credential->set_mechanism(static_cast<v1::ScramMechanism>(mechanism));
          credential->set_iterations(iterations);
        }
      }
      answer(Status());
    });
  }

  Reactor* CreateUser(Call* call, const v1::CreateUserRequest* request,
                      v1::CreateUserResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      HashAndAlter(admission.caller(), {request->name(), UserChange::Mode::kCreate},
                   request->password(), std::move(answer));
    };
    return ServePlain(call, gate_, *request, response, serve);
  }

  Reactor* SetPassword(Call* call, const v1::SetPasswordRequest* request,
                       v1::SetPasswordResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      HashAndAlter(admission.caller(), {request->name(), UserChange::Mode::kReplace},
                   request->password(), std::move(answer));
    };
    return ServePlain(call, gate_, *request, response, serve);
  }

  Reactor* DeleteUser(Call* call, const v1::DeleteUserRequest* request,
                      v1::DeleteUserResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      security_.admin().AlterUser(admission.caller(), {request->name(), UserChange::Mode::kReplace},
                                  std::move(answer));
    };
    return ServePlain(call, gate_, *request, response, serve);
  }

  Reactor* ListAcls(Call* call, const v1::ListAclsRequest* request,
                    v1::ListAclsResponse* response) override {
    return ServePlain(call, gate_, *request, response, [&](Callback<Status> answer) {
      response->set_enforced(security_.enforces_acls());
      answer(FindAcls(FiltersOf(request->filters()), response));
    });
  }

  Reactor* CreateAcls(Call* call, const v1::CreateAclsRequest* request,
                      v1::CreateAclsResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      std::vector<Acl> acls;
      for (const v1::Acl& acl : request->acls()) acls.push_back(AclOf(acl));
      response->set_enforced(security_.enforces_acls());
      security_.admin().CreateAcls(admission.caller(), std::move(acls), std::move(answer));
    };
    return ServePlain(call, gate_, *request, response, serve);
  }

  Reactor* DeleteAcls(Call* call, const v1::DeleteAclsRequest* request,
                      v1::DeleteAclsResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      auto done = [response, answer = std::move(answer)](
                      const Result<security::SecurityAdmin::DeletedAcls>& deleted) mutable {
        if (!deleted.ok()) return answer(deleted.error());
        std::set<Acl> all;
        for (const std::vector<Acl>& acls : *deleted) all.insert(acls.begin(), acls.end());
        WriteAcls(all, response->mutable_acls());
        answer(Status());
      };
      security_.admin().DeleteAcls(admission.caller(), FiltersOf(request->filters()),
                                   std::move(done));
    };
    return ServePlain(call, gate_, *request, response, serve);
  }

  Status FindAcls(const std::vector<AclFilter>& filters, v1::ListAclsResponse* out) {
    TRY(CheckFilters(filters));
    TRY_ASSIGN(std::vector<Acl> all,
               security_.admin().ListAcls(filters.size() == 1 ? filters[0] : AclFilter()));
    std::set<Acl> found;
    for (Acl& acl : all) {
      const auto matches = [&acl](const AclFilter& filter) { return filter.Matches(acl); };
      if (filters.empty() || std::ranges::any_of(filters, matches)) found.insert(std::move(acl));
    }
    WriteAcls(found, out->mutable_acls());
    for (const Acl& acl : found) {
      if (out->warnings_size() == kMaxWarnings) break;
      const std::string why = security_.WhyUnmatched(acl);
      if (!why.empty()) out->add_warnings("`" + Describe(acl) + "` matches nobody: " + why);
    }
    return {};
  }

  /// `password` lives until `answer` is called.
  void HashAndAlter(const security::Caller& caller, UserChange change,
                    const v1::NewPassword& password, Callback<Status> answer) {
    const auto shared = std::make_shared<Callback<Status>>(std::move(answer));
    auto task = [&admin = security_.admin(), caller, change = std::move(change), &password,
                 shared]() mutable {
      auto credentials = CredentialsOf(password);
      if (!credentials.ok()) return (*shared)(credentials.error());
      change.set = *std::move(credentials);
      admin.AlterUser(caller, std::move(change), std::move(*shared));
    };
    if (security_.workers().TrySubmit(std::move(task))) return;
    (*shared)(Error{ErrorCode::kUnavailable, "this node is too busy to hash a password; retry"});
  }

  Gate& gate_;
  security::Security& security_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeSecurityService(Gate& gate) {
  return std::make_unique<SecurityService>(gate);
}

}  // namespace jangada::server::grpc_api
