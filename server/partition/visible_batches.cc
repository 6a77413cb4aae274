#include "server/partition/visible_batches.h"

#include <algorithm>
#include <set>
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

}  // namespace jangada::server
