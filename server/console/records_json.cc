// Writes a field that has presence only if it is set, and any other always.
#include "server/console/records_json.h"

#include <nlohmann/json.hpp>
#include <string_view>

#include "base/base64.h"

namespace jangada::server::console {
namespace {

/// With a comma behind it. `text` needs no escapes.
void AppendField(std::string_view name, std::string_view text, std::string& json) {
  json.append(1, '"').append(name).append("\":\"").append(text).append("\",");
}

void RemoveLastComma(std::string& json) {
  if (json.ends_with(',')) json.pop_back();
}

void AppendHeader(const v1::RecordHeader& header, std::string& json) {
  using Json = nlohmann::json;
  json += '{';
  if (header.has_value()) AppendField("value", Base64(header.value()), json);
  AppendField("raw_key", Base64(header.raw_key()), json);
  json += "\"key\":";
  json += Json(header.key()).dump(-1, ' ', false, Json::error_handler_t::replace);
  json += "},";
}

void AppendRecord(const v1::Record& record, std::string& json) {
  json += '{';
  if (record.has_key()) AppendField("key", Base64(record.key()), json);
  if (record.has_value()) AppendField("value", Base64(record.value()), json);
  json += "\"headers\":[";
  for (const v1::RecordHeader& header : record.headers()) AppendHeader(header, json);
  RemoveLastComma(json);
  json += "],";
  if (record.has_timestamp_ms()) {
    AppendField("timestamp_ms", std::to_string(record.timestamp_ms()), json);
  }
  AppendField("offset", std::to_string(record.offset()), json);
  RemoveLastComma(json);
  json += "},";
}

}  // namespace

std::string RecordsJson(const v1::FetchResponse& response) {
  std::string json;
  for (const v1::Record& record : response.records()) AppendRecord(record, json);
  RemoveLastComma(json);
  return json;
}

}  // namespace jangada::server::console
