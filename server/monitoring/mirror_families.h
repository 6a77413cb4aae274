// The metrics of mirrored topics, for the partitions that this node leads. Pure; any thread.
#pragma once

#include <vector>

#include "server/cluster/mirror_processes.h"
#include "server/cluster/mirror_state.h"
#include "server/monitoring/exposition.h"

namespace jangada::server {

/// Without `names_topics` there is one series for all of them.
void AddMirrorFamilies(const std::vector<MirrorSum>& sums,
                       const std::vector<MirrorProcess>& processes, bool names_topics,
                       std::vector<Family>& out);

}  // namespace jangada::server
