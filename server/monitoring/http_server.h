// HttpServer: the small API for whoever watches a node: fixed pages, read with GET or HEAD over
// HTTP/1.1. It is not for clients of the log, so every bound is tight: connections, header bytes,
// the time a request may take to arrive and an answer to leave. Garbage gets 400, other methods
// 405, other paths 404 unless an HttpHandler takes them; a slow or long idle client is closed.
//
// The methods belong to one thread. Pages are asked for on the server's own thread and may answer
// from any; no shard ever waits for a client of this API.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/net/tls_mode.h"

namespace jangada::server {

class TlsContext;

struct HttpAnswer {
  int status = 200;
  std::string content_type = "text/plain; charset=utf-8";
  std::string body;
  std::vector<std::string> headers;  // further ones: "Allow: POST"
};

/// A few lines for people.
inline HttpAnswer PlainAnswer(int status, std::string body) {
  HttpAnswer answer;
  answer.status = status;
  answer.body = std::move(body);
  return answer;
}

/// Makes a page; calls `done` once, from any thread, also after the server has stopped.
using HttpPage = std::function<void(Callback<HttpAnswer> done)>;
/// By path: "/metrics".
using HttpPages = std::map<std::string, HttpPage>;

struct HttpRequest {
  std::string method;
  std::string path;        // without the query
  std::string query = {};  // what follows the "?", still percent-encoded
  /// By lower-case name. The values of a repeated header are joined by commas.
  std::map<std::string, std::string> headers;
  std::string body;
  std::string client;              // its IP address
  bool loopback_listener = false;  // the server listens at a loopback address
  bool tls = false;                // it came over TLS

  /// Empty if the header is absent.
  std::string_view header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string_view() : found->second;
  }
};

/// Serves every path that is not a page. Called on the server's thread, which it must not block.
class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  /// Sees a request before its body is read, so that a refused client takes no memory.
  virtual std::optional<HttpAnswer> Refusal(const HttpRequest& request) = 0;
  /// Serves a request that was not refused; calls `done` as an HttpPage does.
  virtual void Handle(HttpRequest request, Callback<HttpAnswer> done) = 0;
  /// What its requests may carry beyond HttpLimits::max_header_bytes.
  virtual size_t extra_header_bytes() const { return 0; }
};

struct HttpLimits {
  /// A connection more closes one of the address that holds the most, or of any where that has none
  /// that waits for a request; it is itself closed where all are being answered and its address has
  /// its share.
  size_t max_connections = 64;
  size_t max_header_bytes = 8 << 10;
  int64_t header_timeout_us = 5'000'000;  // from a request's first byte to the end of its header
  int64_t handshake_timeout_us = 10'000'000;  // of the client's own time
  int64_t idle_timeout_us = 75'000'000;       // between two requests; longer than scrapes are apart
  int64_t page_timeout_us = 10'000'000;       // then 503
  int64_t write_timeout_us = 10'000'000;
  // Of requests to the HttpHandler.
  size_t max_body_bytes = 2 << 20;  // holds a record of 1 MiB in base64
  int64_t body_timeout_us = 10'000'000;
  int64_t handler_timeout_us = 35'000'000;  // then 503
};

class HttpServer {
 public:
  struct Stats {
    size_t connections = 0;  // now
    uint64_t requests = 0;   // answered, with whatever status
    uint64_t refused = 0;    // connections closed because of max_connections
  };

  explicit HttpServer(HttpPages pages, const HttpLimits& limits = {});
  ~HttpServer();  // Stop(), if that was not called

  /// `handler` is not called after Stop. REQUIRES: not started.
  void SetHandler(HttpHandler* handler);
  /// `tls` outlives the server, and may be null if `mode` is kOff. The process must ignore SIGPIPE.
  /// REQUIRES: not started.
  void SetTls(const TlsContext* tls, TlsMode mode, ClientCertificates client_certificates);
  /// Listens at `host` and `port`; port 0 takes a free one. kUnavailable: the port is busy, or the
  /// address is not this machine's.
  Status Start(const std::string& host, uint16_t port);
  /// The port listened on. REQUIRES: Start succeeded.
  uint16_t port() const;
  /// Closes everything and ends the thread. Idempotent.
  void Stop();

  /// Any thread.
  Stats stats() const;

 private:
  struct Impl;
  std::shared_ptr<Impl> impl_;  // shared with the `done`s that pages still hold
};

}  // namespace jangada::server
