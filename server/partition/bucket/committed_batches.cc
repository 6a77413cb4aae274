#include "server/partition/bucket/committed_batches.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"
#include "storage/record_batch/repack.h"

namespace jangada::server {
namespace {

/// Smaller runs gain nothing from a codec.
constexpr size_t kLeastCompressedBytes = 1024;

bool IsAborted(const raft::Entry& entry, const storage::BatchHeader& header,
               const std::vector<storage::AbortedTransaction>& aborted) {
  return header.transactional() && std::ranges::any_of(aborted, [&](const auto& one) {
           return one.producer_id == header.producer_id && one.first_offset <= entry.base_offset &&
                  entry.base_offset < one.marker_offset;
         });
}

Bytes WithoutProducer(std::string batch) {
  char* const attributes = &batch[storage::kAttributesAt];
  StoreBig(attributes,
           static_cast<int16_t>(LoadBig<int16_t>(attributes) & ~storage::kTransactionalBit));
  StoreBig<int64_t>(&batch[storage::kProducerIdAt], storage::kNoProducerId);
  StoreBig<int16_t>(&batch[storage::kProducerEpochAt], -1);
  StoreBig<int32_t>(&batch[storage::kBaseSequenceAt], -1);
  return storage::Sealed(std::move(batch));
}

void AppendNullable(std::string* out, const std::optional<std::string_view>& bytes) {
  AppendVarint(out, bytes ? static_cast<int64_t>(bytes->size()) : -1);
  out->append(bytes.value_or(""));
}

/// Records with consecutive offsets, from one thinned batch.
struct Run {
  int32_t first_delta = 0;
  int32_t count = 0;
  int64_t max_timestamp_ms = -1;
  std::string records = {};

  void Add(const storage::BatchHeader& header, const storage::RecordView& record) {
    if (count == 0) first_delta = record.offset_delta;
    std::string body(1, '\0');  // attributes
    AppendVarint(&body, record.timestamp_delta_ms);
    AppendVarint(&body, count++);
    AppendNullable(&body, record.key);
    AppendNullable(&body, record.value);
    AppendVarint(&body, record.header_count);
    body += record.headers;
    AppendVarint(&records, static_cast<int64_t>(body.size()));
    records += body;
    max_timestamp_ms = std::max(max_timestamp_ms, storage::StampOf(header, record));
  }
};

Result<raft::Entry> BatchOf(const Run& run, const raft::Entry& thinned,
                            const storage::BatchHeader& header) {
  Compression codec =
      run.records.size() < kLeastCompressedBytes ? Compression::kNone : header.compression();
  if (codec == Compression::kSnappy) codec = Compression::kGzip;  // we write no snappy
  TRY_ASSIGN(std::string batch, storage::Repack(thinned.payload.view(), codec, run.records));
  StoreBig<int32_t>(&batch[storage::kLastOffsetDeltaAt], run.count - 1);
  StoreBig<int32_t>(&batch[storage::kRecordCountAt], run.count);
  if (!header.log_append_time()) StoreBig(&batch[storage::kMaxTimestampAt], run.max_timestamp_ms);
  return raft::Entry{.type = raft::EntryType::kRecords,
                     .base_offset = thinned.base_offset + run.first_delta,
                     .record_count = run.count,
                     .payload = WithoutProducer(std::move(batch))};
}

Status AddRuns(const raft::Entry& thinned, const storage::BatchHeader& header,
               std::vector<raft::Entry>* batches) {
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain,
             storage::UnpackStored(thinned.payload.view(), header, &buffer));
  storage::RecordWalker walker(plain, header);
  for (Run run;;) {
    TRY_ASSIGN(const storage::RecordView* record, walker.Next());
    if (run.count > 0 && (!record || record->offset_delta != run.first_delta + run.count)) {
      TRY_ASSIGN(raft::Entry batch, BatchOf(std::exchange(run, {}), thinned, header));
      batches->push_back(std::move(batch));
    }
    if (!record) return {};
    run.Add(header, *record);
  }
}

Status AddSettled(const raft::Entry& entry, const std::vector<storage::AbortedTransaction>& aborted,
                  std::vector<raft::Entry>* batches) {
  TRY_ASSIGN(const storage::BatchHeader header, storage::ReadBatchHeader(entry.payload.view()));
  if (header.control() || header.record_count == 0 || IsAborted(entry, header, aborted)) return {};
  if (header.record_count != header.last_offset_delta + 1) return AddRuns(entry, header, batches);
  batches->push_back({.type = raft::EntryType::kRecords,
                      .base_offset = entry.base_offset,
                      .record_count = header.record_count,
                      .payload = WithoutProducer(entry.payload.ToString())});
  return {};
}

}  // namespace

Result<std::vector<raft::Entry>> CommittedBatches(const bucket::RemoteRecords& records) {
  std::vector<raft::Entry> batches;
  for (const raft::Entry& entry : records.entries) {
    if (const Status added = AddSettled(entry, records.aborted, &batches); !added.ok()) {
      return Error{ErrorCode::kDataCorrupt,
                   "a batch in the bucket cannot be read: " + added.error().message};
    }
  }
  return batches;
}

}  // namespace jangada::server
