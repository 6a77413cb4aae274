// Strict reading of YAML: whatever the library would drop or guess silently is an error that names
// its line. Values go through the command line's parsers. All errors are kInvalidArgument. Pure.
#pragma once

#include <yaml-cpp/yaml.h>

#include <string>
#include <vector>

#include "client/cli/parser/command.h"

namespace jangada::client::apply {

/// A key of a map with its value, or an item of a list with the list's key.
struct Field {
  std::string key;
  YAML::Node value;
  int line = 1;
};

/// The error, with "line 7: " before its sentence.
Error AtLine(int line, const Error& error);

/// The only document of `text`.
Result<Field> ParseDocument(const std::string& text);

/// Of a map, in the file's order. An empty value counts as an empty map.
Result<std::vector<Field>> FieldsOf(const Field& map);
/// Of a list. An empty value counts as an empty list.
Result<std::vector<Field>> ItemsOf(const Field& list);
/// Of a single value.
Result<std::string> TextOf(const Field& field);

/// `known` are the keys that would have been right.
Error UnknownKey(const Field& field, const std::vector<std::string>& known);

/// Reads each key of the map into the option of that name. An option that is a list takes one value
/// or a list. Returns the fields of `nested`, a key whose value is a map, if there is one.
Result<std::vector<Field>> ReadOptions(const Field& map, const std::vector<Option>& options,
                                       const std::string& nested = "");

}  // namespace jangada::client::apply
