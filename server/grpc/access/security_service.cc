// The service Security: users and ACLs, and the previews of their changes. SecurityAdmin audits the
// changes, and passwords are hashed on the worker pool.
#include <set>
#include <utility>

#include "base/invalid.h"
#include "base/text.h"
#include "jangada/v1/security.grpc.pb.h"
#include "server/grpc/preview/preview_service.h"
#include "server/grpc/services.h"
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

/// A credential of `before` that has this password already is kept. A new salt would end the user's
/// connections and tokens each time that a deployment tool sets the same password again.
Result<std::vector<security::ScramCredential>> CredentialsOf(const v1::NewPassword& in,
                                                             const security::User* before) {
  TRY(security::CheckPassword(in.password()));
  std::set<ScramMechanism> mechanisms;
  for (const int number : in.mechanisms()) mechanisms.insert(Narrow<ScramMechanism>(number));
  if (mechanisms.empty()) mechanisms = {ScramMechanism::kSha256, ScramMechanism::kSha512};
  const int32_t iterations = in.iterations() == 0 ? security::kMinIterations : in.iterations();
  std::vector<security::ScramCredential> credentials;
  for (const ScramMechanism mechanism : mechanisms) {
    TRY(CheckScramParameters(mechanism, iterations));
    const security::ScramCredential* old = before == nullptr ? nullptr : before->Find(mechanism);
    const bool is_same = old != nullptr &&
                         (in.iterations() == 0 || in.iterations() == old->iterations) &&
                         MatchesPassword(*old, in.password());
    credentials.push_back(is_same ? *old
                                  : CredentialFromPassword(mechanism, in.password(), iterations));
  }
  return credentials;
}

Status FindAcls(security::Security& security, const std::vector<AclFilter>& filters,
                v1::ListAclsResponse* out) {
  TRY(CheckFilters(filters));
  TRY_ASSIGN(std::vector<Acl> all,
             security.admin().ListAcls(filters.size() == 1 ? filters[0] : AclFilter()));
  std::set<Acl> found;
  for (Acl& acl : all) {
    const auto matches = [&acl](const AclFilter& filter) { return filter.Matches(acl); };
    if (filters.empty() || std::ranges::any_of(filters, matches)) found.insert(std::move(acl));
  }
  WriteAcls(found, out->mutable_acls());
  for (const Acl& acl : found) {
    if (out->warnings_size() == kMaxWarnings) break;
    const std::string why = security.WhyUnmatched(acl);
    if (!why.empty()) out->add_warnings("`" + Describe(acl) + "` matches nothing: " + why);
  }
  return {};
}

security::Security& SecurityOf(UnaryCall* call) { return *call->options().security; }

Result<std::vector<Acl>> CheckedAclsOf(const security::Security& security, const AclMessages& in) {
  std::vector<Acl> acls;
  for (const v1::Acl& acl : in) acls.push_back(AclOf(acl));
  TRY(CheckAcls(acls));
  TRY(security.CheckLoaded());
  for (const Acl& acl : acls) TRY(security.CheckCanMatch(acl));
  return acls;
}

/// Kafka's API takes these names too, as Kafka does.
Status CheckCanSignIn(UnaryCall* call, const std::string& name) {
  const auto state = call->broker().metadata()->security;
  if (OrEmpty(state).FindUser(name) != nullptr) return {};
  TRY(security::CheckUserName(name));
  TRY(SecurityOf(call).CheckNewUser(name));
  if (Trimmed(name) != name) {
    return Invalid("the name '" + name + "' begins or ends with a blank; remove it");
  }
  if (name.find(':') == std::string::npos) return {};
  TRY(SecurityOf(call).CheckLoaded());  // else the user may exist
  return Invalid("a user named '" + name +
                 "' could not sign in with a browser; choose a name without ':'");
}

/// `password` is a part of the call's request.
void HashAndAlter(UnaryCall* call, UserChange change, const v1::NewPassword& password) {
  // The task has a copy of the caller, because the call may end before AlterUser returns.
  auto task = [call, caller = call->admission().caller(), change = std::move(change),
               &password]() mutable {
    const auto state = call->broker().metadata()->security;
    const bool replaces = change.mode == UserChange::Mode::kReplace;
    auto credentials =
        CredentialsOf(password, replaces ? OrEmpty(state).FindUser(change.name) : nullptr);
    if (!credentials.ok()) return call->Fail(credentials.error());
    change.set = *std::move(credentials);
    SecurityOf(call).admin().AlterUser(caller, std::move(change), AnswerTo(call));
  };
  if (SecurityOf(call).workers().TrySubmit(std::move(task))) return;
  call->Fail({ErrorCode::kUnavailable, "this node is too busy to hash a password; retry"});
}

void ServeListUsers(UnaryCall* call, const v1::ListUsersRequest*, v1::ListUsersResponse* response) {
  const auto users = SecurityOf(call).admin().ListUsers();
  if (!users.ok()) return call->Fail(users.error());
  for (const security::UserDescription& user : *users) {
    auto* to = response->add_users();
    to->set_name(user.name);
    for (const auto& [mechanism, iterations] : user.credentials) {
      auto* credential = to->add_credentials();
      credential->set_mechanism(static_cast<v1::ScramMechanism>(mechanism));
      credential->set_iterations(iterations);
    }
  }
  call->Answer();
}

void ServeCreateUser(UnaryCall* call, const v1::CreateUserRequest* request,
                     v1::CreateUserResponse*) {
  if (!call->Passes(CheckCanSignIn(call, request->name()))) return;
  HashAndAlter(call, {request->name(), UserChange::Mode::kCreate}, request->password());
}

