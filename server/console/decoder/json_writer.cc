#include "server/console/decoder/json_writer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <nlohmann/json.hpp>

#include "base/utf8.h"

namespace jangada::server::console {

bool IsPlainText(std::string_view bytes) {
  const auto is_control = [](unsigned char byte) {
    return byte == 0x7f || (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r');
  };
  return std::ranges::none_of(bytes, is_control) && IsUtf8(bytes);
}

Status JsonWriter::Open(char bracket) {
  Literal({&bracket, 1});
  follows_value_ = false;
  ++depth_;
  return CheckBounds();
}

Status JsonWriter::Close(char bracket) {
  text_ += bracket;
  follows_value_ = true;
  --depth_;
  return CheckBounds();
}

void JsonWriter::Key(std::string_view name) {
  String(name);
  text_ += ':';
  follows_value_ = false;
}

void JsonWriter::Literal(std::string_view json) {
  if (follows_value_) text_ += ',';
  text_ += json;
  follows_value_ = true;
}

void JsonWriter::String(std::string_view text) {
  if (text_.size() > kMaxBytes) return;  // a long name may be repeated for each byte of a value
  Literal(nlohmann::json(ToUtf8(text)).dump());
}

void JsonWriter::Bytes(std::string_view bytes) {
  if (IsPlainText(bytes)) return String(bytes);
  constexpr char kDigits[] = "0123456789abcdef";
  std::string hex = "hex";
  for (const unsigned char byte : bytes) hex.append({' ', kDigits[byte >> 4], kDigits[byte & 15]});
  String(hex);
}

void JsonWriter::Real(double number) {
  if (std::isfinite(number)) return Literal(fmt::to_string(number));
  if (std::isnan(number)) return String("NaN");
  String(number > 0 ? "Infinity" : "-Infinity");
}

void JsonWriter::Real(float number) {
  std::isfinite(number) ? Literal(fmt::to_string(number)) : Real(static_cast<double>(number));
}

Status JsonWriter::CheckBounds() const {
  if (depth_ > kMaxDepth) {
    return Error{ErrorCode::kRecordTooLarge,
                 fmt::format("it is nested more than {} deep", kMaxDepth)};
  }
  if (text_.size() > kMaxBytes) {
    return Error{ErrorCode::kRecordTooLarge,
                 fmt::format("its text is longer than {} MiB", kMaxBytes >> 20)};
  }
  return {};
}

}  // namespace jangada::server::console
