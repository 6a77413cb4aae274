#include "client/cli/input/json_records.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/utf8.h"
#include "client/cli/parser/suggest.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using InputJson = nlohmann::json;
using Names = std::vector<std::string>;
using OptionalBytes = std::optional<std::string>;

constexpr size_t kMaxShownBytes = 64;

std::string Quoted(const std::string& name) { return '"' + name + '"'; }

Status CheckFields(const InputJson& object, const char* what, const Names& known) {
  for (auto field = object.begin(); field != object.end(); ++field) {
    if (std::find(known.begin(), known.end(), field.key()) != known.end()) continue;
    const std::string name = CutText(field.key(), kMaxShownBytes);
    const std::string meant = ClosestTo(name, known);
    return Invalid(std::string(what) + " has no field " + Quoted(name) + "; use " +
                   (meant.empty() ? "only " + Joined(known, ", ") : Quoted(meant)));
  }
  return {};
}

/// nullptr: it is absent or null.
const InputJson* Find(const InputJson& object, const std::string& name) {
  const auto field = object.find(name);
  return field == object.end() || field->is_null() ? nullptr : &*field;
}

/// Of the field `name`, or `name`_base64.
Result<OptionalBytes> BytesOf(const InputJson& object, const std::string& name) {
  const std::string encoded_name = name + "_base64";
  const InputJson* text = Find(object, name);
  const InputJson* encoded = Find(object, encoded_name);
  if (text != nullptr && encoded != nullptr) {
    return Invalid(Quoted(name) + " and " + Quoted(encoded_name) +
                   " exclude each other; give one of them");
  }
  if (encoded != nullptr) {
    OptionalBytes bytes;
    if (encoded->is_string()) bytes = FromBase64(encoded->get_ref<const std::string&>());
    if (bytes) return bytes;
    return Invalid(Quoted(encoded_name) + " is not base64; write it as `base64 -w0` does");
  }
  if (text == nullptr) return OptionalBytes();
  if (text->is_string()) return OptionalBytes(text->get<std::string>());
  return Invalid(Quoted(name) +
                 " must be a string or null; jq's tojson makes a string of any JSON");
}

/// nullopt: it is absent or null.
Result<std::optional<int64_t>> IntegerOf(const InputJson& object, const std::string& name) {
  const InputJson* field = Find(object, name);
  if (field == nullptr) return std::optional<int64_t>();
  const bool too_large = field->is_number_unsigned() && field->get<uint64_t>() > INT64_MAX;
  if (field->is_number_integer() && !too_large) return std::optional(field->get<int64_t>());
  return Invalid(Quoted(name) + " must be a 64-bit integer, without quotes or a decimal point");
}

Result<std::vector<RecordHeader>> ReadHeaders(InputJson& list) {
  static const Names kFields = {"name", "name_base64", "value", "value_base64"};
  constexpr const char* kShape = R"("headers" must be like [{"name": "n", "value": "v"}])";
  if (!list.is_array() && !list.is_null()) return Invalid(kShape);
  std::vector<RecordHeader> headers;
  for (InputJson& header : list) {
    if (!header.is_object()) return Invalid(kShape);
    TRY(CheckFields(header, "a header", kFields));
    // Beside the exact bytes, consume writes a readable form of a name that is not UTF-8.
    if (Find(header, "name_base64") != nullptr) header.erase("name");
    TRY_ASSIGN(OptionalBytes name, BytesOf(header, "name"));
    if (!name) return Invalid(kShape);
    TRY_ASSIGN(OptionalBytes value, BytesOf(header, "value"));
    headers.push_back({*std::move(name), std::move(value)});
  }
  return headers;
}

Error NoObject(std::string_view line) {
  if (!IsUtf8(line)) return Invalid("it is not UTF-8; convert the input with iconv");
  if (line.starts_with('[')) {
    return Invalid("it is a list; give one object a line, as `jq -c '.[]'` writes them");
  }
  return Invalid(
      "it is not one complete JSON object; give one a line, as `jangada consume -o json` and `jq "
      "-c` write them");
}

}  // namespace

Result<PlacedRecord> ParseJsonRecord(std::string_view line) {
  static const Names kFields = {"key",          "key_base64", "value", "value_base64", "headers",
                                "timestamp_ms", "partition",  "topic", "offset"};
  InputJson object = InputJson::parse(line, nullptr, /*allow_exceptions=*/false);
  // The parser takes a zero byte for the end, and would drop what follows.
  if (!object.is_object() || line.find('\0') != line.npos) return NoObject(line);
  TRY(CheckFields(object, "a record", kFields));
  if (!object.contains("value") && !object.contains("value_base64")) {
    return Invalid(R"(it has no "value"; give a string, or null for a tombstone)");
  }
  PlacedRecord placed;
  TRY_ASSIGN(placed.record.key, BytesOf(object, "key"));
  TRY_ASSIGN(placed.record.value, BytesOf(object, "value"));
  TRY_ASSIGN(placed.record.headers, ReadHeaders(object["headers"]));
  TRY_ASSIGN(const std::optional<int64_t> timestamp_ms, IntegerOf(object, "timestamp_ms"));
  placed.record.timestamp_ms = timestamp_ms.value_or(0);
  TRY_ASSIGN(const std::optional<int64_t> partition, IntegerOf(object, "partition"));
  if (!partition) return placed;
  if (*partition < 0 || *partition > INT32_MAX) {
    return Invalid(R"("partition" is out of range; count from 0, or leave it out)");
  }
  placed.partition = static_cast<int32_t>(*partition);
  return placed;
}

}  // namespace jangada::client
