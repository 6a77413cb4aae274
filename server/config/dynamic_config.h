// Dynamic options: those that change while a node runs. `jangada config set` stores them in the
// cluster's metadata, and there they override the file and the command line of every node. Pure;
// any thread.
//
// To make an option dynamic, list it in dynamic_config.cc and either read it from
// NodeServices::running_config() at each use, or hand it to its user in Node::Impl::Reconfigure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/config/config.h"

namespace jangada::server {

using OptionValues = std::map<std::string, std::string>;                  // by key
using OptionChanges = std::map<std::string, std::optional<std::string>>;  // nullopt: unset

/// A node's own options with the cluster's laid over them.
struct RunningConfig : Config {
  /// Skips what this program cannot change or read: a newer one may have set it.
  RunningConfig(const Config& own, const OptionValues& of_cluster);

  OptionValues overrides;  // what was taken of the cluster's
};

struct DynamicOption {
  ConfigOption option;
  std::string source;  // of its value: "cluster", "node" or "default"
};

/// In the table's order.
std::vector<DynamicOption> DescribeDynamicOptions(const RunningConfig& config);

/// The changes with their values in standard form (1KiB is 1024). kInvalidArgument names the first
/// that is unknown, needs a restart, has a wrong value or contradicts another option.
Result<OptionChanges> CheckOptionChanges(const Config& own, OptionValues of_cluster,
                                         const OptionChanges& changes);

}  // namespace jangada::server
