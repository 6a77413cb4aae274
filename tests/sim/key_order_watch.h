// KeyOrderWatch: the promises of a queue that keeps each key's order, held against what its leaders
// answer and what its replicas have committed. Jobs without a key and those with a due date stand
// outside the order. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/partition/queues/queue_states.h"
#include "tests/sim/clients.h"
#include "tests/sim/cluster.h"

namespace jangada::sim {

class KeyOrderWatch {
 public:
  KeyOrderWatch(ClientContext& context, Cluster& cluster) : context_(context), cluster_(cluster) {}

  /// The partition's log has this job.
  void Learn(int32_t partition, const storage::Record& job);
  /// The jobs of one answer, to a call that came at `arrival_us`. REQUIRES: they were learned.
  void OnDelivered(int32_t partition, const std::vector<int64_t>& offsets, int64_t arrival_us);
  /// The leader has confirmed an acceptance that came at `arrival_us`.
  void OnAccepted(int32_t partition, int64_t offset, int64_t arrival_us);
  /// From then on a job that was delivered may have died, and may come late.
  void OnRedriving() { has_redriven_ = true; }
  /// The jobs that may wait for their keys, by what the partition's leader has applied.
  std::set<int64_t> BehindKeys(int32_t partition) const;

 private:
  struct Partition {
    std::map<int64_t, std::optional<std::string>> keys;  // nullopt: outside the order
    /// The known jobs of each key, and when each was first delivered.
    std::map<std::string, std::map<int64_t, std::optional<int64_t>>> lines;
  };

  GroupId GroupOf(int32_t partition) const;
  const server::Partition* Replica(NodeId node, GroupId group) const;
  bool IsFinishedAnywhere(int32_t partition, int64_t offset) const;
  void JudgeOvertaking(int32_t partition, int64_t offset, int64_t arrival_us, const char* deed);
  void Fail(const char* rule, int32_t partition, int64_t offset, const std::string& what);

  ClientContext& context_;
  Cluster& cluster_;
  std::map<int32_t, Partition> partitions_;
  bool has_redriven_ = false;
};

}  // namespace jangada::sim
