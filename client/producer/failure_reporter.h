// FailureReporter: keeps a producer's first failure for the program, and warns of the failed
// records that have no callback: of the first at once, and of further ones in one sentence every
// ten seconds. Lives on the client's loop, but for TakeFirst.
#pragma once

#include <cstdint>
#include <memory>
#include <mutex>
#include <string>

#include "client/core.h"
#include "jangada/result.h"

namespace jangada::client {

class FailureReporter : public std::enable_shared_from_this<FailureReporter> {
 public:
  explicit FailureReporter(Core& core) : core_(core) {}

  void KeepIfFirst(const Error& error);
  /// Any thread.
  Status TakeFirst();

  /// For a record without a callback.
  void Warn(const std::string& topic, const Error& error);
  /// Gives the warning that waits for its turn, if there is one.
  void Flush();
  /// Runs `fail_all`, and gives one warning for the records that it fails.
  void WarnOfClose(Callback<> fail_all);

 private:
  void FlushAndPause();

  Core& core_;

  std::mutex mutex_;
  Status first_;  // under mutex_

  bool is_paused_ = false;
  int64_t unreported_ = 0;
  std::string example_;  // the topic and the error of the first of them
};

}  // namespace jangada::client
