// RecordFeed: acquires records for one worker from its partitions. It asks one partition at a time,
// so it never acquires more than the worker has room for, and it watches the partitions that are
// empty. On the stream's strand.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "base/busy_mark.h"
#include "server/grpc/queues/held_deliveries.h"
#include "server/grpc/queues/worker_context.h"

namespace jangada::server::grpc_api {

class RecordFeed {
 public:
  struct DeliveryBatch {
    google::protobuf::RepeatedPtrField<v1::ReceiveResponse::Delivery> deliveries = {};
    std::vector<RecordId> unreadable = {};  // acquired, but not convertible to v1::Record
    bool is_suspect = false;
    size_t bytes = 0;
  };

  /// `context` outlives the feed.
  RecordFeed(WorkerContext& context, std::function<void(DeliveryBatch)> on_deliveries)
      : context_(context), on_deliveries_(std::move(on_deliveries)) {}

  void Assign(const std::vector<AssignedPartitions>& assignment);
  /// Acquires up to `room` records, unless a request is under way, the quota is used up, or no
  /// partition has records.
  void Acquire(int32_t room);
  /// Partitions that have failed are tried again.
  void OnTick();
  bool is_acquiring() const { return acquiring_.is_set(); }

 private:
  enum class State : uint8_t { kHasRecords, kWatched, kFailed };

  void Watch(const TopicPartition& where);
  void Set(const TopicPartition& where, State state);
  void OnAcquired(const TopicPartition& where, Result<AcquiredRecords> acquired,
                  const BusyMark::Hold& hold);

  WorkerContext& context_;
  const std::function<void(DeliveryBatch)> on_deliveries_;
  std::map<TopicPartition, State> partitions_;
  std::deque<TopicPartition> ready_partitions_;  // round robin; may hold stale entries
  BusyMark acquiring_;                           // or pausing for the quota
};

}  // namespace jangada::server::grpc_api
