// Footing: what a running node stands on, and would miss only at its next file, its next thread or
// its next start. Each check returns the faults that it finds now. They block; any thread.
#pragma once

#include <sys/types.h>

#include <string>
#include <utility>
#include <vector>

#include "base/troubles.h"
#include "server/config/config.h"
#include "server/node/process/allowance.h"

namespace jangada::server::footing {

using Faults = std::vector<troubles::Report>;

/// Tells a folder from another one under its name. Zeros: there is none.
using FolderId = std::pair<dev_t, ino_t>;
FolderId IdOf(const std::string& path);

/// `opened`: the folder that the node has opened. `missing`: see RocksLogStore::MissingFiles.
Faults CheckDataFolder(const std::string& path, FolderId opened, std::vector<std::string> missing);
/// The files that the node only writes: its log and its audit log.
Faults CheckLogs(const Config& config);
/// `next`: what a start would load now.
Faults CheckNextStart(const Config& running, const LoadedConfig& next);
Faults CheckResources(const ControlGroup& group);

}  // namespace jangada::server::footing
