// Options from the environment, as containers get them: JANGADA_SET_NODE_ID=2 is --set node.id=2,
// and JANGADA_SET_NODE_RACK_FILE=/run/zone takes the value from a file. The prefix keeps them apart
// from the command line's variables, such as JANGADA_TLS_DIR, and from those that Kubernetes makes
// for a Service called jangada. Any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "server/config/config.h"

namespace jangada::server {

/// The variable of an option: "node.id" has JANGADA_SET_NODE_ID.
std::string VariableOf(const std::string& key);

/// LoadConfig with `environment` ("NAME=value" each), which wins over the file and yields to
/// `settings`. A variable with the prefix that names no option is a problem.
LoadedConfig LoadConfigWithEnvironment(const std::optional<std::string>& path,
                                       const std::vector<std::string>& environment,
                                       const std::vector<std::string>& settings);

}  // namespace jangada::server
