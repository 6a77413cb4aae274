// The health check of a container that has no shell and no curl: a second process of the server's
// program asks the node's HTTP port. Blocks for some seconds at most.
#pragma once

#include <string>

#include "server/config/config.h"
#include "server/net/listener_probe.h"

namespace jangada::server {

/// Gets `path` from the node that runs with `config` on this machine.
FetchedPage FetchOwnPage(const Config& config, const std::string& path);

}  // namespace jangada::server
