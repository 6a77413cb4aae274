#include "server/partition/batch_validator.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/turn_clock.h"
#include "server/partition/timestamp_limits.h"
#include "storage/record_batch/records.h"
#include "storage/record_batch/repack.h"

namespace jangada::server {
namespace {

// Each of these takes a few milliseconds at most. A compressed batch may also expand sixteenfold.
constexpr size_t kCheapCompressedBytes = 128 << 10;
constexpr size_t kCheapExpandedBytes = 1 << 20;
constexpr size_t kCheapPlainBytes = 8 << 20;
constexpr int32_t kCheapRecords = 200'000;
/// So few plain records cost less than the reading of their bytes, also in a long turn.
constexpr int32_t kFewRecords = 4'096;

BatchValidator::Checked CheckRecords(BatchValidator::Checked batch,
                                     const storage::BatchLimits& limits, Compression codec) {
  const std::string_view bytes = batch.bytes.view();
  if (batch.due_dates) {
    batch.header = storage::ValidateAndVisitHeaders(
        bytes, limits, &batch.stamps,
        std::bind_front(&queues::DueDateCheck::Add, &*batch.due_dates));
  } else {
    batch.header = storage::ValidateBatch(bytes, limits, /*decompress=*/true, &batch.stamps);
  }
  // Retention and searches by time go by the header, and some clients leave this field at -1.
  if (batch.header.ok() && batch.header->max_timestamp_ms != batch.stamps.greatest_ms) {
    batch.bytes =
        Bytes(storage::WithMaxTimestamp(std::string(batch.bytes.view()), batch.stamps.greatest_ms));
  }
  if (batch.header.ok() && codec != Compression::kNone &&
      batch.header->compression() == Compression::kNone) {
    batch.bytes = storage::CompressedIfSmaller(std::move(batch.bytes), codec);
  }
  return batch;
}

storage::BatchLimits BatchLimitsOf(const TopicConfig& config) {
  return {.max_batch_bytes = static_cast<size_t>(config.max_message_bytes)};
}

}  // namespace

BatchValidator::~BatchValidator() {
  for (auto& [caller, queue] : std::exchange(queues_, {})) {
    for (const Queued& one : queue) one.call->Answer(PartitionClosed());
  }
}

void BatchValidator::Validate(ProduceRequest request, DueDates due_dates,
                              std::shared_ptr<ProduceCall> call) {
  const CallerKey caller = request.caller;
  const bool is_first = !queues_.contains(caller);
  if (std::optional<Checked> checked =
          is_first ? CheckIfCheap(request.batch, due_dates) : std::nullopt) {
    request.batch = {};
    return next_(std::move(request), std::move(call), *std::move(checked));
  }
  call->SetWaits(true);
  call->ArmTimer();
  queues_[caller].push_back({std::move(request), due_dates, std::move(call)});
  if (is_first) CheckFirstOf(caller);
}

BatchValidator::Checked BatchValidator::Unchecked(Bytes batch, DueDates due_dates) const {
  const int64_t now_ms = core_.context().DateMs();
  Checked unchecked{.bytes = std::move(batch), .stamps = StampsToCheck(core_.config(), now_ms)};
  unchecked.stamps.needs_keys = core_.config().compacts;
  if (due_dates == DueDates::kChecked) unchecked.due_dates.emplace(core_.config(), now_ms);
  return unchecked;
}

std::optional<BatchValidator::Checked> BatchValidator::CheckIfCheap(const Bytes& batch,
                                                                    DueDates due_dates) const {
  const storage::BatchLimits limits = BatchLimitsOf(core_.config());
  const Compression codec = core_.config().compression;
  const auto header = storage::ReadBatchHeader(batch.view());
  if (core_.options().workers == nullptr || !header.ok() || batch.size() > limits.max_batch_bytes) {
    return CheckRecords(Unchecked(batch, due_dates), limits, codec);
  }
  const bool is_plain = header->compression() == storage::Compression::kNone;
  if (is_plain && codec != Compression::kNone) return std::nullopt;
  if (batch.size() > (is_plain ? kCheapPlainBytes : kCheapCompressedBytes) ||
      header->record_count > kCheapRecords) {
    return std::nullopt;
  }
  if ((!is_plain || header->record_count > kFewRecords) && TurnClock::IsOverBudget()) {
    return std::nullopt;
  }
  Checked checked = CheckRecords(
      Unchecked(batch, due_dates),
      {.max_batch_bytes = batch.size(), .max_expanded_bytes = kCheapExpandedBytes}, codec);
  // With these limits a failure says nothing of a compressed batch.
  if (!is_plain && !checked.header.ok()) return std::nullopt;
  return checked;
}

void BatchValidator::CheckFirstOf(CallerKey caller) {
  std::deque<Queued>& queue = queues_.at(caller);
  while (!queue.empty() && queue.front().call->answered()) queue.pop_front();
  if (queue.empty()) {
    queues_.erase(caller);
    return;
  }
  RunAside(
      core_.options().workers, caller, core_.executor(),
      [batch = Unchecked(std::exchange(queue.front().request.batch, {}), queue.front().due_dates),
       limits = BatchLimitsOf(core_.config()), codec = core_.config().compression]() mutable {
        return CheckRecords(std::move(batch), limits, codec);
      },
      core_.lifetime().Guard(
          [this, caller](Checked checked) { OnChecked(caller, std::move(checked)); }));
}

/// The queue stays while `next_` runs, so a batch that arrives meanwhile goes behind the others.
void BatchValidator::OnChecked(CallerKey caller, Checked checked) {
  std::deque<Queued>& queue = queues_.at(caller);
  Queued first = std::move(queue.front());
  queue.pop_front();
  if (!first.call->answered()) {
    first.call->SetWaits(false);
    next_(std::move(first.request), std::move(first.call), std::move(checked));
  }
  CheckFirstOf(caller);
}

}  // namespace jangada::server
