// The service Auth: logins and who-am-I. Security hashes passwords on its workers, and delays the
// answer to a wrong one.
#include <algorithm>
#include <string>

#include "jangada/v1/auth.grpc.pb.h"
#include "server/grpc/access/rpc_rules.h"
#include "server/grpc/services.h"
#include "server/security/security.h"

namespace jangada::server::grpc_api {
namespace {

void ServeLogin(UnaryCall* call, const v1::LoginRequest* request, v1::LoginResponse* response) {
  const auto answer = [call, response](const Result<security::Token>& token) {
    if (!token.ok()) return call->FailLogin(token.error());
    response->set_token(token->text);
    response->set_lifetime_ms(token->lifetime_ms);
    response->set_principal(token->principal);
    call->shared().gate.Prove(call->context());
    call->Answer();
  };
  call->options().security->Login(call->admission().caller(), request->user(), request->password(),
                                  answer);
}

/// Whether the need surely refuses the caller. Nothing is counted or audited, as nothing was tried.
bool LacksRight(const Need& need, const v1::WhoAmIRequest& request, const security::Caller& caller,
                const security::Security& rights) {
  using security::ResourceType;
  if (!need.only_with.empty()) return false;
  const bool on_cluster = rights.Allows(caller, need.operation, security::Resource::Cluster());
  if (need.on == Need::On::kCluster) return !on_cluster;
  if (need.on == Need::On::kNamedOrCluster && on_cluster) return false;
  const std::string& name = need.type == ResourceType::kTopic ? request.topic() : request.group();
  if (name.empty() || need.type == ResourceType::kTransactionalId) {
    return !rights.AllowsAny(caller, need.operation, need.type);
  }
  return !rights.Allows(caller, need.operation, {need.type, name});
}

void AddDeniedCalls(const v1::WhoAmIRequest& request, const security::Caller& caller,
                    const security::Security& rights, v1::WhoAmIResponse* response) {
  const auto lacks = [&](const Need& need) { return LacksRight(need, request, caller, rights); };
  for (const RpcRule& rule : AllRules()) {
    if (rule.console != InConsole::kNotOffered && std::ranges::any_of(rule.needs, lacks)) {
      response->add_denied_calls(std::string(rule.rpc));
    }
  }
}

void ServeWhoAmI(UnaryCall* call, const v1::WhoAmIRequest* request, v1::WhoAmIResponse* response) {
  constexpr size_t kLongestName = 32'767;  // of a group, in Kafka's protocol
  if (std::max(request->topic().size(), request->group().size()) > kLongestName) {
    return call->Fail(Error{ErrorCode::kInvalidArgument, "No topic or group has so long a name."});
  }
  const Admission& admission = call->admission();
  response->set_principal(admission.caller().principal);
  response->set_authenticated_by(std::string(admission.authenticated_by()));
  response->set_host(admission.caller().host);
  response->set_acls_enforced(call->shared().gate.enforces_acls());
  if (const security::oidc::GrantPtr grant = admission.grant()) {
    response->mutable_groups()->Assign(grant->groups->begin(), grant->groups->end());
    response->set_expires_in_ms(call->options().security->MillisLeft(*grant));
  }
  if (response->acls_enforced() && call->options().security->CheckLoaded().ok()) {
    AddDeniedCalls(*request, admission.caller(), *call->options().security, response);
  }
  call->Answer();
}

void ServeDescribeLogin(UnaryCall* call, const v1::DescribeLoginRequest*,
                        v1::DescribeLoginResponse* response) {
  const GrpcServerOptions::Login& login = call->options().login;
  if (!login.issuer.empty()) {
    response->set_issuer(login.issuer);
    response->set_client_id(login.client_id);
    response->set_scopes(login.scopes);
  }
  call->Answer();
}

}  // namespace

void AddAuthService(Router& router) {
  router.AddService<v1::Auth>();
  router.AddUnary(ServeLogin);
  router.AddUnary(ServeWhoAmI);
  router.AddUnary(ServeDescribeLogin);
}

}  // namespace jangada::server::grpc_api
