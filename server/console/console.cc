#include "server/console/console.h"

#include <chrono>
#include <string>
#include <string_view>
#include <utility>

#include "server/config/console_password.h"
#include "server/console/access.h"
#include "server/console/decode_api.h"
#include "server/console/json_api.h"
#include "server/console/page_files.h"

namespace jangada::server::console {
namespace {

/// The page loads and calls only this server, cannot be framed, and cannot turn a string into
/// markup or code (Trusted Types), so a record stays text even if the page has a bug.
constexpr char kPolicy[] =
    "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
    "frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

constexpr char kDecodePath[] = "/api/decode";

bool IsApi(const HttpRequest& request) { return request.path.starts_with("/api/"); }

const char* ContentTypeOf(std::string_view name) {
  if (name.ends_with(".html")) return "text/html; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/javascript; charset=utf-8";
}

HttpAnswer ServeFile(const std::string& path) {
  const std::string name = path.size() > 1 ? path.substr(1) : "index.html";
  const std::string_view text = PageFile(name);
  if (text.empty()) {
    return PlainAnswer(404,
                       "There is no " + path +
                           " here; there are /healthz, /metrics, /readyz and the console at /.\n");
  }
  return {.content_type = ContentTypeOf(name),
          .body = std::string(text),
          .headers = {kPolicy, "Cross-Origin-Resource-Policy: same-origin"}};
}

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
  /// `rule`: what Access is made of.
  Console(auto rule, const Config& config, const GrpcTls* tls)
      : access_(std::move(rule)), grpc_address_(OwnGrpcAddress(config.grpc.listen)), tls_(tls) {}

  std::optional<HttpAnswer> Refusal(const HttpRequest& request) override {
    const auto now = std::chrono::steady_clock::now().time_since_epoch();
    if (auto refusal = access_.Refusal(request, now / std::chrono::microseconds(1))) return refusal;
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
    if (is_rpc) return api_->Call(std::move(request), std::move(done));
    // A browser asks for the password again if the page itself is refused.
    std::string body = std::exchange(request.body, {});
    HttpRequest who_am_i = request;
    who_am_i.path = "/api/v1/Auth/WhoAmI";
    request.body = std::move(body);
    api_->Call(std::move(who_am_i), [this, request = std::move(request),
                                     done = std::move(done)](HttpAnswer login) mutable {
      login.status == 200 ? Serve(std::move(request), std::move(done)) : done(std::move(login));
    });
  }

 private:
  /// Serves a viewer who is let in, with anything but an RPC. Any thread.
  void Serve(HttpRequest request, Callback<HttpAnswer> done) {
    if (request.path != kDecodePath) return done(ServeFile(request.path));
    decode_api_->Call(std::move(request), std::move(done));
  }

  Access access_;
  const std::string grpc_address_;
  const GrpcTls* const tls_;
  // Each is made by its first call: an unused console costs no thread.
  std::unique_ptr<DecodeApi> decode_api_;  // outlives `api_`, whose logins end in it
  std::optional<JsonApi> api_;
};

}  // namespace

Result<std::unique_ptr<HttpHandler>> MakeConsole(const Config& config, const GrpcTls* tls) {
  if (!config.console.enabled) return std::unique_ptr<HttpHandler>();
  if (config.security.authentication && !config.allow_anonymous) {
    return std::unique_ptr<HttpHandler>(
        std::make_unique<Console>(Access::ClusterUsers(), config, tls));
  }
  TRY_ASSIGN(std::string password, ReadConsolePassword(config.console));
  return std::unique_ptr<HttpHandler>(std::make_unique<Console>(std::move(password), config, tls));
}

}  // namespace jangada::server::console
