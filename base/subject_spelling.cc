#include "base/subject_spelling.h"

#include <algorithm>
#include <vector>

namespace jangada {
namespace {

constexpr size_t kNone = std::string_view::npos;
constexpr std::string_view kKeywords = " CN L ST O OU C STREET DC UID ";
/// The tools have these words too; a subject has numbers in their place.
constexpr std::string_view kToolWords =
    " E EMAIL EMAILADDRESS emailAddress SERIALNUMBER serialNumber street S T title SN SURNAME GN"
    " GIVENNAME INITIALS initials DNQ dnQualifier postalCode description businessCategory ";

bool IsIn(std::string_view list, std::string_view word) {
  return list.find(" " + std::string(word) + " ") != kNone;
}

/// A space with a backslash before it is part of the value.
std::string_view WithoutBareSpaces(std::string_view text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(' ')));
  while (text.ends_with(' ') && !text.ends_with("\\ ")) text.remove_suffix(1);
  return text;
}

struct Attribute {
  std::string_view text;  // with its blanks
  std::string_view key;   // empty: the text has no `=`
  std::string_view value;

  bool HasOwnKey() const {
    return IsIn(kKeywords, key) ||
           (key.find('.') != kNone && key.find_first_not_of("0123456789.") == kNone);
  }
  /// The tools put quotes where a subject has backslashes, and openssl writes "ã" as "\C3\A3".
  bool HasOwnValue() const {
    for (size_t i = 0; i + 1 < value.size(); ++i) {
      if (value[i] != '\\') continue;
      ++i;
      if (std::string_view("CDEF").find(value[i]) != kNone) return false;
    }
    return !value.starts_with('"');
  }
  bool HasBlanks() const { return text.size() != key.size() + 1 + value.size(); }
};

std::vector<Attribute> Split(std::string_view name, std::string_view separators) {
  std::vector<Attribute> attributes;
  for (size_t begin = 0; begin <= name.size();) {
    size_t end = begin;
    while (end < name.size() && separators.find(name[end]) == kNone) {
      end += name[end] == '\\' ? 2U : 1U;
    }
    const std::string_view text = name.substr(begin, end - begin);
    const size_t equals = text.find('=');
    attributes.push_back(equals == kNone
                             ? Attribute{text, {}, {}}
                             : Attribute{text, WithoutBareSpaces(text.substr(0, equals)),
                                         WithoutBareSpaces(text.substr(equals + 1))});
    begin = end + 1;
  }
  return attributes;
}

std::string Joined(std::vector<Attribute> attributes, bool reversed) {
  if (reversed) std::ranges::reverse(attributes);
  std::string subject;
  for (const Attribute& one : attributes) {
    subject += (subject.empty() ? "" : ",") + std::string(one.key) + "=" + std::string(one.value);
  }
  return subject;
}

}  // namespace

std::optional<std::string> MisspelledSubject(std::string_view name) {
  std::string_view bare = name;
  for (const std::string_view label : {"subject=", "Subject:", "Owner:"}) {
    if (bare.starts_with(label)) bare = WithoutBareSpaces(bare.substr(label.size()));
  }
  const bool slashes = bare.starts_with('/');
  if (slashes) bare.remove_prefix(1);
  const std::vector<Attribute> attributes = Split(bare, slashes ? "/+" : ",+");
  const Attribute& first = attributes.front();
  if (!first.HasOwnKey() && !IsIn(kToolWords, first.key) && !first.key.starts_with("OID.")) {
    return std::nullopt;
  }
  const bool only_layout = std::ranges::all_of(
      attributes, [](const Attribute& one) { return one.HasOwnKey() && one.HasOwnValue(); });
  if (only_layout && bare == name && std::ranges::none_of(attributes, &Attribute::HasBlanks)) {
    return std::nullopt;
  }
  std::string sentence = "no certificate has the subject '" + std::string(name) +
                         "'; write it as `jangada whoami` prints it for that certificate";
  if (!only_layout || bare.find('+') != kNone) return sentence;
  const bool by_openssl = slashes || name.starts_with("subject=") || bare.find(" = ") != kNone ||
                          (attributes.back().key == "CN" && first.key != "CN");
  return sentence + ", probably '" + Joined(attributes, by_openssl) + "'";
}

}  // namespace jangada
