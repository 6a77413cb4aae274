#include "server/console/decoder/avro_schema.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace jangada::server::console {
namespace {

using nlohmann::json;

constexpr int kMaxSchemaDepth = 200;

Error SchemaTooDeep() {
  return BadSchema("it is nested more than " + std::to_string(kMaxSchemaDepth) + " deep");
}

bool IsPrimitive(const json& name) {
  constexpr std::array<std::string_view, 8> kNames = {"null",  "boolean", "int",   "long",
                                                      "float", "double",  "bytes", "string"};
  return name.is_string() && std::ranges::count(kNames, name.get_ref<const std::string&>()) > 0;
}

bool IsRecord(const json& kind) { return kind == "record" || kind == "error"; }
bool IsNamed(const json& kind) { return IsRecord(kind) || kind == "enum" || kind == "fixed"; }

std::string FullName(const std::string& name, const std::string& space) {
  if (name.starts_with('.')) return name.substr(1);
  return space.empty() || name.find('.') != std::string::npos ? name : space + "." + name;
}

/// REQUIRES: `type` declares a record, enum or fixed.
AvroSchema::Type WithName(AvroSchema::Type type) {
  const auto space = type.json->find("namespace");
  if (space != type.json->end() && space->is_string()) type.space = space->get<std::string>();
  type.full_name = FullName(type.json->at("name").get<std::string>(), type.space);
  const size_t dot = type.full_name.rfind('.');
  type.space = dot == std::string::npos ? "" : type.full_name.substr(0, dot);
  return type;
}

}  // namespace

Status AvroSchema::Parse(std::span<const SchemaSource> sources) {
  for (const SchemaSource& source : sources) {
    documents_.push_back(
        json::parse(source.text, nullptr, /*allow_exceptions=*/false, /*ignore_comments=*/true));
    if (documents_.back().is_discarded()) return BadSchema("it is not JSON");
  }
  for (const json& document : documents_) TRY(CollectNames({.json = &document}, 0));
  TRY_ASSIGN(const json layout, LayoutOf(root(), 0));
  layout_ = layout.dump();
  return {};
}

Status AvroSchema::CollectNames(const Type& type, int depth) {
  if (depth > kMaxSchemaDepth) return SchemaTooDeep();
  const json& node = *type.json;
  if (node.is_array()) {
    for (const json& branch : node) TRY(CollectNames(type.Inner(branch), depth + 1));
  }
  if (!node.is_object()) return {};
  const json& kind = node.at("type");
  if (kind == "array") return CollectNames(type.Inner(node.at("items")), depth + 1);
  if (kind == "map") return CollectNames(type.Inner(node.at("values")), depth + 1);
  if (!IsNamed(kind)) return CollectNames(type.Inner(kind), depth + 1);
  const Type named = WithName(type);
  declared_[named.full_name] = named;
  if (!IsRecord(kind)) return {};
  for (const json& field : node.at("fields")) {
    TRY(CollectNames(named.Inner(field.at("type")), depth + 1));
  }
  return {};
}

AvroSchema::Type AvroSchema::Resolve(Type type) const {
  while (type.json->is_object()) {
    const json& kind = type.json->at("type");
    if (IsNamed(kind)) return declared_.at(WithName(type).full_name);
    if (IsPrimitive(kind) || kind == "array" || kind == "map") return type;
    type.json = &kind;
  }
  if (!type.json->is_string() || IsPrimitive(*type.json)) return type;
  const auto& name = type.json->get_ref<const std::string&>();
  auto found = declared_.find(FullName(name, type.space));
  if (found == declared_.end()) found = declared_.find(name);
  return found == declared_.end() ? type : found->second;
}

Result<json> AvroSchema::LayoutOf(const Type& unresolved, int depth) {
  if (depth > kMaxSchemaDepth) return SchemaTooDeep();
  const Type type = Resolve(unresolved);
  const json& node = *type.json;
  json layout;
  if (node.is_array()) {
    layout = json::array();
    for (const json& branch : node) {
      TRY_ASSIGN(layout.emplace_back(), LayoutOf(type.Inner(branch), depth + 1));
    }
    return layout;
  }
  const json& kind = node.is_object() ? node.at("type") : node;
  if (IsPrimitive(kind)) return kind;
  if (!node.is_object()) return BadSchema("it does not declare the type " + node.dump());
  layout["type"] = IsRecord(kind) ? json("record") : kind;
  if (!IsNamed(kind)) {
    const char* const member = kind == "array" ? "items" : "values";
    TRY_ASSIGN(layout[member], LayoutOf(type.Inner(node.at(member)), depth + 1));
    return layout;
  }
  const auto [name, is_new] =
      short_names_.try_emplace(type.full_name, "T" + std::to_string(short_names_.size()));
  if (!is_new) return json(name->second);
  layout["name"] = name->second;
  if (kind == "fixed") layout["size"] = node.at("size").get<uint32_t>();
  if (kind == "enum") layout["symbols"] = node.at("symbols").get<std::vector<std::string>>();
  if (!IsRecord(kind)) return layout;
  json& fields = layout["fields"] = json::array();
  for (const json& field : node.at("fields")) {
    json& entry = fields.emplace_back();
    entry["name"] = "f" + std::to_string(fields.size());
    TRY_ASSIGN(entry["type"], LayoutOf(type.Inner(field.at("type")), depth + 1));
  }
  // The library cannot make an array of records that have no field. A null takes no byte.
  if (fields.empty()) fields.push_back({{"name", "none"}, {"type", "null"}});
  return layout;
}

}  // namespace jangada::server::console
