#include "storage/record_batch/repack.h"

#include <algorithm>
#include <cstdint>

#include "base/coding.h"
#include "storage/record_batch/blank.h"
#include "storage/record_batch/codec.h"
#include "storage/record_batch/layout.h"

namespace jangada::storage {
namespace {

constexpr int16_t kCodecBits = 7;
/// Up to this size, growth is not worth a second try.
constexpr size_t kHarmlessBytes = 1 << 20;
/// Every decoder should have a window of 8 MiB (RFC 8878, 3.1.1.1.2); libzstd has 128 MiB.
constexpr int kPortableWindowLog = 23;
constexpr int kLargestWindowLog = 27;

/// A new string, since the codecs leave as much spare room as the records took before.
std::string WithPackedRecords(std::string_view batch, Compression codec, std::string_view packed) {
  std::string joined;
  joined.reserve(kBatchHeaderSize + packed.size());
  joined.append(batch.substr(0, kBatchHeaderSize)).append(packed);
  const auto attributes = LoadBig<int16_t>(joined.data() + kAttributesAt);
  StoreBig(joined.data() + kAttributesAt,
           static_cast<int16_t>((attributes & ~kCodecBits) | static_cast<int>(codec)));
  return joined;
}

}  // namespace

Result<std::string> Repack(std::string_view batch, Compression codec, std::string_view records) {
  TRY_ASSIGN(std::string packed, CompressAgain(codec, records));
  const size_t most = std::max(kMaxRepackedBytes, batch.size());
  // Old clients read no zstd, so another codec is left only where it must be.
  const size_t wanted =
      codec == Compression::kZstd ? std::clamp(2 * batch.size(), kHarmlessBytes, most) : most;
  if (packed.size() > wanted) {
    codec = Compression::kZstd;
    TRY_ASSIGN(packed, CompressWithWindow(records, kPortableWindowLog));
  }
  if (packed.size() > most) {
    TRY_ASSIGN(packed, CompressWithWindow(records, kLargestWindowLog));
  }
  if (packed.size() > most) {
    return Error{ErrorCode::kRecordTooLarge,
                 "what is left of a batch would take " + std::to_string(packed.size()) +
                     " bytes, which is too much to replicate; write its keys again"};
  }
  return WithPackedRecords(batch, codec, packed);
}

Bytes CompressedIfSmaller(Bytes batch, Compression codec) {
  const std::string_view records = batch.view().substr(kBatchHeaderSize);
  const Result<std::string> packed = CompressAgain(codec, records);
  if (!packed.ok() || packed->size() >= records.size()) return batch;
  return Sealed(WithPackedRecords(batch.view(), codec, *packed));
}

}  // namespace jangada::storage
