// JsonWriter: writes compact JSON of bounded size and depth. Numbers keep all their digits, and
// members their order. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::console {

/// UTF-8 without control characters other than tabs and line breaks, as in the page's bytes.js.
bool IsPlainText(std::string_view bytes);

class JsonWriter {
 public:
  static constexpr size_t kMaxBytes = 4 << 20;
  static constexpr int kMaxDepth = 100;

  /// `bracket`: '{' or '['. Fails beyond a bound, which ends a recursion.
  Status Open(char bracket);
  /// Fails beyond a bound.
  Status Close(char bracket);
  void Key(std::string_view name);

  /// A number, true, false, null, or any other valid JSON.
  void Literal(std::string_view json);
  /// Bytes that are not UTF-8 become U+FFFD.
  void String(std::string_view text);
  /// As a string: the text, or "hex 00 ff" if they are no plain text.
  void Bytes(std::string_view bytes);
  /// NaN and the infinities become strings.
  void Real(double number);
  void Real(float number);

  Status CheckBounds() const;
  const std::string& text() const { return text_; }

 private:
  std::string text_;
  int depth_ = 0;
  bool follows_value_ = false;
};

}  // namespace jangada::server::console
