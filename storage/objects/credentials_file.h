// Reads AWS's shared credentials file: `[profile]` lines, and `name = value` lines below them.
// Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/objects/credentials.h"

namespace jangada::storage {

/// Keys before the first section belong to the profile "default". Lines that it does not know are
/// skipped. An error continues a sentence about the file, and quotes none of it.
Result<Credentials> ParseCredentialsFile(std::string_view text, const std::string& profile);

}  // namespace jangada::storage
