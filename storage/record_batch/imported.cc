#include "storage/record_batch/imported.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "base/coding.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"

namespace jangada::storage {
namespace {

struct RecordsFound {
  int32_t last_delta = 0;
  int64_t max_timestamp_ms = -1;
};

Result<RecordsFound> WalkRecords(std::string_view batch, const BatchHeader& header) {
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain, UnpackStored(batch, header, &buffer));
  RecordWalker walker(plain, header);
  RecordsFound found;
  for (;;) {
    TRY_ASSIGN(const RecordView* record, walker.Next());
    if (record == nullptr) return found;
    found.last_delta = record->offset_delta;
    found.max_timestamp_ms = std::max(found.max_timestamp_ms, StampOf(header, *record));
  }
}

}  // namespace

Result<std::optional<ImportedBatch>> ImportBatch(std::string_view batch) {
  TRY_ASSIGN(const BatchHeader header, CheckFrame(batch));
  if (header.control() || header.compression() > Compression::kZstd ||
      header.last_offset_delta == std::numeric_limits<int32_t>::max()) {
    return Error{ErrorCode::kInvalidArgument,
                 "the batch is a transaction's marker, or has an unknown compression or size"};
  }
  if (header.record_count == 0) return std::optional<ImportedBatch>();
  TRY_ASSIGN(const RecordsFound found, WalkRecords(batch, header));
  std::string bytes(batch);
  StoreBig(&bytes[kLeaderEpochAt], kImportedEpoch);
  StoreBig(&bytes[kLastOffsetDeltaAt], found.last_delta);
  if (!header.log_append_time()) StoreBig(&bytes[kMaxTimestampAt], found.max_timestamp_ms);
  return std::optional(ImportedBatch{.base_offset = header.base_offset,
                                     .offsets = found.last_delta + 1,
                                     .bytes = WithoutProducer(std::move(bytes))});
}

Bytes ImportedHole(int32_t offsets) {
  std::string batch = EmptyBatch(offsets).ToString();
  StoreBig(&batch[kLeaderEpochAt], kImportedEpoch);
  return Bytes(std::move(batch));
}

bool IsImported(std::string_view batch) {
  return batch.size() >= kBatchHeaderSize &&
         LoadBig<int32_t>(batch.data() + kLeaderEpochAt) == kImportedEpoch;
}

bool IsImportedHole(std::string_view batch) {
  return batch.size() == kBatchHeaderSize && IsImported(batch);
}

}  // namespace jangada::storage
