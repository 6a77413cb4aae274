// FileScrub: what one step of a scrub of a node's files has found; and how a mended file is
// reported. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/log.h"
#include "base/troubles.h"

namespace jangada::storage {

struct FileScrub {
  uint64_t next = 0;  // where the scrub goes on; 0: every file is checked
  int64_t bytes = 0;
  size_t mended = 0;   // files that were damaged and are sound again
  size_t damaged = 0;  // files that the next start needs, and that could not be mended

  /// What another part of the same step has found.
  void Add(const FileScrub& other) {
    mended += other.mended;
    damaged += other.damaged;
  }
};

inline constexpr troubles::Trouble kFileMended = {
    .kind = "file_mended",
    .severity = troubles::Severity::kNotice,
    .what = "repaired a damaged file",
    .impact = "its disk has changed stored data, and nothing is lost",
    .next = "check the disk (dmesg, SMART), and replace it if that happens again"};

inline void ReportMendedFile(const std::string& path) {
  log::Warn("a damaged file was repaired file={}", path);
  troubles::Note(kFileMended);
}

}  // namespace jangada::storage
