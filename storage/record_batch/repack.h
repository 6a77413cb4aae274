// Repacking: compresses a batch for its topic, or what is left of a stored batch. The producer of
// that one may have compressed it far better than the usual settings do, and a batch that grows
// beyond a message between nodes could never be replicated. Plain functions; any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::storage {

/// Twice what a producer may send, and half of a message between nodes.
inline constexpr size_t kMaxRepackedBytes = 32 << 20;

/// The header of `batch`, followed by `records` in that codec; not yet sealed. Where they would
/// exceed kMaxRepackedBytes in it, the codec becomes zstd. kRecordTooLarge: that does not help.
Result<std::string> Repack(std::string_view batch, Compression codec, std::string_view records);

/// `batch` with its records in that codec, or as it is if that makes it no smaller.
/// REQUIRES: `batch` is valid and not compressed.
Bytes CompressedIfSmaller(Bytes batch, Compression codec);

}  // namespace jangada::storage
