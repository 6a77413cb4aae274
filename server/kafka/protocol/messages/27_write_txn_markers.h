// WriteTxnMarkers, key 27: ends the open transactions of producers in partitions.
#pragma once

#include <vector>

#include "server/kafka/protocol/messages/common.h"

namespace jangada::server::kafka {

struct WriteTxnMarkersResponse {
  struct Marker {
    using Topic = TopicErrors;

    int64_t producer_id = -1;
    std::vector<Topic> topics;
    static void Fields(auto& m, auto& v) { v(m.producer_id), v(m.topics); }
  };

  std::vector<Marker> markers;
  static void Fields(auto& m, auto& v) { v(m.markers); }
};

struct WriteTxnMarkersRequest {
  static constexpr int16_t kKey = 27;
  static constexpr int16_t kFlexibleSince = 1;
  using Response = WriteTxnMarkersResponse;

  struct Marker {
    int64_t producer_id = -1;
    int16_t producer_epoch = -1;
    bool commit = false;
    std::vector<TopicIndexes> topics;
    int32_t coordinator_epoch = -1;
    int8_t transaction_version = 0;
    static void Fields(auto& m, auto& v) {
      v(m.producer_id), v(m.producer_epoch), v(m.commit), v(m.topics), v(m.coordinator_epoch);
      v(m.transaction_version, {.since = 2});
    }
  };

  std::vector<Marker> markers;
  static void Fields(auto& m, auto& v) { v(m.markers); }
};

}  // namespace jangada::server::kafka
