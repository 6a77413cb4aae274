// JobProcess: the shell command that `jangada queue work` runs for one job. It has a process group
// of its own, so Ctrl-C lets it finish, and Kill ends its children too. One thread.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "base/result.h"
#include "jangada/queue_worker.h"

namespace jangada::client {

class JobProcess {
 public:
  /// Runs `command` with /bin/sh. Its stdin has the record's value, and its environment the rest of
  /// the job. kIoError.
  static Result<JobProcess> Start(const std::string& command, const QueueDelivery& job);

  /// Waits until it has ended, or for so long.
  void AwaitEnd(int64_t timeout_ms) const;
  /// Does not block. nullopt: it still runs. After a signal it is 128 and the signal's number, as
  /// in a shell. REQUIRES: no earlier call has returned a code.
  std::optional<int> PollExitCode() const;
  /// REQUIRES: PollExitCode has returned no code.
  void Kill() const;

 private:
  explicit JobProcess(pid_t pid);

  pid_t pid_;
  std::future<void> ended_;  // its destructor waits for the process
};

}  // namespace jangada::client
