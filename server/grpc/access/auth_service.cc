#include "server/grpc/access/auth_service.h"

#include "jangada/v1/auth.grpc.pb.h"
#include "server/grpc/call/plain_call.h"
#include "server/security/security.h"

namespace jangada::server::grpc_api {
namespace {

class AuthService final : public v1::Auth::CallbackService {
 public:
  explicit AuthService(Gate& gate) : gate_(gate) {}

  grpc::ServerUnaryReactor* Login(grpc::CallbackServerContext* context,
                                  const v1::LoginRequest* request,
                                  v1::LoginResponse* response) override {
    grpc::ServerUnaryReactor* const call = context->DefaultReactor();
    const auto answer = [this, call, context, response](const Result<security::Token>& token) {
      if (!token.ok()) {
        return call->Finish(Unauthenticated(token.error(), /*retriable=*/false, gate_.broker()));
      }
      response->set_token(token->text);
      response->set_lifetime_ms(token->lifetime_ms);
      response->set_principal(token->principal);
      gate_.Prove(*context);
      call->Finish(CallContext::Of(*context).Seal(grpc::Status::OK));
    };
    if (const Admission admission = gate_.Admit(*context, *request); admission.ok()) {
      gate_.security()->Login(admission.caller(), request->user(), request->password(), answer);
    } else {
      call->Finish(admission.refusal());
    }
    return call;
  }

  grpc::ServerUnaryReactor* WhoAmI(grpc::CallbackServerContext* context,
                                   const v1::WhoAmIRequest* request,
                                   v1::WhoAmIResponse* response) override {
    const auto serve = [&](const Admission& admission, Callback<Status> answer) {
      response->set_principal(admission.caller().principal);
      response->set_authenticated_by(std::string(admission.authenticated_by()));
      response->set_host(admission.caller().host);
      response->set_acls_enforced(gate_.enforces_acls());
      answer(Status());
    };
    return ServePlain(context, gate_, *request, response, serve);
  }

 private:
  Gate& gate_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeAuthService(Gate& gate) {
  return std::make_unique<AuthService>(gate);
}

}  // namespace jangada::server::grpc_api
