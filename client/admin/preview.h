// The calls of the service Preview (preview.proto), at any node. Blocks; one thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin/security.h"
#include "jangada/client.h"

namespace jangada::client {

/// Each answers the node's warnings as sentences; empty: it has none. Errors: the service's, and
/// kUnsupportedVersion from an older node.
struct PreviewCalls {
  Result<std::string> AlterTopicConfigs(const std::string& topic,
                                        const ConfigChanges& changes) const;
  Result<std::string> CreatePartitions(const std::string& topic, int32_t total) const;
  Result<std::string> MovePartition(const TopicPartition& where,
                                    const std::vector<int32_t>& replicas) const;
  Result<std::string> DeleteUser(const std::string& name) const;
  Result<std::string> CreateAcls(const std::vector<AclView>& acls) const;
  Result<std::string> DeleteAcls(const std::vector<AclView>& filters) const;
  Result<std::string> AlterClusterConfig(const ConfigChanges& changes) const;

  /// What a reset of retention.ms gives the topic. nullopt: the built-in default, or not known.
  Result<std::optional<int64_t>> DefaultRetentionMs(const std::string& topic) const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client
