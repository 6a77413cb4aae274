#include "server/kafka/handlers/aborted_list.h"

#include <cstdint>
#include <limits>
#include <set>
#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::server::kafka {

std::vector<FetchResponse::AbortedTransaction> AbortedListOf(
    std::span<const FetchedBatch> served, std::span<const AbortedRecords> aborted) {
  std::set<std::pair<int64_t, int64_t>> unmet;  // producer id, first offset
  for (const AbortedRecords& one : aborted) unmet.emplace(one.producer_id, one.first_offset);
  std::vector<FetchResponse::AbortedTransaction> list;
  for (const FetchedBatch& batch : served) {
    if (unmet.empty()) break;
    const storage::BatchHeader header = storage::ReadBatchHeader(batch.bytes.view()).value();
    const auto first = unmet.lower_bound({header.producer_id, std::numeric_limits<int64_t>::min()});
    const auto end =
        unmet.upper_bound({header.producer_id, batch.base_offset + header.last_offset_delta});
    if (first == end) continue;
    unmet.erase(first, end);
    list.push_back({header.producer_id, batch.base_offset});
  }
  return list;
}

}  // namespace jangada::server::kafka
