// DecodeApi: POST /api/decode, with which the page turns Avro and Protobuf into JSON. The page
// sends schemas and values that it has fetched with its viewer's rights, so this reads nothing of
// the cluster. The body is a request of decoder/decoder_main.h, which the node passes on unparsed.
// The answer is an array of the decoder's lines; if the decoder died over a value, the last element
// is
// {"error": WHY, "died": true}.
//
// Call is for any thread. Requests wait for the decoder on a thread of the API's own.
#pragma once

#include <atomic>
#include <mutex>
#include <set>
#include <string>

#include "base/callback.h"
#include "base/thread_executor.h"
#include "server/console/decoder_process.h"
#include "server/monitoring/http_server.h"

namespace jangada::server::console {

class DecodeApi {
 public:
  /// Ends the decoder, and drops the requests that wait.
  ~DecodeApi();

  /// Calls `done` at most once, from any thread.
  void Call(HttpRequest request, Callback<HttpAnswer> done);

 private:
  // On `thread_`.
  HttpAnswer Decode(const HttpRequest& request, DecoderProcess::Deadline deadline);

  std::mutex mutex_;
  std::multiset<std::string> clients_;  // of the requests under way; under `mutex_`
  std::atomic<bool> closing_ = false;

  // These belong to `thread_`.
  DecoderProcess decoder_{closing_};
  Executor::TimerId idle_timer_ = 0;

  ThreadExecutor thread_{"console-decode"};
};

}  // namespace jangada::server::console
