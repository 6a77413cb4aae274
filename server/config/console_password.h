// The console's password. It is not part of Config, whose values clients can ask for.
#pragma once

#include <string>

#include "base/result.h"
#include "server/config/config.h"

namespace jangada::server {

/// The one line of console.password_file; empty if there is no such option or no console. An error
/// begins with the option's name and never quotes the file's contents.
Result<std::string> ReadConsolePassword(const Config::Console& console);

}  // namespace jangada::server
