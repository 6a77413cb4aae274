#include "server/security/principal_mapper.h"

#include <re2/re2.h>

#include <algorithm>
#include <array>

#include "base/invalid.h"
#include "base/text.h"

namespace jangada::server::security {
namespace {

constexpr int kMaxGroup = 9;

bool Take(std::string_view& text, std::string_view word) {
  if (!text.starts_with(word)) return false;
  text.remove_prefix(word.size());
  return true;
}

void SkipSpace(std::string_view& text) {
  text.remove_prefix(std::min(text.size(), text.find_first_not_of(" \t\r\n")));
}

/// Up to the next slash that has no backslash before it.
std::optional<std::string> TakeField(std::string_view& text) {
  for (size_t i = 0; i < text.size(); i += text[i] == '\\' ? 2U : 1U) {
    if (text[i] != '/') continue;
    std::string field(text.substr(0, i));
    text.remove_prefix(i + 1);
    return field;
  }
  return std::nullopt;
}

/// From Java's "$1" to RE2's "\1".
Result<std::string> ToRewrite(std::string_view replacement, int groups) {
  std::string rewrite;
  for (size_t i = 0; i < replacement.size(); ++i) {
    const char next = i + 1 < replacement.size() ? replacement[i + 1] : '\0';
    if (replacement[i] == '$') {
      if (next < '0' || next > '0' + std::min(groups, kMaxGroup)) {
        return Invalid("has a $ that is not followed by the number of one of its groups");
      }
      rewrite += '\\';
    } else if (replacement[i] == '\\') {
      rewrite.append(next == '\\' ? 2 : 1, next);
      ++i;
    } else {
      rewrite += replacement[i];
    }
  }
  return rewrite;
}

}  // namespace

struct PrincipalMapper::Rule {
  explicit Rule(const std::string& text) : pattern(text, RE2::Quiet) {}

  RE2 pattern;
  std::string rewrite;
  bool lower = false;
  bool upper = false;
};

Result<std::shared_ptr<const PrincipalMapper::Rule>> PrincipalMapper::TakeRule(
    std::string_view& text) {
  if (Take(text, "DEFAULT")) return std::shared_ptr<const Rule>();
  const bool is_rule = Take(text, "RULE:");
  const std::optional<std::string> pattern = TakeField(text);
  const std::optional<std::string> replacement = TakeField(text);
  if (!is_rule || !pattern || !replacement) {
    return Invalid("is neither DEFAULT nor RULE:pattern/replacement/");
  }
  const auto rule = std::make_shared<Rule>(*pattern);
  if (!rule->pattern.ok())
    return Invalid("has a pattern that RE2 cannot read: " + rule->pattern.error());
  TRY_ASSIGN(rule->rewrite, ToRewrite(*replacement, rule->pattern.NumberOfCapturingGroups()));
  rule->lower = Take(text, "L");
  rule->upper = !rule->lower && Take(text, "U");
  return std::shared_ptr<const Rule>(rule);
}

Result<PrincipalMapper> PrincipalMapper::Parse(std::string_view rules) {
  PrincipalMapper mapper;
  SkipSpace(rules);
  if (rules.empty()) rules = "DEFAULT";
  while (!rules.empty()) {
    const std::string which = "rule " + std::to_string(mapper.rules_.size() + 1) + " ";
    const auto rule = TakeRule(rules);
    if (!rule.ok()) return Invalid(which + rule.error().message);
    mapper.rules_.push_back(*rule);
    SkipSpace(rules);
    if (!rules.empty() && !Take(rules, ",")) return Invalid(which + "must be followed by a comma");
    SkipSpace(rules);
  }
  return mapper;
}

bool PrincipalMapper::WritesSubjects() const {
  return std::ranges::any_of(rules_, [](const auto& rule) {
    return rule && rule->rewrite.find('=') != std::string::npos && rule->rewrite != "CN=\\1";
  });
}

std::optional<std::string> PrincipalMapper::Map(std::string_view subject) const {
  for (const auto& rule : rules_) {
    if (!rule) return std::string(subject);
    std::array<re2::StringPiece, kMaxGroup + 1> groups;
    if (!rule->pattern.Match({subject.data(), subject.size()}, 0, subject.size(), RE2::ANCHOR_BOTH,
                             groups.data(), groups.size())) {
      continue;
    }
    std::string name;
    CHECK(rule->pattern.Rewrite(&name, rule->rewrite, groups.data(), groups.size()));
    if (rule->lower) name = LowerCase(name);
    if (rule->upper) name = UpperCase(name);
    return name;
  }
  return std::nullopt;
}

}  // namespace jangada::server::security
