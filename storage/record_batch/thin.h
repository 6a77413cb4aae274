// Thinned batches: what compaction leaves of a batch. Plain functions; any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace jangada::storage {

struct ThinnedBatch {
  Bytes bytes;  // empty: no record is left, or none was removed
  int32_t kept = 0;
  int32_t removed = 0;
};

/// The batch with only the records at the ascending offset deltas `kept`, and all from `kept_from`
/// on. They are copied byte for byte. Base timestamp and producer stay, and the codec as Repack
/// says. The header's last offset delta becomes the last survivor's, so a reader never meets an
/// empty end. An imported batch loses its mark. REQUIRES: the batch holds records.
Result<ThinnedBatch> ThinBatch(std::string_view batch, std::span<const int32_t> kept,
                               int32_t kept_from);

}  // namespace jangada::storage
