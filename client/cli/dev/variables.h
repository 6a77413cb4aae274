// The environments of the processes that `jangada dev` starts, as lists of NAME=VALUE. The user's
// own may be set up for a real cluster, of which nothing must reach the throwaway one.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace jangada::client::dev {

/// Only what the program needs to load and to log: no JANGADA_SET_*, and no service manager.
std::vector<std::string> NodeEnvironment();

/// Ours, with `added`, and without another cluster's profile and credentials.
std::vector<std::string> CommandEnvironment(const std::map<std::string, std::string>& added);

/// The names of our variables that would set a node's option, and do not reach the nodes.
std::vector<std::string> IgnoredVariables();

}  // namespace jangada::client::dev
