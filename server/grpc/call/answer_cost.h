// Whether a thread of gRPC may make a response from fetched batches, or the workers must. Pure; any
// thread.
#pragma once

#include <cstddef>

#include "jangada/v1/log.pb.h"
#include "server/partition/requests.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::grpc_api {

/// `batches`: a range of FetchedBatch.
bool IsCostlyToServe(const auto& batches, v1::RecordFormat format) {
  constexpr size_t kCheapToCopyBytes = 2 << 20;
  constexpr size_t kCheapToDecodeBytes = 64 << 10;
  const bool decodes = format != v1::RECORD_FORMAT_BATCHES;
  size_t bytes = 0;
  for (const FetchedBatch& batch : batches) {
    bytes += batch.bytes.size();
    if (bytes > (decodes ? kCheapToDecodeBytes : kCheapToCopyBytes)) return true;
    if (!decodes) continue;
    const auto header = storage::ReadBatchHeader(batch.bytes.view());
    if (header.ok() && header->compression() != storage::Compression::kNone) return true;
  }
  return false;
}

}  // namespace jangada::server::grpc_api
