// CopyTable: the partitions that this process copies, and the one place where its threads meet. The
// thread of the topics says who leads them. A lane takes those of its broker, works on them without
// a lock, and gives them back. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "client/mirror/partition_copy.h"

namespace jangada::client::mirror {

struct TakenPartition {
  std::shared_ptr<PartitionCopy> copy;
  SourceLeader leader;
  std::string node;  // the address of its leader here; empty: not known

  SourcePlace Place() const {
    return {copy->where(), copy->topic().source_id, leader, copy->position()};
  }
};

struct PartitionNews {
  TopicPartition where;
  std::string mirror_id;
  CopyProgress progress;
  int64_t idle_us = 0;  // since its last import, or since it was added
};

class CopyTable {
 public:
  /// Two lanes read from each broker, so that one fetches while the other imports.
  static constexpr int kLanesPerBroker = 2;

  /// `from`: see PartitionCopy.
  explicit CopyTable(std::map<TopicPartition, int64_t> from) : from_(std::move(from)) {}

  /// From now on exactly `topics` are copied. `left_out`: nobody is to wait for these.
  void Update(const SourceCluster& cluster, const std::map<std::string, FollowedTopic>& topics,
              const std::map<std::string, std::vector<std::string>>& nodes,
              std::set<std::string> left_out);
  std::map<int32_t, HostPort> brokers() const;

  std::vector<TakenPartition> Take(int32_t broker, int lane);
  void GiveBack(const std::vector<TakenPartition>& taken);

  /// A lane was refused, so leaders may have changed.
  void WantLeaders() { wants_leaders_ = true; }
  bool TakeWishForLeaders() { return wants_leaders_.exchange(false); }

  std::vector<PartitionNews> News() const;
  /// Whether the copy has reached that offset of that source topic, or its topic is left out.
  bool HasReached(const SourcePlace& end) const;
  bool IsCopied(const std::string& topic) const;

 private:
  struct Slot {
    TakenPartition partition;  // its `copy` belongs to a lane while `is_taken`
    Uuid source_id;
    std::string mirror_id;
    bool is_compacted = false;
    int lane = 0;
    bool is_taken = false;
    SourceLeader compared_at = {};
    CopyProgress progress = {};
    int64_t worked_us = 0;
  };

  const std::map<TopicPartition, int64_t> from_;
  std::atomic<bool> wants_leaders_ = false;

  mutable std::mutex mutex_;
  std::map<TopicPartition, Slot> slots_;
  std::map<int32_t, HostPort> brokers_;
  std::set<std::string> left_out_;
};

}  // namespace jangada::client::mirror
