// Cluster ids as the nodes report them. Pure.
#pragma once

#include <string_view>

namespace jangada::client {

/// What a node reports until it has read the cluster's metadata, as for a while after a crash. It
/// is no evidence of a restore or of another cluster.
inline constexpr std::string_view kUnknownClusterId = "00000000-0000-0000-0000-000000000000";

}  // namespace jangada::client
