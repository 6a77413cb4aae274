#include "storage/record_batch/blank.h"

#include <string>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/record_batch/layout.h"
#include "storage/record_batch/records.h"
#include "storage/record_batch/repack.h"

namespace jangada::storage {
namespace {

void AppendBlank(std::string* records, const RecordView& record) {
  std::string body(1, '\0');  // attributes
  AppendVarint(&body, record.timestamp_delta_ms);
  AppendVarint(&body, record.offset_delta);
  AppendVarint(&body, -1);  // key
  AppendVarint(&body, -1);  // value
  AppendVarint(&body, 0);   // headers
  AppendVarint(records, static_cast<int64_t>(body.size()));
  records->append(body);
}

}  // namespace

Bytes Sealed(std::string batch) {
  StoreBig(batch.data() + kBatchLengthAt, static_cast<int32_t>(batch.size() - kLengthCountsFrom));
  StoreBig(batch.data() + kCrcAt, Crc32c(std::string_view(batch).substr(kCrcCoversFrom)));
  return Bytes(std::move(batch));
}

Bytes WithoutProducer(std::string batch) {
  char* const attributes = &batch[kAttributesAt];
  StoreBig(attributes, static_cast<int16_t>(LoadBig<int16_t>(attributes) & ~kTransactionalBit));
  StoreBig<int64_t>(&batch[kProducerIdAt], kNoProducerId);
  StoreBig<int16_t>(&batch[kProducerEpochAt], -1);
  StoreBig<int32_t>(&batch[kBaseSequenceAt], -1);
  return Sealed(std::move(batch));
}

Result<std::optional<Bytes>> BlankFirstRecords(std::string_view batch, int32_t count) {
  TRY_ASSIGN(const BatchHeader header, ReadBatchHeader(batch));
  if (header.record_count == 0) return std::optional<Bytes>();
  std::string buffer;
  TRY_ASSIGN(const std::string_view plain, UnpackStored(batch, header, &buffer));
  RecordWalker walker(plain, header);
  std::string records;
  std::string_view rest = plain;
  bool changes = false;
  while (true) {
    TRY_ASSIGN(const RecordView* record, walker.Next());
    if (!record || record->offset_delta >= count) break;
    changes |= record->key || record->value || record->header_count > 0;
    AppendBlank(&records, *record);
    rest = walker.rest();
  }
  if (!changes) return std::optional<Bytes>();
  records.append(rest);
  // We write no snappy, and every client reads gzip.
  const Compression codec =
      header.compression() == Compression::kSnappy ? Compression::kGzip : header.compression();
  TRY_ASSIGN(std::string blanked, Repack(batch, codec, records));
  return std::optional(Sealed(std::move(blanked)));
}

Bytes EmptyBatch(int32_t offsets) {
  CHECK_GT(offsets, 0);
  std::string batch(kAttributesAt, '\0');
  StoreBig<int32_t>(batch.data() + kLeaderEpochAt, -1);
  batch[kMagicAt] = kMagicV2;
  AppendBig<int16_t>(&batch, 0);  // attributes
  AppendBig<int32_t>(&batch, offsets - 1);
  AppendBig<int64_t>(&batch, -1);  // first timestamp
  AppendBig<int64_t>(&batch, -1);  // greatest timestamp
  AppendBig<int64_t>(&batch, kNoProducerId);
  AppendBig<int16_t>(&batch, -1);  // producer epoch
  AppendBig<int32_t>(&batch, -1);  // first sequence
  AppendBig<int32_t>(&batch, 0);   // records
  return Sealed(std::move(batch));
}

}  // namespace jangada::storage