void ServeSetPassword(UnaryCall* call, const v1::SetPasswordRequest* request,
                      v1::SetPasswordResponse*) {
  HashAndAlter(call, {request->name(), UserChange::Mode::kReplace}, request->password());
}

void ServeDeleteUser(UnaryCall* call, const v1::DeleteUserRequest* request,
                     v1::DeleteUserResponse*) {
  SecurityOf(call).admin().AlterUser(call->admission().caller(),
                                     {request->name(), UserChange::Mode::kReplace}, AnswerTo(call));
}

void ServeListAcls(UnaryCall* call, const v1::ListAclsRequest* request,
                   v1::ListAclsResponse* response) {
  response->set_enforced(SecurityOf(call).enforces_acls());
  call->AnswerWith(FindAcls(SecurityOf(call), FiltersOf(request->filters()), response));
}

void ServeCreateAcls(UnaryCall* call, const v1::CreateAclsRequest* request,
                     v1::CreateAclsResponse* response) {
  Result<std::vector<Acl>> acls = CheckedAclsOf(SecurityOf(call), request->acls());
  if (!acls.ok()) return call->Fail(acls.error());
  response->set_enforced(SecurityOf(call).enforces_acls());
  SecurityOf(call).admin().CreateAcls(call->admission().caller(), *std::move(acls), AnswerTo(call));
}

void ServeDeleteAcls(UnaryCall* call, const v1::DeleteAclsRequest* request,
                     v1::DeleteAclsResponse* response) {
  auto done = [call, response](const Result<security::SecurityAdmin::DeletedAcls>& deleted) {
    if (!deleted.ok()) return call->Fail(deleted.error());
    std::set<Acl> all;
    for (const std::vector<Acl>& acls : *deleted) all.insert(acls.begin(), acls.end());
    WriteAcls(all, response->mutable_acls());
    call->Answer();
  };
  SecurityOf(call).admin().DeleteAcls(call->admission().caller(), FiltersOf(request->filters()),
                                      std::move(done));
}

void ServePreviewDeleteUser(UnaryCall* call, const v1::PreviewDeleteUserRequest* request,
                            v1::PreviewResponse* response) {
  const std::string& name = request->change().name();
  if (call->admission().authenticated_by() == "password" &&
      call->admission().caller().principal == security::UserPrincipal(name)) {
    AddWarning(
        response, v1::ChangeWarning::OWN_ACCESS_LOST,
        "You are signed in as " + name + ". You would lose all access, and could not undo this.");
  }
  call->Answer();
}

Status WarnOfLostRights(UnaryCall* call, const AclMessages& create, const AclMessages& remove,
                        v1::PreviewResponse* response) {
  TRY_ASSIGN(const std::vector<Acl> created, CheckedAclsOf(SecurityOf(call), create));
  const std::vector<AclFilter> filters = FiltersOf(remove);
  TRY(CheckFilters(filters));
  const auto state = call->broker().metadata()->security;
  TRY_ASSIGN(const auto matches, OrEmpty(state).FindAcls(filters));
  std::vector<Acl> removed;
  for (const auto& acls : matches) removed.insert(removed.end(), acls.begin(), acls.end());
  const security::Caller& caller = call->admission().caller();
  const std::vector<security::Operation> lost =
      SecurityOf(call).ClusterRightsLost(caller, OrEmpty(state).acls->With(created, removed));
  if (lost.empty()) return {};
  std::vector<std::string> names;
  for (const security::Operation operation : lost) names.emplace_back(security::NameOf(operation));
  const bool is_final = std::ranges::count(lost, security::Operation::kAlter) > 0;
  AddWarning(response, v1::ChangeWarning::OWN_ACCESS_LOST,
             "You (" + caller.principal + ") would lose these rights on the cluster: " +
                 Joined(names, ", ") + (is_final ? ". You could not undo this." : "."));
  return {};
}

/// On the workers, since it walks all ACLs. Both lists are parts of the call's request, or empty.
void PreviewAcls(UnaryCall* call, const AclMessages* create, const AclMessages* remove,
                 v1::PreviewResponse* response) {
  call->shared().RunByCost(/*is_costly=*/true, call->scope().turn, [=] {
    call->AnswerWith(WarnOfLostRights(call, *create, *remove, response));
  });
}

void ServePreviewCreateAcls(UnaryCall* call, const v1::PreviewCreateAclsRequest* request,
                            v1::PreviewResponse* response) {
  PreviewAcls(call, &request->change().acls(), &v1::DeleteAclsRequest::default_instance().filters(),
              response);
}

void ServePreviewDeleteAcls(UnaryCall* call, const v1::PreviewDeleteAclsRequest* request,
                            v1::PreviewResponse* response) {
  PreviewAcls(call, &v1::CreateAclsRequest::default_instance().acls(), &request->change().filters(),
              response);
}

}  // namespace

void AddSecurityService(Router& router) {
  router.AddService<v1::Security>();
  router.AddUnary(ServeListUsers);
  router.AddUnary(ServeCreateUser);
  router.AddUnary(ServeSetPassword);
  router.AddUnary(ServeDeleteUser);
  router.AddUnary(ServeListAcls);
  router.AddUnary(ServeCreateAcls);
  router.AddUnary(ServeDeleteAcls);
  router.AddUnary(ServePreviewDeleteUser);
  router.AddUnary(ServePreviewCreateAcls);
  router.AddUnary(ServePreviewDeleteAcls);
}

}  // namespace jangada::server::grpc_api
