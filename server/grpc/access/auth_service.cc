// The service Auth: logins and who-am-I. Security hashes passwords on its workers, and delays the
// answer to a wrong one.
#include <string>

#include "jangada/v1/auth.grpc.pb.h"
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

void ServeWhoAmI(UnaryCall* call, const v1::WhoAmIRequest*, v1::WhoAmIResponse* response) {
  const Admission& admission = call->admission();
  response->set_principal(admission.caller().principal);
  response->set_authenticated_by(std::string(admission.authenticated_by()));
  response->set_host(admission.caller().host);
  response->set_acls_enforced(call->shared().gate.enforces_acls());
  if (const security::oidc::GrantPtr grant = admission.grant()) {
    response->mutable_groups()->Assign(grant->groups->begin(), grant->groups->end());
    response->set_expires_in_ms(call->options().security->MillisLeft(*grant));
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
