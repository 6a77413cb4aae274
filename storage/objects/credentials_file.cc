#include "storage/objects/credentials_file.h"

#include <strings.h>

#include <algorithm>

#include "base/invalid.h"
#include "base/printable.h"

namespace jangada::storage {
namespace {

std::string_view WithoutBlanks(std::string_view text) {
  for (size_t size = 0; size != text.size();) {
    size = text.size();
    for (const std::string_view blank : {" ", "\t", "\u00a0"}) {
      if (text.starts_with(blank)) text.remove_prefix(blank.size());
      if (text.ends_with(blank)) text.remove_suffix(blank.size());
    }
  }
  return text;
}

/// Without a comment behind it and without quotes.
std::string_view BareValue(std::string_view text) {
  text = WithoutBlanks(text);
  if (text.starts_with('"') || text.starts_with('\'')) {
    if (const size_t end = text.find(text.front(), 1); end != std::string_view::npos) {
      return text.substr(1, end - 1);
    }
  }
  for (const char* comment : {" #", " ;", "\t#", "\t;"}) text = text.substr(0, text.find(comment));
  return WithoutBlanks(text);
}

/// AWS's config file writes `[profile NAME]`.
std::string_view SectionName(std::string_view line) {
  constexpr std::string_view kWord = "profile ";
  const std::string_view name = WithoutBlanks(line.substr(1, line.find(']') - 1));
  return name.starts_with(kWord) ? WithoutBlanks(name.substr(kWord.size())) : name;
}

}  // namespace

Result<Credentials> ParseCredentialsFile(std::string_view text, const std::string& profile) {
  Credentials credentials;
  std::string_view section = "default";
  while (!text.empty()) {
    const size_t end = std::min(text.find_first_of("\r\n"), text.size());
    const std::string_view line = WithoutBlanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.starts_with('[')) section = SectionName(line);
    const size_t separator = line.find_first_of("=:");
    if (section != profile || separator == std::string_view::npos) continue;
    const std::string name(WithoutBlanks(line.substr(0, separator)));
    const auto is = [&name](const char* known) { return strcasecmp(name.c_str(), known) == 0; };
    const std::string_view value = BareValue(line.substr(separator + 1));
    if (is("aws_access_key_id")) credentials.access_key_id = value;
    if (is("aws_secret_access_key")) credentials.secret_access_key = value;
    if (is("aws_session_token")) credentials.session_token = value;
  }
  if (credentials.IsWellFormed()) return credentials;
  return Invalid("needs the lines aws_access_key_id = ID and aws_secret_access_key = KEY below [" +
                 Printable(profile) + "]; AWS_PROFILE chooses another section");
}

}  // namespace jangada::storage
