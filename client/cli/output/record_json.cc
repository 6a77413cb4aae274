// json::Record: the line that `consume -o json` prints for each record. It is written directly,
// because a tree of JSON values costs several times as much as fetching the record. Pure.
#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/base64.h"
#include "base/utf8.h"
#include "client/cli/output/json.h"
#include "client/cli/output/json_values.h"

namespace jangada::client::json {
namespace {

/// For the names of a line's fields, its numbers, and a few escapes.
constexpr size_t kUsualLineOverheadBytes = 256;

/// RFC 8259, section 7.
constexpr auto kNeedsEscape = [] {
  std::array<bool, 256> needs{};
  std::fill_n(needs.begin(), ' ', true);
  needs['"'] = needs['\\'] = true;
  return needs;
}();

/// With quotes, and with U+FFFD for what is not UTF-8.
std::string QuotedByLibrary(const std::string& text) {
  return Json(text).dump(-1, ' ', false, Json::error_handler_t::replace);
}

/// The library spells the escapes, so that they are those of all other output.
const std::string& EscapeOf(char byte) {
  static const auto escapes = [] {
    std::array<std::string, '\\' + 1> spelled;
    for (size_t i = 0; i < spelled.size(); ++i) {
      if (!kNeedsEscape[i]) continue;
      const std::string quoted = QuotedByLibrary(std::string(1, static_cast<char>(i)));
      spelled[i] = quoted.substr(1, quoted.size() - 2);
    }
    return spelled;
  }();
  return escapes[static_cast<uint8_t>(byte)];
}

/// REQUIRES: `text` is UTF-8.
void AppendQuoted(std::string& line, std::string_view text) {
  const auto needs_escape = [](char byte) { return kNeedsEscape[static_cast<uint8_t>(byte)]; };
  line += '"';
  for (;;) {
    const auto plain =
        static_cast<size_t>(std::find_if(text.begin(), text.end(), needs_escape) - text.begin());
    line += text.substr(0, plain);
    if (plain == text.size()) break;
    line += EscapeOf(text[plain]);
    text.remove_prefix(plain + 1);
  }
  line += '"';
}

/// False: it is not UTF-8, and was written with replacement characters.
bool AppendName(std::string& line, const std::string& name) {
  if (!IsUtf8(name)) {
    line += QuotedByLibrary(name);
    return false;
  }
  AppendQuoted(line, name);
  return true;
}

void AppendInteger(std::string& line, int64_t number) {
  std::array<char, 20> digits{};
  const char* const end = std::to_chars(digits.begin(), digits.end(), number).ptr;
  line.append(digits.data(), static_cast<size_t>(end - digits.data()));
}

void AppendBase64Field(std::string& line, std::string_view field, std::string_view bytes) {
  line.append(",\"").append(field).append("_base64\":\"").append(Base64(bytes)) += '"';
}

/// `field`: text or null; or, for other bytes, `field`_base64.
void AppendBytesField(std::string& line, std::string_view field,
                      const std::optional<std::string>& bytes) {
  if (bytes && !IsUtf8(*bytes)) return AppendBase64Field(line, field, *bytes);
  line.append(",\"").append(field).append("\":");
  if (bytes) return AppendQuoted(line, *bytes);
  line += "null";
}

}  // namespace

std::string Record(const TopicPartition& where, const jangada::Record& record) {
  const size_t value_bytes = record.value ? record.value->size() : 0;
  std::string line;
  line.reserve(kUsualLineOverheadBytes + value_bytes + value_bytes / 8);
  line += R"({"topic":)";
  AppendName(line, where.topic);
  line += R"(,"partition":)";
  AppendInteger(line, where.partition);
  line += R"(,"offset":)";
  AppendInteger(line, record.offset);
  line += R"(,"timestamp_ms":)";
  AppendInteger(line, record.timestamp_ms);
  AppendBytesField(line, "key", record.key);
  AppendBytesField(line, "value", record.value);
  line += R"(,"headers":[)";
  for (const RecordHeader& header : record.headers) {
    if (&header != record.headers.data()) line += ',';
    line += R"({"name":)";
    if (!AppendName(line, header.key)) AppendBase64Field(line, "name", header.key);
    AppendBytesField(line, "value", header.value);
    line += '}';
  }
  line += "]}\n";
  return line;
}

}  // namespace jangada::client::json
