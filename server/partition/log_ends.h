// Where a partition's log begins and ends, and where a reader stands in it: plain values. Comparing
// the two shows that a partition is idle, which means that a fetch would find nothing there.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace jangada::server {

struct LogEnds {
  int64_t log_start_offset = 0;
  int64_t last_stable_offset = 0;
  int64_t high_watermark = 0;
};

struct ReadPosition {
  GroupId group;
  int64_t offset = 0;
  int32_t leader_epoch = -1;  // that the reader knows; -1: none
  // See FetchRequest.
  bool read_committed = false;
  bool follower_may_serve = false;
};

}  // namespace jangada::server
