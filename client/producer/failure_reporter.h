// FailureReporter: keeps a producer's first failure for the program, and warns of the failed
// records that have no callback: of the first at once, and of further ones in one sentence every
// ten seconds. Lives on the client's loop, but for the calls that say otherwise.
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

  /// Without a callback the failure is unreported, until TakeFirst is called.
  void Note(const Error& error, bool has_callback);

  // ---- any thread ----
  Status TakeFirst();
  bool HasUnreported();
  /// Whether one of the unreported failures is newer than the last call.
  bool TakeUnreportedSinceFlush();

  // ---- the loop ----
  /// For a record without a callback.
  void Warn(const std::string& topic, const Error& error);
  /// Gives the warning that waits for its turn, if there is one.
  void Flush();
  /// Runs `fail_all`, and gives one warning for the records that it fails.
  void WarnOfClose(Callback<> fail_all);

 private:
  void FlushAndPause();

  Core& core_;

  std::mutex mutex_;  // guards the next three
  Status first_;
  bool has_unreported_ = false;
  bool has_unreported_since_flush_ = false;

  bool is_paused_ = false;
  int64_t unwarned_ = 0;
  std::string example_;  // the topic and the error of the first of them
};

}  // namespace jangada::client
