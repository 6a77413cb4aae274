// DeliveryId: what tells a delivery from the others of its topic's name, partition and offset. A
// client sends it back as one number. Pure.
#pragma once

#include <cstdint>

#include "base/ids.h"

namespace jangada::server::grpc_api {

struct DeliveryId {
  /// Above the highest limit of deliveries.
  static constexpr int64_t kCounts = 1 << 14;

  /// All is 0 where a client has sent none.
  static DeliveryId Of(int64_t number) {
    if (number <= 0) return {};
    return {GroupId(static_cast<uint64_t>(number / kCounts)),
            static_cast<int32_t>(number % kCounts)};
  }
  int64_t number() const {
    return (static_cast<int64_t>(topic_key.value()) * kCounts) + delivery_count;
  }

  GroupId topic_key = {};  // a topic that is created later has a higher one
  int32_t delivery_count = 0;
};

}  // namespace jangada::server::grpc_api
