#include "client/producer/batch_fit.h"

#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::client {

std::optional<Bytes> BatchWithin(size_t max_bytes, std::span<const Record> records,
                                 bool transactional) {
  for (const auto compression : {Compression::kNone, Compression::kGzip, Compression::kZstd}) {
    storage::BatchBuilder builder(compression);
    if (transactional) builder.SetTransactional();
    for (const Record& record : records) builder.Add(record);
    if (builder.records_bytes() / kMostExpansion >= max_bytes) break;
    Result<Bytes> batch = builder.Build();
    if (batch.ok() && batch->size() <= max_bytes) return *std::move(batch);
  }
  return std::nullopt;
}

}  // namespace jangada::client
