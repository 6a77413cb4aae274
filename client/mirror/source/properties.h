// Reads the files of properties that Kafka's tools take. Pure.
#pragma once

#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace jangada::client::mirror {

using Properties = std::map<std::string, std::string>;

/// As java.util.Properties reads them: comments, continued lines, escapes, and `=`, `:` or a blank
/// behind the key. Blanks around a value are dropped, as Kafka does.
/// librdkafka knows no escapes, so its user names, passwords and paths are taken as they are.
Properties ParseProperties(std::string_view text);

/// The value of the first of these keys that is there; else empty.
std::string FirstOf(const Properties& properties, std::initializer_list<const char*> keys);

/// The value of `name=...` in a JAAS configuration, with or without quotes.
std::optional<std::string> JaasOption(std::string_view jaas, std::string_view name);

}  // namespace jangada::client::mirror
