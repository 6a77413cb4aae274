// A batch as a consumer must see it: a head with its place in the log, and the rest as it lies in
// the cache. Pure; any thread.
#pragma once

#include "server/kafka/protocol/codec.h"
#include "server/partition/requests.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::kafka {

inline void AddServedBatch(const FetchedBatch& batch, Records* records) {
  records->parts.emplace_back(
      storage::ServedHead(batch.bytes.view(), batch.base_offset, batch.leader_epoch));
  records->parts.push_back(
      batch.bytes.Slice(storage::kServedHeadSize, batch.bytes.size() - storage::kServedHeadSize));
}

}  // namespace jangada::server::kafka
