#include "server/partition/visible_batches.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "storage/record_batch/record_batch.h"

namespace jangada::server {
namespace {

/// What is stored was checked when it came.
storage::BatchHeader HeaderOf(const FetchedBatch& batch) {
  const Result<storage::BatchHeader> header = storage::ReadBatchHeader(batch.bytes.view());
  return header.ok() ? *header : storage::BatchHeader();
}

int64_t NextOffsetOf(const FetchResult& fetched, int64_t offset) {
  if (fetched.next_offset >= 0) return fetched.next_offset;
  if (fetched.batches.empty()) return offset;
  const FetchedBatch& last = fetched.batches.back();
  return last.base_offset + HeaderOf(last).last_offset_delta + 1;
}

}  // namespace

FetchResult WithoutHiddenBatches(FetchResult fetched, int64_t offset) {
  fetched.next_offset = NextOffsetOf(fetched, offset);
  std::vector<AbortedRecords> aborted = std::exchange(fetched.aborted, {});
  std::ranges::sort(aborted, {}, &AbortedRecords::first_offset);
  auto next = aborted.begin();
  std::set<int64_t> aborting;  // producers
  for (FetchedBatch& batch : std::exchange(fetched.batches, {})) {
    for (; next != aborted.end() && next->first_offset <= batch.base_offset; ++next) {
      aborting.insert(next->producer_id);
    }
    const storage::BatchHeader header = HeaderOf(batch);
    if (header.control()) {
      aborting.erase(header.producer_id);
    } else if (!header.transactional() || !aborting.contains(header.producer_id)) {
      fetched.batches.push_back(std::move(batch));
    }
  }
  return fetched;
}

Result<FetchResult> BeforeTransactions(FetchResult fetched, int64_t offset) {
  int64_t next = offset;
  auto first = fetched.batches.begin();
  for (; first != fetched.batches.end(); ++first) {
    const storage::BatchHeader header = HeaderOf(*first);
    const bool has_holes =
        header.record_count > 0 && header.record_count <= header.last_offset_delta;
    if (header.transactional() || has_holes || first->base_offset > next) break;
    next = first->base_offset + header.last_offset_delta + 1;
  }
  if (first != fetched.batches.end()) {
    if (first == fetched.batches.begin() && !HeaderOf(*first).transactional()) {
      return Error{ErrorCode::kFailedPrecondition,
                   "compaction has removed records at or near offset " + std::to_string(offset) +
                       ", and this reader does not know compacted topics: upgrade it, or set "
                       "`isolation` in its requests and go on at each `next_offset`"};
    }
    if (first == fetched.batches.begin()) {
      return Error{ErrorCode::kFailedPrecondition,
                   "a transaction wrote at offset " + std::to_string(offset) +
                       ", and this reader does not know transactions: upgrade it, or set "
                       "`isolation` in its requests and go on at each `next_offset`"};
    }
    fetched.next_offset = next;
    fetched.batches.erase(first, fetched.batches.end());
  }
  fetched.next_offset = NextOffsetOf(fetched, offset);
  return fetched;
}

}  // namespace jangada::server
