// QueueProgress: the rule that one job holds up no other. A job is *ready* once it is due, its key
// is free and no worker holds it. A partition's leader that answers a worker with nothing leaves
// that worker free, and may not keep doing so beside a ready job for kLongestWaitUs, unless workers
// hold all the locks that the queue allows. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "server/cluster/queue_view.h"
#include "tests/sim/clients.h"
#include "tests/sim/key_order_watch.h"

namespace jangada::sim {

class QueueProgress {
 public:
  static constexpr int64_t kLongestWaitUs = 3'000'000;

  QueueProgress(ClientContext& context, const KeyOrderWatch& order)
      : context_(context), order_(order) {}

  /// All is mended. Until then the nodes may lack an agreed date, and the bucket may be away.
  void Calm() { calm_ms_ = context_.NowMs(); }

  /// Its producer was answered. `due_ms` 0: at once.
  void OnWritten(int32_t partition, int64_t offset, int64_t due_ms);
  /// A request for jobs has reached a node, or is answered there. Between the two it may hold
  /// locks.
  void OnAcquiring(int32_t partition) {
    partitions_[partition].acquiring_us.insert(context_.world.now_us());
  }
  void OnAcquireEnded(int32_t partition, int64_t arrival_us);
  void OnDelivered(int32_t partition, int64_t offset);
  /// A renewal is on its way.
  void OnRenewing(int32_t partition, server::OffsetRange offsets);
  /// An acceptance has reached a node. It may be a late one, which meets a lock that an unanswered
  /// request of its worker holds. Then the job is finished, also if neither is ever answered.
  void OnAccepting(int32_t partition, server::OffsetRange offsets);
  /// The leader has answered a settlement that arrived at `arrival_us`.
  void OnSettled(int32_t partition, int64_t offset, int64_t arrival_us);
  /// The same for one after which the job comes again.
  void OnReleased(int32_t partition, int64_t offset, int64_t arrival_us, int64_t delay_ms);
  /// The partition's present leader, which has the queue open, has had nothing for a worker.
  void OnEmptyAnswer(int32_t partition, int64_t log_start_offset);

 private:
  struct Ready {
    int64_t due_ms = 0;
    int64_t delay_ms = 0;  // of a retry; it begins only once the leader has an agreed date
    int64_t first_passed_us = 0;
    int passed = 0;  // by so many empty answers
  };
  struct Partition {
    std::map<int64_t, Ready> ready;
    std::multiset<int64_t> acquiring_us;
    std::map<int64_t, int64_t> delivered_us;
    std::map<int64_t, int64_t> locked_us;  // of the jobs that may be held: their last renewals
  };

  ClientContext& context_;
  const KeyOrderWatch& order_;
  std::map<int32_t, Partition> partitions_;
  std::optional<int64_t> calm_ms_;
};

}  // namespace jangada::sim
