// AsyncLogger: writes the log on a thread of its own, for the disk that holds it may hang, and with
// it whoever writes a line: a shard that would still vote, or the thread that is about to say that
// the disk hangs. As long as the disk works, a line is written when the call that logs it returns.
// Of a disk that does not, callers wait once, for a moment; their lines come later. So, by some
// milliseconds, do lines below a warning in a flood, as when thousands of groups elect: a wait for
// each would cost more than the election. A crash may lose those. Any thread.
#pragma once

#include <spdlog/sinks/sink.h>

#include <chrono>
#include <memory>
#include <string>

namespace jangada::server {

class AsyncLogger final : public spdlog::sinks::sink {
 public:
  /// Longer than a line takes on a busy disk, and less than a heartbeat interval.
  static constexpr std::chrono::milliseconds kDefaultPatience{100};

  /// `to` is called by that thread alone; its formatter says how lines look. It is flushed
  /// after whatever is written, so the logger needs no flush level. A disk that takes longer
  /// than `patience` counts as hung.
  explicit AsyncLogger(spdlog::sink_ptr to, std::chrono::milliseconds patience = kDefaultPatience);
  /// Waits for what is still to be written, but not for long.
  ~AsyncLogger() override;

  void log(const spdlog::details::log_msg& line) override;
  /// What was logged before is written, unless that takes long.
  void flush() override;
  /// The process ends: waits for what was logged, also of a disk that hung a moment ago, a second
  /// at most.
  void Finish();
  void set_pattern(const std::string& pattern) override;
  void set_formatter(std::unique_ptr<spdlog::formatter> formatter) override;

 private:
  struct State;
  const std::shared_ptr<State> state_;  // the thread's too, which a disk may hold for ever
};

}  // namespace jangada::server
