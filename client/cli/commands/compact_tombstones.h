// Asks for compaction until the passes cover every tombstone that the topic has now. Only then do
// they erase the values of those keys. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {

/// Returns the clean points, by partition. Fails if a tombstone is still spared at the time-out.
Result<std::map<int32_t, int64_t>> CompactPastTombstones(const Context& context,
                                                         const std::string& topic,
                                                         const std::vector<int32_t>& partitions,
                                                         const StopSignal& stop);

}  // namespace jangada::client
