// HttpLoop: one thread that runs many HTTP transfers through libcurl's multi interface, with tasks
// and timers between them. Connections are reused. It follows no redirect and repeats nothing.
// Tasks, timers and the ends of transfers all run on that thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/callback.h"
#include "storage/objects/s3_options.h"

namespace jangada::storage {

struct HttpRequest {
  std::string method;  // GET, PUT, POST or DELETE
  std::string url;
  std::map<std::string, std::string> headers = {};
  std::vector<Bytes> body = {};  // of a PUT or POST
  size_t max_reply_bytes = 1 << 20;
  bool avoids_proxy = false;
};

struct HttpReply {
  enum class Failure : uint8_t {
    kNone,         // the server has answered, with any status
    kUnreachable,  // no such name, or nothing listens
    kUntrusted,    // the server's certificate, or the file of authorities, is not good
    kTooLarge,
    kBroken,  // the transfer stalled or was cut off
  };
  Failure failure = Failure::kNone;
  std::string cause;  // of the failure; printable
  int status = 0;
  std::map<std::string, std::string> headers;  // only those that S3 needs; names in lower case
  std::optional<int64_t> date_s;               // the Date header, since 1970
  std::string body;

  /// Empty: there is none.
  std::string Header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? std::string() : found->second;
  }
};

class HttpLoop {
 public:
  /// Takes the authorities, the proxy and the time-outs from `options`.
  explicit HttpLoop(const S3Options& options);
  ~HttpLoop();  // stops

  /// Ends the thread; what still waits is destroyed unrun. Idempotent.
  /// REQUIRES: not called on the loop's thread.
  void Stop();

  /// Any thread. Transfers advance between a task and the tasks that it posts.
  void Post(Callback<> task);

  // The rest belongs to the loop's thread.

  void After(int64_t delay_ms, Callback<> task);
  /// `done` never runs inside the call.
  void Send(HttpRequest request, Callback<HttpReply> done);

  /// Monotonic.
  static int64_t NowMs();
  /// Since 1970.
  static int64_t WallNowS();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::storage
