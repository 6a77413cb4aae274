#include "server/partition/queues/acquired_records_builder.h"

#include <algorithm>
#include <utility>

#include "storage/record_batch/record_batch.h"

namespace jangada::server::queues {

bool AcquiredRecordsBuilder::IsWorthSlicing(const KeptBatch& batch, int64_t records) {
  constexpr size_t kSmallBatchBytes = 1 << 10;
  return 4 * records < batch.records && batch.stored.bytes.size() > kSmallBatchBytes;
}

/// If the batch was read again meanwhile, only compaction can have changed it, so the first copy is
/// used.
size_t AcquiredRecordsBuilder::BytesOf(const Part* part, const KeptBatch& batch, OffsetRange more) {
  const KeptBatch& kept = part == nullptr ? batch : *part->batch;
  const size_t whole = kept.stored.bytes.size();
  const int64_t records = more.size() + (part == nullptr ? 0 : part->records);
  if (!kept.unpacked || !IsWorthSlicing(kept, records)) return whole;
  const size_t before = part == nullptr ? storage::kBatchHeaderSize : part->bytes;
  return std::min(whole, before + kept.unpacked->BytesOf(more).value_or(whole));
}

bool AcquiredRecordsBuilder::MayAdd(const KeptBatch& batch) const {
  const auto found = parts_.find(batch.offsets.first);
  if (found == parts_.end() || found->second.batch.get() == &batch) return true;
  return !batch.is_partial && !found->second.batch->is_partial;
}

size_t AcquiredRecordsBuilder::BytesWith(const KeptBatch& batch, OffsetRange offsets) const {
  const auto found = parts_.find(batch.offsets.first);
  if (found == parts_.end()) return bytes_ + BytesOf(nullptr, batch, offsets);
  return bytes_ - found->second.bytes + BytesOf(&found->second, batch, offsets);
}

void AcquiredRecordsBuilder::Add(const std::shared_ptr<KeptBatch>& batch, AcquiredRange range) {
  const size_t bytes = BytesWith(*batch, range.offsets);
  Part& part = parts_.try_emplace(batch->offsets.first, Part{batch}).first->second;
  part.bytes += bytes - std::exchange(bytes_, bytes);
  part.ranges.push_back(range.offsets);
  part.records += range.offsets.size();
  records_ += range.offsets.size();
  ranges_.push_back(range);
}

AcquiredRecords AcquiredRecordsBuilder::Build() && {
  AcquiredRecords acquired{.ranges = std::move(ranges_)};
  std::ranges::sort(acquired.ranges, {}, &AcquiredRange::offsets);
  for (auto& [base_offset, part] : parts_) {
    FetchedBatch& batch = acquired.batches.emplace_back(part.batch->stored);
    const std::optional<UnpackedBatch>& unpacked = part.batch->unpacked;
    if (!unpacked || part.bytes >= batch.bytes.size()) continue;
    std::ranges::sort(part.ranges);
    batch.bytes = unpacked->Slice(batch, part.ranges);
  }
  return acquired;
}

}  // namespace jangada::server::queues
