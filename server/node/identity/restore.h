// The explicit step of a restore, `jangada-server --restore NAME`. A restored folder looks like one
// that restarts, so the operator marks it.
//
// The mark is a new cluster id, computed from the old one and the name: nodes that are given the
// same name agree on it without meeting, and the original cluster and its copy refuse each other.
// All else follows from that id when the nodes run (record::RestoreCluster). The step replaces one
// file, atomically, so it can be killed and repeated. One thread, while the node is stopped.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "storage/data_folder.h"

namespace jangada::server {

/// `meta` with the mark. Another name replaces a mark that the cluster has not recorded yet.
/// kInvalidArgument for the name; kFailedPrecondition if the folder belongs to no cluster, or to
/// one that has already run under this name. Pure.
Result<storage::DataFolderMeta> MarkedAsRestored(storage::DataFolderMeta meta,
                                                 std::string_view name);

/// Marks the folder of `node`, and answers the id of the restored cluster.
Result<Uuid> MarkFolderAsRestored(const std::string& data_dir, NodeId node, std::string_view name);

}  // namespace jangada::server
