// Passwords come from a file or from the terminal, never from arguments or the environment, which
// other processes can see. A password is one line of UTF-8; errors never quote it. Blocks.
#pragma once

#include <string>

#include "base/result.h"

namespace jangada::client {

/// The file may be a pipe; "-" is standard input. Line ends at its end are dropped, spaces are not.
/// Errors call the content `noun`.
Result<std::string> ReadPasswordFile(const std::string& path, const std::string& noun = "password");

/// Asks on the controlling terminal, without echo. kFailedPrecondition: there is none.
Result<std::string> PromptPassword(const std::string& prompt);

}  // namespace jangada::client
