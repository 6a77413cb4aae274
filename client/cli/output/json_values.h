// What the files that make JSON have in common. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>

namespace jangada::client::json {

using Json = nlohmann::ordered_json;

/// Indented, with a line's end.
inline std::string Document(const Json& value) {
  return value.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

/// Negative: not known, or not there.
inline Json OrNull(int64_t number) { return number < 0 ? Json() : Json(number); }
inline Json TextOrNull(const std::string& text) { return text.empty() ? Json() : Json(text); }

}  // namespace jangada::client::json
