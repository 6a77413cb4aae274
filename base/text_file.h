// Reads a small file that a person or another program has saved. It blocks; any thread.
#pragma once

#include <cstddef>
#include <string>

#include "base/result.h"

namespace jangada {

/// The file as SavedText gives it. kInvalidArgument: it is no regular file of text that may be
/// read, or it has more than `max_bytes`.
Result<std::string> ReadTextFile(const std::string& path, size_t max_bytes);

}  // namespace jangada
