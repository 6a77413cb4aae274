// RecordFeed: gets records for one worker from its partitions. It takes from one partition at a
// time, so it never locks more than the worker has room for, and it watches those that are empty.
// On the stream's strand.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <vector>

#include "server/grpc/queues/held_deliveries.h"
#include "server/grpc/queues/worker_line.h"

namespace jangada::server::grpc_api {

class RecordFeed {
 public:
  struct Load {
    google::protobuf::RepeatedPtrField<v1::ReceiveResponse::Delivery> deliveries = {};
    std::vector<RecordPlace> unreadable = {};  // locked, but no plain record can hold them
    bool is_suspect = false;
    size_t bytes = 0;
  };

  /// `line` outlives the feed.
  RecordFeed(WorkerLine& line, std::function<void(Load)> on_load)
      : line_(line), on_load_(std::move(on_load)) {}

  void Assign(const std::vector<AssignedPartitions>& assignment);
  /// Asks for up to so many records, unless it is busy, over its quota, or knows of none.
  void Take(int32_t room);
  /// Partitions that have failed are tried again.
  void OnTick();
  bool is_taking() const { return is_taking_; }

 private:
  enum class State : uint8_t { kHasRecords, kWatched, kFailed };

  void Watch(const TopicPartition& where);
  void Set(const TopicPartition& where, State state);
  void OnAcquired(const TopicPartition& where, Result<AcquiredRecords> acquired);

  WorkerLine& line_;
  const std::function<void(Load)> on_load_;
  std::map<TopicPartition, State> partitions_;
  std::deque<TopicPartition> turns_;  // those that have records, and some that had
  bool is_taking_ = false;            // or pausing for the quota
};

}  // namespace jangada::server::grpc_api
