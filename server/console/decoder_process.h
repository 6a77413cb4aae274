// DecoderProcess: the node's end of the decoder process (decoder/decoder_main.h). It starts the
// process when a request needs it, and again after the process has died. The methods block, and
// belong to one thread.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::console {

class DecoderProcess {
 public:
  using Deadline = std::chrono::steady_clock::time_point;

  struct Answer {
    std::string lines;  // each ends in a line break
    bool died = false;  // over the value that follows them
  };

  /// Waits end soon after another thread sets `cancelled`, which outlives this.
  explicit DecoderProcess(const std::atomic<bool>& cancelled) : cancelled_(cancelled) {}
  DecoderProcess(const DecoderProcess&) = delete;
  DecoderProcess& operator=(const DecoderProcess&) = delete;
  ~DecoderProcess() { Stop(); }

  /// kUnavailable: the process cannot be started. kTimeout: the deadline passed, or it is
  /// cancelled.
  Result<Answer> Ask(std::string_view request, Deadline deadline);
  /// Ends the process, if it runs.
  void Stop();

 private:
  Status Start(Deadline deadline);
  Status Spawn();
  /// Sends `output`, and receives up to an empty line. Stops the process unless that comes.
  Result<Answer> Exchange(std::string_view output, Deadline deadline);

  const std::atomic<bool>& cancelled_;
  pid_t pid_ = 0;  // 0: it does not run
  int socket_ = -1;
};

}  // namespace jangada::server::console
