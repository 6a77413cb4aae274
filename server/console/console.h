// The web console (docs/operate/console.md): the static files of page/ and the JSON API that they
// call (json_api.h, decode_api.h), all behind the rules of access.h, and the sign-in through an
// identity provider (sign_in/sign_in.h). It runs on the HTTP server's thread.
#pragma once

#include <memory>

#include "base/result.h"
#include "server/config/config.h"
#include "server/monitoring/http_server.h"

namespace jangada::server {
class GrpcTls;
}

namespace jangada::server::console {

/// Null if console.enabled is false. kInvalidArgument: the password file, the client's secret or
/// the console's URL is not usable.
/// `tls`, of the gRPC port, outlives the console; null: plaintext.
Result<std::unique_ptr<HttpHandler>> MakeConsole(const Config& config, const GrpcTls* tls);

}  // namespace jangada::server::console
