#include "client/mirror/source/properties.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <set>
#include <vector>

namespace jangada::client::mirror {
namespace {

constexpr std::string_view kPropertyBlanks = " \t\f\n";

std::string_view WithoutLeadingBlanks(std::string_view text) {
  return text.substr(std::min(text.find_first_not_of(kPropertyBlanks), text.size()));
}

using Keys = std::set<std::string_view>;

std::string_view KeyOf(std::string_view line) {
  return line.substr(0, line.find_first_of("=: \t\f"));
}

/// Without comments, and with continued lines joined.
std::vector<std::string> LogicalLines(std::string_view text, const Keys& literal) {
  std::vector<std::string> lines;
  bool continues = false;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = WithoutLeadingBlanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (!continues && (line.empty() || line.starts_with('#') || line.starts_with('!'))) continue;
    if (!continues) lines.emplace_back();
    const size_t backslashes = line.size() - (line.find_last_not_of('\\') + 1);
    continues = backslashes % 2 == 1 && (continues || !literal.contains(KeyOf(line)));
    if (continues) line.remove_suffix(1);
    lines.back() += line;
  }
  return lines;
}

void AppendAsUtf8(uint32_t code, std::string& out) {
  const auto add = [&out](uint32_t byte) { out += static_cast<char>(byte); };
  if (code < 0x80) return add(code);
  if (code < 0x800) {
    add(0xc0 | code >> 6);
  } else {
    add(0xe0 | code >> 12);
    add(0x80 | (code >> 6 & 0x3f));
  }
  add(0x80 | (code & 0x3f));
}

std::string Unescaped(std::string_view text) {
  constexpr std::string_view kLetters = "tnrf";
  constexpr std::string_view kMeanings = "\t\n\r\f";
  constexpr size_t kHexDigits = 4;
  std::string out;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '\\' || i + 1 == text.size()) {
      out += text[i];
      continue;
    }
    const char letter = text[++i];
    const std::string_view digits = text.substr(i + 1, kHexDigits);
    uint32_t code = 0;
    if (letter == 'u' && digits.size() == kHexDigits &&
        std::from_chars(digits.begin(), digits.end(), code, 16).ptr == digits.end()) {
      AppendAsUtf8(code, out);
      i += kHexDigits;
    } else {
      const size_t known = kLetters.find(letter);
      out += known == std::string_view::npos ? letter : kMeanings[known];
    }
  }
  return out;
}

/// Takes a word, or a text in quotes, from the front of `rest`.
std::string TakeJaasToken(std::string_view& rest) {
  const char quote = rest.front();
  if (quote != '"' && quote != '\'') {
    const size_t end = std::clamp<size_t>(rest.find_first_of(" \t\n=;"), 1, rest.size());
    std::string word(rest.substr(0, end));
    rest.remove_prefix(end);
    return word;
  }
  size_t end = 1;
  while (end < rest.size() && rest[end] != quote) end += rest[end] == '\\' ? 2U : 1U;
  std::string text = Unescaped(rest.substr(1, end - 1));
  rest.remove_prefix(std::min(end + 1, rest.size()));
  return text;
}

/// In the values of the keys `literal`, a backslash stands for itself.
Properties ParseLines(std::string_view text, const Keys& literal) {
  Properties properties;
  for (const std::string& line : LogicalLines(text, literal)) {
    const std::string_view key = KeyOf(line);
    std::string_view value = WithoutLeadingBlanks(std::string_view(line).substr(key.size()));
    if (value.starts_with('=') || value.starts_with(':')) value.remove_prefix(1);
    value = WithoutLeadingBlanks(value);
    value = value.substr(0, value.find_last_not_of(kPropertyBlanks) + 1);
    properties[std::string(key)] = literal.contains(key) ? std::string(value) : Unescaped(value);
  }
  return properties;
}

}  // namespace

Properties ParseProperties(std::string_view text) {
  Keys literal = {"sasl.username", "sasl.password", "ssl.ca.location", "ssl.certificate.location",
                  "ssl.key.location"};
  const bool is_of_librdkafka = std::ranges::any_of(
      ParseLines(text, literal), [&](const auto& one) { return literal.contains(one.first); });
  if (is_of_librdkafka) literal.insert({"ssl.key.password", "ssl.keystore.password"});
  return ParseLines(text, literal);
}

std::string FirstOf(const Properties& properties, std::initializer_list<const char*> keys) {
  for (const char* key : keys) {
    if (const auto found = properties.find(key); found != properties.end()) return found->second;
  }
  return {};
}

std::optional<std::string> JaasOption(std::string_view jaas, std::string_view name) {
  std::vector<std::string> tokens;
  while (!(jaas = WithoutLeadingBlanks(jaas)).empty()) tokens.push_back(TakeJaasToken(jaas));
  for (size_t i = 0; i + 2 < tokens.size(); ++i) {
    if (tokens[i] == name && tokens[i + 1] == "=") return tokens[i + 2];
  }
  return std::nullopt;
}

}  // namespace jangada::client::mirror
