// AvroSchema: an Avro schema and those that it refers to, joined into one. Avro's C library takes
// only one text, refuses some defaults that registries accept, and forgets logical types; so it is
// given only the layout, and the rest is looked up here. Runs in the decoder process.
#pragma once

#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/console/decoder/value_reader.h"

namespace jangada::server::console {

class AvroSchema {
 public:
  /// A type as its schema declares it, with the namespace of the names in it.
  struct Type {
    const nlohmann::json* json = nullptr;
    std::string space;
    std::string full_name;  // of a record, enum or fixed

    /// A type that is declared inside this one.
    Type Inner(const nlohmann::json& inner) const { return {.json = &inner, .space = space}; }
  };

  /// Call it once. May throw nlohmann's exceptions, for members of the wrong type.
  Status Parse(std::span<const SchemaSource> sources);

  /// The schema for Avro's library.
  const std::string& layout() const { return layout_; }
  Type root() const { return Resolve({.json = &documents_.back()}); }
  /// Follows names and {"type": ...} to the declaration.
  Type Resolve(Type type) const;

 private:
  Status CollectNames(const Type& type, int depth);
  Result<nlohmann::json> LayoutOf(const Type& unresolved, int depth);

  std::vector<nlohmann::json> documents_;
  std::map<std::string, Type> declared_;            // by full name
  std::map<std::string, std::string> short_names_;  // in the layout, by full name
  std::string layout_;
};

}  // namespace jangada::server::console
