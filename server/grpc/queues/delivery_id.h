// DeliveryId: what tells a delivery from the others of its topic's name, partition and offset. A
// client sends it back as one number. Pure.
#pragma once

#include <cstdint>

#include "base/crc32c.h"
#include "base/ids.h"
#include "server/cluster/backup_state.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server::grpc_api {

struct DeliveryId {
  /// Above the highest limit of deliveries.
  static constexpr int64_t kCounts = 1 << 14;
  /// More groups than a cluster ever creates.
  static constexpr int64_t kKeys = 1 << 28;
  static constexpr int64_t kMarks = 1 << 11;
  static_assert(kCounts * kKeys * kMarks <= int64_t{1} << 53, "JavaScript must hold the number");

  /// A restore repeats the keys of topics and the offsets of lost records, but it changes this
  /// mark. Restores from a bucket are counted. One from copied data directories has only a new id.
  static int64_t RestoreMarkOf(const ClusterMetadata& metadata) {
    constexpr int64_t kHalf = kMarks / 2;
    if (metadata.restored) return kHalf + (Crc32c(metadata.cluster_id.Raw()) % kHalf);
    if (metadata.backup == nullptr || !metadata.backup->restore) return 0;
    return 1 + (metadata.backup->restore->source_generation % (kHalf - 1));
  }

  /// All is 0 where a client has sent none.
  static DeliveryId Of(int64_t number) {
    if (number <= 0) return {};
    return {GroupId(static_cast<uint64_t>(number / kCounts % kKeys)),
            static_cast<int32_t>(number % kCounts), number / kCounts / kKeys};
  }
  int64_t number() const {
    const int64_t topic = (restore_mark * kKeys) + static_cast<int64_t>(topic_key.value());
    return (topic * kCounts) + delivery_count;
  }

  GroupId topic_key = {};  // a topic that is created later has a higher one
  int32_t delivery_count = 0;
  int64_t restore_mark = 0;  // 0: the cluster was never restored
};

}  // namespace jangada::server::grpc_api
