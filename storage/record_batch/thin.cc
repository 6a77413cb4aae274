#include "storage/record_batch/thin.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/coding.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/imported.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"
#include "storage/record_batch/repack.h"

namespace jangada::storage {

Result<ThinnedBatch> ThinBatch(std::string_view batch, std::span<const int32_t> kept,
                               int32_t kept_from) {
  TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(batch));
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain, UnpackStored(batch, header, &buffer));
  RecordWalker walker(plain, header);
  ThinnedBatch thinned;
  std::string records;
  int32_t last_delta = 0;
  int64_t max_timestamp_ms = -1;
  while (true) {
    const std::string_view rest = walker.rest();
    TRY_ASSIGN(const RecordView* record, walker.Next());
    if (!record) break;
    while (!kept.empty() && kept.front() < record->offset_delta) kept = kept.subspan(1);
    const bool is_named = !kept.empty() && kept.front() == record->offset_delta;
    if (!is_named && record->offset_delta < kept_from) continue;
    records.append(rest.substr(0, rest.size() - walker.rest().size()));
    ++thinned.kept;
    last_delta = record->offset_delta;
    max_timestamp_ms = std::max(max_timestamp_ms, StampOf(header, *record));
  }
  thinned.removed = header.record_count - thinned.kept;
  if (thinned.kept == 0 || thinned.removed == 0) return thinned;
  TRY_ASSIGN(std::string bytes, Repack(batch, header.compression(), records));
  if (IsImported(bytes)) StoreBig<int32_t>(bytes.data() + kLeaderEpochAt, -1);
  StoreBig(bytes.data() + kLastOffsetDeltaAt, last_delta);
  StoreBig(bytes.data() + kRecordCountAt, thinned.kept);
  // The sparse rows were made from the old header, and must stay upper bounds.
  if (!header.log_append_time()) {
    StoreBig(bytes.data() + kMaxTimestampAt, std::min(max_timestamp_ms, header.max_timestamp_ms));
  }
  thinned.bytes = Sealed(std::move(bytes));
  return thinned;
}

}  // namespace jangada::storage
