// A message as text for a log. Since Protobuf 30, ShortDebugString begins with a link and varies
// its spaces on purpose. Pure.
#pragma once

#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>

#include <string>

namespace jangada::compat {

/// Protobuf's text format, on one line.
inline std::string OneLineText(const google::protobuf::Message& message) {
  google::protobuf::TextFormat::Printer printer;
  printer.SetSingleLineMode(true);
  std::string text;
  if (!printer.PrintToString(message, &text)) return {};
  if (text.ends_with(' ')) text.pop_back();
  return text;
}

}  // namespace jangada::compat
