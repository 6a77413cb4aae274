// The files of page/, which embed.cmake compiles into the program. Any thread.
#pragma once

#include <string_view>

namespace jangada::server::console {

/// The text of a file, such as "index.html"; empty if there is none of that name.
std::string_view PageFile(std::string_view name);

}  // namespace jangada::server::console
