// ListenerChecks: tries the addresses that the nodes give to clients, for an answer of GetStatus.
// It works only when asked, on a few threads of its own, and remembers each outcome for some
// seconds, so that many readers of the status cost no more than one. Any thread.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/thread_executor.h"
#include "server/diagnosis/diagnose.h"
#include "server/grpc/call/timer.h"
#include "server/net/listener_probe.h"

namespace jangada::server {
class GrpcTls;
}

namespace jangada::server::grpc_api {

class ListenerChecks {
 public:
  /// Both may be null, and outlive this.
  ListenerChecks(const TlsContext* own, const GrpcTls* between_nodes)
      : own_(own), between_nodes_(between_nodes) {}
  ~ListenerChecks();

  /// Adds the faults that it finds in time to the probes of `evidence`, which stays until `done`.
  void Run(diagnosis::Evidence& evidence, Callback<> done);

 private:
  struct Outcome {
    std::string fault;
    TimePoint valid_until;
    std::vector<Callback<std::string>> waiting;  // not empty: it is being tried
  };

  void Try(const ProbeTarget& target, Callback<std::string> done);
  void OnTried(const ProbeTarget& target, const std::string& fault);

  const TlsContext* const own_;
  const GrpcTls* const between_nodes_;

  std::mutex mutex_;
  std::map<ProbeTarget, Outcome> outcomes_;
  std::array<std::unique_ptr<ThreadExecutor>, 4> threads_;  // each is made when it is first needed
  size_t turn_ = 0;
};

}  // namespace jangada::server::grpc_api
