// RecordOutput: stdout of a consumer that must know which of its records are done. In a file or on
// a terminal, a record is done once it is written. A pipe or a socket takes thousands of records
// before its reader has handled one, so there a record is done only when the reader has come back
// for more. Positions count the bytes that were written. One thread.
#pragma once

#include <csignal>
#include <cstdint>
#include <string_view>

#include "base/result.h"
#include "client/cli/output/output.h"

namespace jangada::client {

class RecordOutput {
 public:
  explicit RecordOutput(const Output& output);
  /// SIGPIPE is held back until here, so that the command can settle its records and leave first.
  ~RecordOutput();
  RecordOutput(const RecordOutput&) = delete;
  RecordOutput& operator=(const RecordOutput&) = delete;

  /// Nothing tells when the reader has finished its last record, so that counts as done if the
  /// reader is still there shortly before this time is over.
  void set_lock_ms(int64_t lock_ms) { lock_ms_ = lock_ms; }

  /// How many bytes may be written so that the reader needs about a second for what waits for it;
  /// at least 1 if nothing waits. What is in a pipe cannot be handed to another consumer.
  int64_t Room();
  /// Blocks while the pipe is full. kIoError, also if a signal ends that wait.
  Status Write(std::string_view records);
  /// Looks how far the reader has come, and whether it is still there.
  void Refresh();
  /// kIoError: Refresh has found the reader gone, and some records are not done. The process then
  /// ends by SIGPIPE, also if another signal comes in between.
  Status CheckReader();
  /// Gives the reader time: microseconds at first, and up to 50 ms if it has been busy for long.
  void Pause() const;

  /// No record follows, so all that the reader has taken is done.
  void EndInput() { done_ = taken_; }
  /// The same after a signal or an error, but only if the reader takes the rest without a pause
  /// of seconds, and is still there.
  void EndInputEarly();
  /// Gives the reader some seconds before a rebalance. Its last record stays undone, since it may
  /// still be working on it.
  void AwaitAllTaken();

  bool has_reader() const { return kind_ != Kind::kFile; }
  int64_t written() const { return written_; }
  /// The reader has taken at least so much.
  int64_t taken() const { return taken_; }
  /// A record is done if it ends at or before this position.
  int64_t done() const { return done_; }
  bool is_all_taken() const { return taken_ == written_; }
  bool is_all_done() const { return done_ == written_; }

 private:
  enum class Kind : uint8_t { kFile, kPipe, kSocket };

  static Kind KindOfStdout();
  void MeasureTaken();

  const Output& output_;
  const Kind kind_ = KindOfStdout();
  sigset_t earlier_mask_{};
  int64_t lock_ms_ = 30'000;  // the default of a queue; groups, which have no locks, use it too
  // done_ <= taken_ <= written_, and none of them falls.
  int64_t written_ = 0;
  int64_t taken_ = 0;
  int64_t done_ = 0;
  int64_t taken_at_us_ = NowUs();  // or when the reader was given something after it had all
  // The reader's pace, in bytes.
  int64_t period_began_us_ = NowUs();
  int64_t taken_before_period_ = 0;
  int64_t taken_in_last_period_ = 0;
  bool is_reader_gone_ = false;
  bool has_check_failed_ = false;
  bool has_write_failed_ = false;
};

}  // namespace jangada::client
