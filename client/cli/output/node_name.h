// A node, as sentences name it. Pure.
#pragma once

#include <cstdint>
#include <string>

namespace jangada::client {

inline std::string Name(int32_t node) { return "node " + std::to_string(node); }

}  // namespace jangada::client
