// Maintenance: what the gRPC API asks of this node alone before it is stopped, and while replicas
// are moved. proto/jangada/v1/maintenance.proto describes each call. Callable from any thread;
// `done` runs on a shard's.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/erase_state.h"
#include "server/cluster/scrub_state.h"
#include "server/quotas/user_shares.h"

namespace jangada::server {

struct StopVerdict {
  std::vector<std::string> obstacles;  // a sentence for each cause; none: the node may stop
  bool permanent = false;              // waiting does not help
};

struct ScrubView {
  ScrubState pass;
  uint64_t waiting_entries = 0;  // damaged, and neither repaired nor lost yet
  uint64_t lost_entries = 0;
  uint64_t repaired_entries = 0;  // since the process began
  bool has_lost_store = false;    // see LogStore::may_have_lost_groups
};

struct UnusedRemoved {
  quotas::Removal groups;
  quotas::Removal transactional_ids;
  int32_t coordinators = 0;  // that this node leads
};

class Maintenance {
 public:
  virtual ~Maintenance() = default;
  virtual void SetDrained(bool drained, Callback<> done) = 0;
  virtual void CheckStop(Callback<Result<StopVerdict>> done) = 0;
  virtual void LimitCopyRate(GroupId group, int64_t bytes_per_second, Callback<> done) = 0;
  virtual void Scrub(bool start, Callback<ScrubView> done) = 0;
  virtual void Erase(bool start, Callback<EraseState> done) = 0;
  virtual void RemoveUnused(const std::string& principal, bool validate_only,
                            Callback<Result<UnusedRemoved>> done) = 0;
};

}  // namespace jangada::server
