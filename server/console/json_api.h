// JsonApi: POST /api/v1/SERVICE/METHOD is a unary call of the node's own gRPC API, with request and
// response in protobuf's JSON mapping. So validation, forwarding and errors exist once, in
// server/grpc, whose rpc_rules.cc also says which methods are offered. A call has the rights of the
// request's user, or else of an anonymous client, and never those of the node. With the header
// Jangada-Node, a method that concerns only the node that is asked goes to the node of that id.
//
// The calls are for any thread. JSON is parsed and printed on a thread of the API's own, so a
// large answer delays neither health probes nor gRPC clients.
#pragma once

#include <memory>
#include <string>

#include "base/callback.h"
#include "server/monitoring/http_server.h"

namespace jangada::server {
class GrpcTls;
}

namespace jangada::server::console {

class JsonApi {
 public:
  /// `tls` outlives this; null: plaintext. `logs_in`: with the credentials of each request.
  JsonApi(const std::string& grpc_address, const GrpcTls* tls, bool logs_in);
  /// Cancels the calls under way and waits for their ends.
  ~JsonApi();

  /// Calls `done` once, from any thread.
  void Call(HttpRequest request, Callback<HttpAnswer> done);
  /// As Call, with `token` in place of the request's password. The node judges it: 401 if it is
  /// refused. REQUIRES: `logs_in`.
  void CallWithToken(HttpRequest request, std::string token, Callback<HttpAnswer> done);

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// A call of Auth/WhoAmI with the address and the password of `request`.
HttpRequest WhoAmIFor(const HttpRequest& request);

}  // namespace jangada::server::console
