// Whether a data folder still has the log that its node has written. Blocks on the disk.
#pragma once

#include "base/result.h"
#include "storage/data_folder.h"

namespace jangada::server {

/// kFailedPrecondition, with what is missing and the way back: the node has been in a cluster, and
/// its log or the log's mark of synced writes is not there.
Status CheckLogPresence(const storage::DataFolder& folder);

}  // namespace jangada::server
