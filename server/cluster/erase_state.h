// EraseState: how far a node has removed deleted records from its files. Plain values.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace jangada::server {

struct EraseState {
  bool running = false;  // a pass, or one that was asked for waits
  /// Records that were deleted before this time, since 1970, are in no file; 0: nothing is known.
  int64_t erased_before_ms = 0;
  std::string error;        // why the last pass was incomplete; empty: it was not
  bool is_overdue = false;  // storage.erase_within_hours is not kept
  std::vector<std::string> damaged_stores = {};  // the paths of what is exempt
};

}  // namespace jangada::server
