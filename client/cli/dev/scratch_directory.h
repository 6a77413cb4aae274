// ScratchDirectory: the temporary directory of one `jangada dev`, which its destructor removes. A
// run that was killed cannot do that, so each run also removes those whose lock is free. One
// thread.
#pragma once

#include <filesystem>
#include <optional>

#include "base/result.h"

namespace jangada::client::dev {

class ScratchDirectory {
 public:
  ScratchDirectory() = default;
  ~ScratchDirectory();
  ScratchDirectory(const ScratchDirectory&) = delete;
  ScratchDirectory& operator=(const ScratchDirectory&) = delete;

  /// Below $TMPDIR or /tmp. Call it once.
  Status Create();
  const std::filesystem::path& path() const { return path_; }

  /// Moves the ends of its *.log files to a new directory beside it, and removes the oldest of
  /// those. nullopt: there is no log, or no directory can be made. REQUIRES: nobody writes them.
  std::optional<std::filesystem::path> KeepLogs();

 private:
  std::filesystem::path path_;
  int lock_ = -1;
};

}  // namespace jangada::client::dev
