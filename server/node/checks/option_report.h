// What a node tells status of its options: the addresses that it gives to clients, and the options
// that must agree among the nodes. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/config/config.h"
#include "server/grpc/grpc_server.h"
#include "server/reports/self_report.h"

namespace jangada::server {

std::vector<SelfReport::Listener> ListenersOf(const Config& config);

/// By name. A list or a long value is a checksum that begins with '#': who may see the status need
/// not know the super users.
std::map<std::string, std::string> SharedOptionsOf(const Config& config);

/// Every option, for DescribeConfig.
std::vector<NodeOption> NodeOptionsOf(const Config& config);

}  // namespace jangada::server
