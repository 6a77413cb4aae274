// LastDelivery: the last delivery of a suspect (server/partition/queues/delivery_table.h) at one
// worker. The record may crash the worker, or may have failed only because another record did, so
// the client gets it when it holds no other, and gets no other until it has settled it.
//
// A busy worker takes no new records while it waits for that. If the wait is in vain, the worker
// gives the record back, and works ten times as long before it waits again, for twice as long. So
// other records lose a tenth of its time at most, and in the end long jobs make room too. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include "server/grpc/queues/record_feed.h"

namespace jangada::server::grpc_api {

class LastDelivery {
 public:
  /// nullopt: the worker has none.
  const std::optional<RecordId>& id() const { return id_; }
  bool is_withheld() const { return withheld_.has_value(); }
  bool MayWait(TimePoint now) const { return now >= next_wait_at_; }
  int64_t longest_wait_us() const { return wait_us_; }

  void Withhold(const RecordId& id, RecordFeed::DeliveryBatch delivery_batch) {
    id_ = id;
    withheld_ = std::move(delivery_batch);
  }
  /// The client holds no other record. nullopt: none is withheld.
  std::optional<RecordFeed::DeliveryBatch> Release() {
    if (withheld_) wait_us_ = kFirstWaitUs;
    return std::exchange(withheld_, std::nullopt);
  }
  void OnWaitedInVain(TimePoint now) {
    next_wait_at_ = now + std::chrono::microseconds(kWorkPerWait * wait_us_);
    wait_us_ = std::min(2 * wait_us_, kLongestWaitUs);
  }
  /// The worker no longer holds the record.
  void End() {
    id_.reset();
    withheld_.reset();
  }

 private:
  static constexpr int64_t kFirstWaitUs = 2'000'000;
  static constexpr int64_t kLongestWaitUs = 64'000'000;
  static constexpr int64_t kWorkPerWait = 10;

  std::optional<RecordId> id_;
  std::optional<RecordFeed::DeliveryBatch> withheld_;
  int64_t wait_us_ = kFirstWaitUs;
  TimePoint next_wait_at_;
};

}  // namespace jangada::server::grpc_api
