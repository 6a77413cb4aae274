// What a reader of committed records keeps of one partition of a Fetch: markers and aborted batches
// go, and the rest stays as it came. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "server/kafka/protocol/messages/01_fetch.h"

namespace jangada::client::mirror {

/// With the rest of an import it must fit one message of the gRPC API.
inline constexpr size_t kMostMirroredBatchBytes = (16 << 20) - (64 << 10);

struct CommittedPiece {
  std::vector<Bytes> batches;  // the first may begin before the offset that was asked for
  int64_t next_offset = 0;
  bool has_gaps = false;  // offsets are missing that neither a marker nor an abort explains
  /// Not empty: the batch at `next_offset` cannot be mirrored, for this reason.
  std::string obstacle = {};
  int64_t start_offset = 0;
  int64_t high_watermark = 0;
  int64_t stable_end = 0;  // before the oldest open transaction
};

CommittedPiece CommittedOf(const server::kafka::FetchResponse::Partition& fetched, int64_t offset);

}  // namespace jangada::client::mirror
