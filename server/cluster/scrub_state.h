// ScrubState: how far a node has come in checking what it stores. Plain values.
#pragma once

#include <cstdint>

namespace jangada::server {

struct ScrubState {
  // Of the pass that runs, or else of the last one of this process.
  bool running = false;
  int64_t checked_bytes = 0;
  int64_t total_bytes = 0;  // when the pass began
  uint64_t damaged_entries = 0;
  uint64_t unchecked_groups = 0;  // the disk did not answer for them, or for a file
  uint64_t mended_files = 0;
  uint64_t damaged_files = 0;  // the next start needs them, and they could not be mended

  /// When the last pass ended that checked everything, since 1970; 0: none has.
  int64_t completed_at_ms = 0;
};

}  // namespace jangada::server
