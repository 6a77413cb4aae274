// What the files with the options' rows share. Pure.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "server/config/config_table.h"

namespace jangada::server {

inline constexpr int64_t kHourMs = 3600 * 1000;

/// The field's accessor, of the type that the variant knows it by.
#define FIELD(path) +[](Config& c) -> auto& { return c.path; }

inline Option OneOf(Option option, std::vector<const char*> words) {
  option.allowed = std::move(words);
  return option;
}

std::vector<Option> TlsRows();
std::vector<Option> SecurityRows();
std::vector<Option> OidcRows();

}  // namespace jangada::server
