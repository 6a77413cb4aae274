// Turns a configuration's YAML into (key, text) pairs, as `--set` gives them. Private to this
// folder. Pure.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <utility>
#include <vector>

namespace jangada::server {

/// `key` is that of `node`; empty at the root. May throw YAML::Exception.
void FlattenYaml(const YAML::Node& node, const std::string& key,
                 std::vector<std::pair<std::string, std::string>>& pairs,
                 std::vector<std::string>& problems);

}  // namespace jangada::server
