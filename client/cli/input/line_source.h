// LineSource: the records of `jangada produce`, a line each. What editors and Windows add to a
// text, a byte-order mark and a carriage return before each newline, is no part of it; all other
// bytes are as they are. Its user's thread.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {

class LineSource {
 public:
  /// kRaw: the mark and the carriage returns belong to the records, too.
  enum class Form { kText, kRaw };

  /// Reads `fd`, which the caller closes, until its end or until `stop` is asked for.
  LineSource(int fd, const StopSignal& stop, Form form = Form::kText)
      : fd_(fd), stop_(stop), form_(form) {}

  /// The next line without its end; nullopt at the end. What follows the last newline is a line if
  /// it is not empty. kIoError if the file can't be read; kInvalidArgument, before the first line,
  /// if its lines could only be cut wrongly.
  Result<std::optional<std::string>> Next();
  /// Grows whenever more input has arrived.
  int64_t reads() const { return reads_; }

 private:
  Result<std::optional<std::string>> NextRaw();
  /// False at the end.
  Result<bool> Fill();

  const int fd_;
  const StopSignal& stop_;
  const Form form_;
  bool is_first_ = true;
  std::string buffer_;
  size_t taken_ = 0;     // of buffer_
  size_t searched_ = 0;  // no newline before this
  bool ended_ = false;
  int64_t reads_ = 0;
};

}  // namespace jangada::client
