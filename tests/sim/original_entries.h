// OriginalEntries: the record batches of all logs as they were first written. A replica may blank
// the deleted records of one; the checkers then go on with the original.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "base/ids.h"
#include "raft/types.h"

namespace jangada::sim {

class OriginalEntries {
 public:
  /// The original, if `row` is that with records below `log_start_offset` blanked; else `row`.
  std::string_view Of(GroupId group, raft::Index index, std::string_view row,
                      int64_t log_start_offset);

 private:
  std::map<std::tuple<GroupId, raft::Index, raft::Term>, std::string> rows_;  // of several records
};

}  // namespace jangada::sim
