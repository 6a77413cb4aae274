// The backup of the whole cluster, from the reports of its nodes. Any thread.
#pragma once

#include <vector>

#include "jangada/v1/backup.pb.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server::backup {

/// `nodes`: one for each node of the cluster. `is_deposed`: another cluster has taken over.
v1::DescribeBackupResponse DescribeCluster(const ClusterMetadata& metadata,
                                           std::vector<v1::NodeBackup> nodes, bool is_deposed,
                                           int64_t now_ms);

}  // namespace jangada::server::backup
