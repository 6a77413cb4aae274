// RecordFeed: acquires records for one worker from its partitions. It asks one partition at a time,
// so it never acquires more than the worker has room for. For the partitions that are empty it
// waits in the node's WatchLines. On the stream's strand.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/busy_mark.h"
#include "base/lifetime.h"
#include "server/grpc/queues/held_deliveries.h"
#include "server/grpc/queues/worker_context.h"

namespace jangada::server::grpc_api {

class RecordFeed {
 public:
  struct DeliveryBatch {
    google::protobuf::RepeatedPtrField<v1::ReceiveResponse::Delivery> deliveries = {};
    std::vector<RecordId> unreadable = {};  // acquired, but not convertible to v1::Record
    GroupId topic_key = {};  // of the topic that had the name when the records were asked for
    bool is_suspect = false;
    size_t bytes = 0;
  };

  /// `context` outlives the feed.
  RecordFeed(WorkerContext& context, std::function<void(DeliveryBatch)> on_deliveries)
      : context_(context), on_deliveries_(std::move(on_deliveries)) {}

  /// REQUIRES: the last assignment is empty, and is made before the stream finishes.
  void Assign(const std::vector<AssignedPartitions>& assignment);
  /// Acquires up to `room` records, unless a request is under way, the quota is used up, or no
  /// partition has records.
  void Acquire(int32_t room);
  /// Partitions that have failed are tried again.
  void OnTick();
  /// It has partitions, and this node is in contact with the leader of each.
  bool ReachesAllLeaders() const;
  bool is_acquiring() const { return acquiring_.is_set(); }

 private:
  enum class State : uint8_t { kHasRecords, kWatched, kFailed };
  struct Wait {
    Lifetime lifetime;
    std::optional<WatchLines::Place> place;
  };
  struct Source {
    State state = State::kFailed;
    std::unique_ptr<Wait> wait = {};  // it stays first in its line while its watches fail
  };

  void WaitInLine(const TopicPartition& where);
  /// REQUIRES: the worker is the first in the partition's line.
  void Watch(const TopicPartition& where);
  void Set(const TopicPartition& where, State state);
  void OnAcquired(const TopicPartition& where, GroupId topic_key, Result<AcquiredRecords> acquired,
                  const BusyMark::Hold& hold);

  WorkerContext& context_;
  const std::function<void(DeliveryBatch)> on_deliveries_;
  std::map<TopicPartition, Source> partitions_;
  std::deque<TopicPartition> ready_partitions_;  // round robin; may hold stale entries
  BusyMark acquiring_;                           // or pausing for the quota
  bool may_have_failed_ = false;  // any source; so an idle worker's tick looks at none
};

}  // namespace jangada::server::grpc_api
