#include "server/console/console.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "base/oauth.h"
#include "server/config/console_password.h"
#include "server/console/access.h"
#include "server/console/decode_api.h"
#include "server/console/json_api.h"
#include "server/console/pages.h"
#include "server/console/sign_in/sign_in.h"

namespace jangada::server::console {
namespace {

constexpr char kDecodePath[] = "/api/decode";

bool IsApi(const HttpRequest& request) { return request.path.starts_with("/api/"); }

HttpAnswer WrongMethod(const std::string& allowed) {
  HttpAnswer answer = PlainAnswer(405, "This path takes only " + allowed + ".\n");
  answer.headers.push_back("Allow: " + allowed);
  return answer;
}

/// Where this process reaches its own gRPC listener. A listener at "::" takes IPv4 too.
std::string OwnGrpcAddress(Endpoint listen) {
  if (listen.host == "0.0.0.0" || listen.host == "::") listen.host = "127.0.0.1";
  return listen.ToString();
}

class Console final : public HttpHandler {
 public:
  /// `rule`: what Access is made of. `provider`: where people sign in, if anywhere.
  Console(auto rule, const Config& config, const GrpcTls* tls,
          std::optional<ProviderOptions> provider = {})
      : access_(std::move(rule)),
        grpc_address_(OwnGrpcAddress(config.grpc.listen)),
        tls_(tls),
        provider_(std::move(provider)) {}

  ~Console() override {
    if (sign_in_) sign_in_->Stop();
  }

  /// A token, and the cookies of whatever else the browser visits at this host.
  size_t extra_header_bytes() const override {
    return provider_ ? oauth::kMaxTokenBytes + (8 << 10) : 0;
  }

  std::optional<HttpAnswer> Refusal(const HttpRequest& request) override {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    if (auto answer = access_.Refusal(request, now / std::chrono::microseconds(1))) {
      if (answer->status == 200 && request.path == "/sign-out") EndSessionBehindPassword(request);
      return answer;
    }
    if (provider_ && request.path == SignIn::kEndSessionPath) {
      if (request.method == "POST") return std::nullopt;
      return WrongMethod("POST");
    }
    if (!IsApi(request)) {
      if (request.method == "GET" || request.method == "HEAD") return std::nullopt;
      return WrongMethod("GET, HEAD");
    }
    if (request.method != "POST") return WrongMethod("POST");
    // A second guard against other sites: a browser sends this type for them only after a CORS
    // preflight, which is never granted.
    const std::string_view type = request.header("content-type");
    if (type.substr(0, type.find(';')) == "application/json") return std::nullopt;
    return PlainAnswer(415, "Send the request with Content-Type: application/json.\n");
  }

  void Handle(HttpRequest request, Callback<HttpAnswer> done) override {
    const bool logs_in = access_.uses_cluster_users();
    const bool decodes = request.path == kDecodePath;
    const bool is_rpc = IsApi(request) && !decodes;
    if (decodes && !decode_api_) decode_api_ = std::make_unique<DecodeApi>();
    if (!is_rpc && !logs_in) return Serve(std::move(request), std::move(done));
    if (!api_) api_.emplace(grpc_address_, tls_, logs_in);
    if (provider_ && !sign_in_) sign_in_ = std::make_unique<SignIn>(*provider_, *api_);
    if (is_rpc) return CallApi(std::move(request), std::move(done));
    if (provider_ && !decodes && request.path != kPasswordPath) {
      // The sign-in page needs some files, and none of them is secret.
      if (!SignIn::Serves(request.path)) return done(ServeFile(request.path));
      if (!IsIndex(request.path) || !NamesItself(request)) {
        return sign_in_->Handle(std::move(request), std::move(done));
      }
    }
    // A browser asks for the password again if the page itself is refused.
    HttpRequest who_am_i = WhoAmIFor(request);
    CallApi(std::move(who_am_i), [this, request = std::move(request),
                                  done = std::move(done)](HttpAnswer login) mutable {
      login.status == 200 ? Serve(std::move(request), std::move(done)) : done(std::move(login));
    });
  }

 private:
  /// A password or a token counts before a session.
  static bool NamesItself(const HttpRequest& request) {
    return !BearerOf(request).empty() || !CredentialsOf(request).password.empty();
  }

  /// A browser may have both, and must not find itself signed in once the password is gone.
  void EndSessionBehindPassword(HttpRequest request) {
    if (!sign_in_ || request.method != "POST") return;
    request.path = SignIn::kEndSessionPath;
    sign_in_->Handle(std::move(request), [](const HttpAnswer&) {});
  }

  void CallApi(HttpRequest request, Callback<HttpAnswer> done) {
    if (provider_ && !NamesItself(request)) {
      return sign_in_->CallApi(std::move(request), std::move(done));
    }
    std::string token(provider_ ? BearerOf(request) : "");
    if (token.empty()) return api_->Call(std::move(request), std::move(done));
    api_->CallWithToken(std::move(request), std::move(token), std::move(done));
  }

  /// Serves a viewer who is let in, with anything but an RPC. Any thread.
  void Serve(HttpRequest request, Callback<HttpAnswer> done) {
    if (provider_ && request.path == kPasswordPath) return done(RedirectTo("./"));
    if (request.path != kDecodePath) return done(ServeFile(request.path));
    decode_api_->Call(std::move(request), std::move(done));
  }

  Access access_;
  const std::string grpc_address_;
  const GrpcTls* const tls_;
  const std::optional<ProviderOptions> provider_;
  // Each is made by its first call: an unused console costs no thread.
  std::unique_ptr<DecodeApi> decode_api_;  // outlives `api_`, whose logins end in it
  std::unique_ptr<SignIn> sign_in_;        // likewise
  std::optional<JsonApi> api_;
};

}  // namespace

Result<std::unique_ptr<HttpHandler>> MakeConsole(const Config& config, const GrpcTls* tls) {
  if (!config.console.enabled) return std::unique_ptr<HttpHandler>();
  if (!config.oidc.console_client_id.empty()) {
    TRY_ASSIGN(ProviderOptions provider, ReadProviderOptions(config.oidc));
    return std::unique_ptr<HttpHandler>(std::make_unique<Console>(
        Access::ClusterUsers{.with_provider = true}, config, tls, std::move(provider)));
  }
  if (config.security.authentication && !config.allow_anonymous) {
    return std::unique_ptr<HttpHandler>(
        std::make_unique<Console>(Access::ClusterUsers(), config, tls));
  }
  TRY_ASSIGN(std::string password, ReadConsolePassword(config.console));
  return std::unique_ptr<HttpHandler>(std::make_unique<Console>(std::move(password), config, tls));
}

}  // namespace jangada::server::console
