// QueueCore: what all parts of a QueueLeader share. On the partition's shard.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "base/lifetime.h"
#include "server/cluster/queue_set.h"
#include "server/partition/partition_core.h"
#include "server/partition/queues/delivery_table.h"
#include "server/partition/records_end.h"

namespace jangada::server::queues {

class QueueCore {
 public:
  /// REQUIRES: the queue `its_id` is open in the partition as long as this lives. `its_on_change`
  /// is called when the table has changed.
  QueueCore(const PartitionCore& its_partition, ReadLog its_read, uint64_t its_id,
            const QueueInfo& queue, const RunBudget& its_partition_runs,
            std::function<void()> its_on_change)
      : partition(its_partition),
        read(std::move(its_read)),
        on_change(std::move(its_on_change)),
        id(its_id),
        owner(queue.owner),
        partition_runs(its_partition_runs),
        config(queue.config),
        letter_writer(queue.letter_writer),
        table(applied(), partition.state().log_start_offset(), config) {}

  const QueueState& applied() const { return partition.state().queues().all().at(id); }
  Executor& executor() const { return partition.executor(); }
  QueueHost& host() const { return *partition.options().queue_host; }
  QueueMemory& memory() const { return *partition.options().queue_memory; }
  /// The queue sees no record from here on.
  int64_t end_offset() const {
    const PartitionState& state = partition.state();
    return config.read_committed ? state.last_stable_offset() : state.high_watermark();
  }
  /// The date by which records become due; nullopt while too few nodes have reported their clocks.
  std::optional<int64_t> AgreedDateMs() const {
    const ClusterClock* clock = partition.context().date;
    return clock == nullptr ? executor().WallNowMs() : clock->AgreedNowMs(executor());
  }
  /// Delays are counted from this date, so it must not be too early. Slow messages make the other
  /// nodes' clocks seem a few seconds behind, so this node's clock is used if it is only slightly
  /// ahead.
  ClockReading Now() const {
    constexpr int64_t kSlowMessageMs = 10'000;
    const int64_t own_ms = executor().WallNowMs();
    const int64_t agreed_ms = AgreedDateMs().value_or(0);
    const bool may_be_right =
        agreed_ms > 0 && own_ms > agreed_ms && own_ms - agreed_ms <= kSlowMessageMs;
    return {executor().NowUs(), may_be_right ? own_ms : agreed_ms};
  }

  /// Ends when this leader of the queue is destroyed.
  const Lifetime& lifetime() const { return lifetime_; }
  /// Called before the leader's parts are destroyed, since the destructor of one part may call a
  /// completion of another.
  void EndLifetime() { lifetime_.End(); }

  const PartitionCore& partition;
  const ReadLog read;
  const std::function<void()> on_change;
  const uint64_t id;
  const std::string owner;
  const CallerKey caller_key = CallerKeyOf(owner);  // for fair shares of the thread pool
  const RunBudget& partition_runs;                  // the unfinished ones of all its queues
  QueueConfig config;
  Requester letter_writer;
  DeliveryTable table;

 private:
  Lifetime lifetime_;
};

/// The answer to a call that was still waiting when the queue's leader was destroyed.
inline Error QueueMoved() {
  return {ErrorCode::kNotLeader,
          "the queue was reset, or its partition has a new leader; its records are offered again"};
}

}  // namespace jangada::server::queues
