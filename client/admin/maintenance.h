// The calls of the service Maintenance, each to one node and no other. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

class Channels;

/// proto/jangada/v1/maintenance.proto says what each means.
class MaintenanceCalls {
 public:
  struct StopVerdict {
    std::vector<std::string> obstacles;
    bool permanent = false;
  };
  struct Replicas {
    std::map<TopicPartition, int64_t> bytes;
    bool removing = false;
  };
  struct Erased {
    bool running = false;
    int64_t erased_before_ms = 0;
    std::string error = {};
    std::vector<std::string> damaged_stores = {};
  };
  struct Scrubbed {
    bool running = false;
    int64_t checked_bytes = 0;
    int64_t total_bytes = 0;
    uint64_t damaged_entries = 0;
    uint64_t unchecked_replicas = 0;
    int64_t completed_at_ms = 0;
    uint64_t waiting_entries = 0;
    uint64_t lost_entries = 0;
    uint64_t repaired_entries = 0;
    uint64_t mended_files = 0;
    uint64_t damaged_files = 0;
    bool has_lost_store = false;
  };
  struct Unused {
    uint64_t groups = 0;
    uint64_t transactional_ids = 0;
    uint64_t groups_in_use = 0;
    uint64_t transactional_ids_in_use = 0;
    bool has_more = false;
    int32_t coordinators = 0;
    int32_t all_coordinators = 0;
  };

  /// `timeout_ms`: of each call.
  MaintenanceCalls(Client& client, int64_t timeout_ms);

  Status SetDrained(const NodeView& node, bool drained);
  Result<StopVerdict> CheckStop(const NodeView& node);
  Result<Replicas> DescribeReplicas(const NodeView& node);
  Status LimitCopyRate(const NodeView& node, const TopicPartition& where, int64_t bytes_per_second);
  Result<Scrubbed> Scrub(const NodeView& node, bool start);
  Result<Erased> Erase(const NodeView& node, bool start);
  Result<Unused> RemoveUnused(const NodeView& node, const std::string& principal,
                              bool validate_only);

 private:
  const int64_t timeout_ms_;
  Channels& channels_;
};

}  // namespace jangada::client
