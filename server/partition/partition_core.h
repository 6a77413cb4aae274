// PartitionCore: what all parts of a Partition share: its options, its topic, the applied state and
// the replica. Only the partition changes the topic, and only applied entries change the state. On
// the partition's shard.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "base/lifetime.h"
#include "base/result.h"
#include "server/partition/partition_options.h"
#include "server/partition/partition_state.h"
#include "server/replication/replica.h"

namespace jangada::server {

/// The answer to a call that still waited when its partition was closed.
inline Error PartitionClosed() {
  return {ErrorCode::kShuttingDown, "the partition was closed on this node; try another one"};
}

class PartitionCore {
 public:
  /// `state` and `replica` belong to the same partition; `replica` may be constructed later.
  PartitionCore(PartitionOptions options, const ReplicaContext& context,
                const PartitionState& state, Replica* replica)
      : options_(std::move(options)), context_(context), state_(state), replica_(replica) {}
  PartitionCore(const PartitionCore&) = delete;
  PartitionCore& operator=(const PartitionCore&) = delete;

  /// As they were at the start. The topic's present name and settings are where() and config().
  const PartitionOptions& options() const { return options_; }
  const ReplicaContext& context() const { return context_; }
  GroupId group() const { return options_.replica.group; }
  Executor& executor() const { return context_.executor; }
  const PartitionState& state() const { return state_; }
  Replica& replica() const { return *replica_; }

  const TopicPartition& where() const { return where_; }
  bool in_trash() const { return in_trash_; }
  const TopicConfig& config() const { return config_; }
  void UpdateTopic(const std::string& name, bool in_trash) {
    where_.topic = name;
    in_trash_ = in_trash;
  }
  void UpdateConfig(const TopicConfig& config) { config_ = config; }

  /// Then it takes no records and serves no reader, whatever its replica's role.
  bool is_restoring() const { return options_.awaits_restore && !state_.chunks().is_restored(); }
  /// By the higher generation of the metadata and the applied log. See MirrorFence for appends.
  bool is_mirror() const {
    return IsMirrorGeneration(std::max(config_.mirror_generation, state_.mirror().last.generation));
  }
  /// Counts the commands of queues that were applied here.
  uint64_t queue_changes() const { return queue_changes_; }
  void CountQueueChange() { ++queue_changes_; }

  /// kOffsetOutOfRange, which names the valid range.
  Error OutOfRange(int64_t offset) const {
    return {ErrorCode::kOffsetOutOfRange,
            "offset " + std::to_string(offset) + " is not in the partition, which holds offsets " +
                std::to_string(state_.log_start_offset()) + " to " +
                std::to_string(state_.high_watermark()) + " (the end)"};
  }

  /// Ends when the partition is destroyed.
  const Lifetime& lifetime() const { return lifetime_; }

 private:
  // Constant after construction.
  const PartitionOptions options_;
  const ReplicaContext context_;
  const PartitionState& state_;
  Replica* const replica_;
  const Lifetime lifetime_;

  TopicPartition where_ = options_.where;
  bool in_trash_ = options_.in_trash;
  TopicConfig config_ = options_.config;
  uint64_t queue_changes_ = 0;
};

}  // namespace jangada::server
