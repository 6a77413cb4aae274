// The variables of the environment.
#pragma once

#include <cstdlib>
#include <optional>
#include <string>

namespace jangada::client {

inline std::optional<std::string> FromEnvironment(const std::string& name) {
  const char* value = std::getenv(name.c_str());
  return value == nullptr ? std::nullopt : std::optional<std::string>(value);
}

}  // namespace jangada::client
