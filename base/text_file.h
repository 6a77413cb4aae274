// Small files of text that a person or another program has saved. Text is UTF-8. Any thread.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada {

/// U+FEFF in UTF-8: what Windows puts before a text to say that it is UTF-8.
inline constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";

/// Without a byte order mark, and with '\n' as each line's end. kInvalidArgument, in a sentence
/// that begins with `name`: the bytes are not UTF-8, or hold a zero.
Result<std::string> DecodeText(std::string_view bytes, const std::string& name);

/// The file as DecodeText gives it; blocks. kInvalidArgument also if it is no regular file that may
/// be read, or has more than `max_bytes`.
Result<std::string> ReadTextFile(const std::string& path, size_t max_bytes);

}  // namespace jangada
