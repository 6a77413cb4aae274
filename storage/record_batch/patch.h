// Patches: bytes that are compressed against an earlier version of themselves, with zstd's prefix
// mode. Plain functions; any thread.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::storage {

/// kRecordTooLarge: a version has more than 64 MiB.
Result<std::string> MakePatch(std::string_view base, std::string_view now);
/// kDataCorrupt: the patch is damaged, or was made against other bytes.
Result<std::string> ApplyPatch(std::string_view base, std::string_view patch);

}  // namespace jangada::storage
