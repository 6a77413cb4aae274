#include "server/grpc/mirror/import_arguments.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/cut_text.h"
#include "base/invalid.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::server::grpc_api {
namespace {

/// Sums of offsets and of dates stay far from overflowing.
constexpr int64_t kGreatestImportedOffset = int64_t{1} << 62;
constexpr int64_t kLongestReportedMs = int64_t{1} << 40;
constexpr size_t kMostStopReasonBytes = 1024;

SourceReport SourceReportFrom(const v1::ImportRequest::Report& in) {
  SourceReport report{
      .source_end_offset = std::clamp<int64_t>(in.source_end_offset(), 0, kGreatestImportedOffset),
      .has_gaps = in.has_gaps(),
      .stop_reason = CutText(in.stop_reason(), kMostStopReasonBytes)};
  if (in.has_complete_ago_ms()) {
    report.complete_ago_ms = std::clamp<int64_t>(in.complete_ago_ms(), 0, kLongestReportedMs);
  }
  if (in.has_offsets_ago_ms()) {
    report.offsets_ago_ms = std::clamp<int64_t>(in.offsets_ago_ms(), 0, kLongestReportedMs);
  }
  return report;
}

Status AddImportedBatches(std::string_view bytes, ImportRequest* import) {
  TRY_ASSIGN(const std::vector<Bytes> batches, storage::SplitBatches(Bytes(nullptr, bytes)));
  int64_t next = import->expected_end;
  for (const Bytes& batch : batches) {
    const int64_t base = storage::ReadBatchHeader(batch.view())->base_offset;
    const auto at = [base] { return "The batch at offset " + std::to_string(base); };
    Result<std::optional<storage::ImportedBatch>> imported = storage::ImportBatch(batch.view());
    if (!imported.ok()) return Error{imported.error().code, at() + ": " + imported.error().message};
    std::optional<storage::ImportedBatch>& kept = *imported;
    if (!kept) continue;
    if (base < next || base > import->end_offset - kept->offsets) {
      return Invalid(at() + " does not lie between offsets " + std::to_string(next) + " and " +
                     std::to_string(import->end_offset) + ".");
    }
    next = base + kept->offsets;
    import->batches.push_back(*std::move(kept));
  }
  return {};
}

}  // namespace

Result<ImportRequest> ImportFrom(const v1::ImportRequest::Partition& asked) {
  const std::optional<Uuid> topic_id = Uuid::Parse(asked.topic_id());
  if (!topic_id) return Invalid("topic_id is no UUID: use the one that Follow has answered.");
  ImportRequest import{.where = {asked.topic(), asked.partition()},
                       .topic_id = *topic_id,
                       .verified_end = asked.verified_end()};
  if (asked.has_report()) import.report = SourceReportFrom(asked.report());
  if (asked.has_divergence()) {
    if (asked.divergence().offset() < 0) return Invalid("divergence.offset must be 0 or more.");
    import.divergence = {asked.divergence().generation(), asked.divergence().offset()};
    return import;
  }
  if (asked.expected_end() < 0) return import;
  if (asked.end_offset() < std::max(asked.expected_end(), asked.start_offset()) ||
      asked.end_offset() > kGreatestImportedOffset) {
    return Invalid("end_offset must be at least expected_end and start_offset, and at most 2^62.");
  }
  import.expected_end = asked.expected_end();
  import.end_offset = asked.end_offset();
  import.start_offset = asked.start_offset();
  import.kept_end = std::min(asked.kept_end(), kGreatestImportedOffset);
  TRY(AddImportedBatches(asked.batches(), &import));
  return import;
}

}  // namespace jangada::server::grpc_api
