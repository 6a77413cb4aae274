#include "storage/objects/credentials_file.h"

#include "base/invalid.h"
#include "base/printable.h"
#include "base/text.h"

namespace jangada::storage {
namespace {

/// Without a comment behind it and without quotes.
std::string_view BareValue(std::string_view text) {
  text = Trimmed(text);
  if (text.starts_with('"') || text.starts_with('\'')) {
    if (const size_t end = text.find(text.front(), 1); end != std::string_view::npos) {
      return text.substr(1, end - 1);
    }
  }
  for (const char* comment : {" #", " ;", "\t#", "\t;"}) text = text.substr(0, text.find(comment));
  return Trimmed(text);
}

/// AWS's config file writes `[profile NAME]`.
std::string_view SectionName(std::string_view line) {
  constexpr std::string_view kWord = "profile ";
  const std::string_view name = Trimmed(line.substr(1, line.find(']') - 1));
  return name.starts_with(kWord) ? Trimmed(name.substr(kWord.size())) : name;
}

}  // namespace

Result<Credentials> ParseCredentialsFile(std::string_view text, const std::string& profile) {
  Credentials credentials;
  std::string_view section = "default";
  for (const std::string_view written : SplitIntoViews(text, '\n')) {
    const std::string_view line = Trimmed(written);
    if (line.starts_with('[')) section = SectionName(line);
    const size_t separator = line.find_first_of("=:");
    if (section != profile || separator == std::string_view::npos) continue;
    const std::string name = LowerCase(Trimmed(line.substr(0, separator)));
    const std::string_view value = BareValue(line.substr(separator + 1));
    if (name == "aws_access_key_id") credentials.access_key_id = value;
    if (name == "aws_secret_access_key") credentials.secret_access_key = value;
    if (name == "aws_session_token") credentials.session_token = value;
  }
  if (credentials.IsWellFormed()) return credentials;
  return Invalid("needs the lines aws_access_key_id = ID and aws_secret_access_key = KEY below [" +
                 Printable(profile) + "]; AWS_PROFILE chooses another section");
}

}  // namespace jangada::storage
