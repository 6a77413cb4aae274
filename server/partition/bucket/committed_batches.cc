#include "server/partition/bucket/committed_batches.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/record_batch/blank.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

bool IsAborted(const raft::Entry& entry, const storage::BatchHeader& header,
               const std::vector<storage::AbortedTransaction>& aborted) {
  return header.transactional() && std::ranges::any_of(aborted, [&](const auto& one) {
           return one.producer_id == header.producer_id && one.first_offset <= entry.base_offset &&
                  entry.base_offset < one.marker_offset;
         });
}

}  // namespace

Result<std::vector<raft::Entry>> CommittedBatches(const bucket::RemoteRecords& records) {
  std::vector<raft::Entry> batches;
  for (const raft::Entry& entry : records.entries) {
    const Result<storage::BatchHeader> header = storage::ReadBatchHeader(entry.payload.view());
    if (!header.ok() || header->last_offset_delta < 0 ||
        header->last_offset_delta >= entry.record_count) {
      return Error{ErrorCode::kDataCorrupt, "a batch in the bucket cannot be read"};
    }
    if (header->control() || header->record_count == 0) continue;
    if (IsAborted(entry, *header, records.aborted)) continue;
    batches.push_back({.type = raft::EntryType::kRecords,
                       .base_offset = entry.base_offset,
                       .record_count = header->last_offset_delta + 1,
                       .payload = storage::WithoutProducer(entry.payload.ToString())});
  }
  return batches;
}

}  // namespace jangada::server
