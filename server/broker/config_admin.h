// ConfigAdmin: what an API asks about the options that change while nodes run
// (server/config/dynamic_config.h). Any thread; `done` runs on an unspecified one. Errors: those of
// Broker's cluster calls, and of cluster_config.proto.
#pragma once

#include <cstdint>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/config/dynamic_config.h"

namespace jangada::server {

/// What a change of options would erase.
struct OptionLosses {
  int64_t trashed_topics = 0;
  bool is_certain = false;        // that those topics go, since they are too old
  bool shortens_offsets = false;  // their retention, in groups without members
};

class ConfigAdmin {
 public:
  virtual ~ConfigAdmin() = default;
  /// As they are in force on this node.
  virtual std::vector<DynamicOption> DynamicOptions() const = 0;
  /// kUnavailable while this node may not know what the cluster has set.
  virtual Status CheckCurrent() const = 0;
  /// Of the topics that expire, it counts those of the next `within_ms`.
  virtual Result<OptionLosses> LossesOf(const OptionChanges& changes, int64_t within_ms) const = 0;
  virtual void AlterClusterConfig(const OptionChanges& changes, Callback<Status> done) = 0;
};

}  // namespace jangada::server
