#include "server/partition/record_comparison.h"

#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "server/partition/producers.h"
#include "storage/record_batch/records.h"

namespace jangada::server {
namespace {

/// An interceptor that sees a retry again, as sarama's do, appends its headers once more.
bool Repeats(const storage::RecordView& retry, const storage::RecordView& stored) {
  if (retry.key != stored.key || retry.value != stored.value) return false;
  if (retry.header_count < stored.header_count) return false;
  if (retry.headers.starts_with(stored.headers)) return true;
  // A length has more than one encoding as a varint.
  std::vector<storage::Header> first_headers = storage::DecodeHeaders(retry);
  first_headers.resize(static_cast<size_t>(stored.header_count));
  return first_headers == storage::DecodeHeaders(stored);
}

/// Walks once through the repeated batch, while the stored batches are passed to it in order.
class RecordMatcher {
 public:
  RecordMatcher(const storage::BatchHeader& header, std::string_view records)
      : header_(header), walker_(records, header) {}

  Status Match(const raft::Entry& original, int64_t log_start_offset) {
    TRY_ASSIGN(const auto stored, storage::ReadBatchHeader(original.payload.view()));
    // The stored records may have been aborted, and plain records never are.
    if (stored.transactional() != header_.transactional()) {
      result_.differs = true;
      return {};
    }
    std::string buffer;
    TRY_ASSIGN(const auto records, storage::UnpackStored(original.payload.view(), stored, &buffer));
    compared_bytes_ += records.size();
    const int64_t first_index = SequenceDistance(header_.base_sequence, stored.base_sequence);
    storage::RecordWalker walker(records, stored);
    while (!result_.differs) {
      TRY_ASSIGN(const storage::RecordView* record, walker.Next());
      if (!record || first_index + record->offset_delta >= header_.record_count) break;
      if (original.base_offset + record->offset_delta < log_start_offset) continue;
      TRY(MatchRecord(first_index + record->offset_delta, *record));
    }
    return {};
  }

  bool is_finished() const { return result_.differs || compared_bytes_ >= kMaxComparedBytes; }
  const RecordComparison& result() const { return result_; }

 private:
  /// `index`: of the record in the repeated batch that has the sequence number of `stored`.
  Status MatchRecord(int64_t index, const storage::RecordView& stored) {
    while (next_index_ <= index) {
      TRY_ASSIGN(const storage::RecordView* record, walker_.Next());
      if (next_index_++ < index) continue;
      result_.differs = !record || !Repeats(*record, stored);
      if (!result_.differs) ++result_.equal_records;
    }
    return {};
  }

  const storage::BatchHeader header_;
  storage::RecordWalker walker_;
  int64_t next_index_ = 0;  // of the record that walker_ yields next
  size_t compared_bytes_ = 0;
  RecordComparison result_;
};

}  // namespace

Result<RecordComparison> CompareRecords(std::string_view batch,
                                        std::span<const raft::Entry> originals,
                                        int64_t log_start_offset) {
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(batch));
  std::string buffer;
  TRY_ASSIGN(const std::string_view records, storage::UnpackStored(batch, header, &buffer));
  RecordMatcher matcher(header, records);
  for (const raft::Entry& original : originals) {
    TRY(matcher.Match(original, log_start_offset));
    if (matcher.is_finished()) break;
  }
  return matcher.result();
}

}  // namespace jangada::server
