#include "server/partition/queues/batch_window.h"

#include <algorithm>
#include <utility>

#include "server/partition/visible_batches.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::queues {

void BatchWindow::Fill(FetchResult fetched, int64_t offset) {
  Clear();
  fetched = WithoutHiddenBatches(std::move(fetched), offset);
  covered_ = {offset, fetched.next_offset};
  size_t bytes = 0;
  for (FetchedBatch& batch : fetched.batches) {
    const Result<storage::BatchHeader> header = storage::ReadBatchHeader(batch.bytes.view());
    if (!header.ok() || header->record_count == 0) continue;  // a placeholder for lost records
    const OffsetRange offsets{batch.base_offset, batch.base_offset + header->last_offset_delta + 1};
    covered_.first = std::min(covered_.first, offsets.first);
    bytes += batch.bytes.size();
    batches_.push_back(
        std::make_shared<KeptBatch>(KeptBatch{std::move(batch), offsets, header->record_count,
                                              header->compression() != Compression::kNone}));
  }
  Count(bytes);
}

void BatchWindow::Clear() {
  covered_ = {};
  batches_.clear();
  if (bytes_ > 0) memory_.kept_bytes -= std::exchange(bytes_, 0);
}

void BatchWindow::Count(size_t bytes) {
  bytes_ += bytes;
  memory_.kept_bytes += bytes;
}

std::optional<BatchWindow::Extent> BatchWindow::Find(int64_t offset) const {
  if (offset < covered_.first || offset >= covered_.end) return std::nullopt;
  const auto next = std::ranges::upper_bound(batches_, offset, {},
                                             [](const auto& batch) { return batch->offsets.end; });
  if (next == batches_.end()) return Extent{{offset, covered_.end}, nullptr};
  const OffsetRange& offsets = (*next)->offsets;
  if (offset < offsets.first) return Extent{{offset, offsets.first}, nullptr};
  return Extent{{offset, offsets.end}, *next};
}

}  // namespace jangada::server::queues
