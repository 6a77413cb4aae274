#include "client/mirror/name_pattern.h"

#include <re2/re2.h>

#include "base/invalid.h"

namespace jangada::client::mirror {

Result<NamePattern> NamePattern::Make(const std::string& list, const std::string& option) {
  std::string alternatives;
  int depth = 0;  // within braces and brackets a comma is the expression's own
  for (const char c : list) {
    if (c == '{' || c == '[') ++depth;
    if (c == '}' || c == ']') --depth;
    if (c == ' ' && alternatives.ends_with('|')) continue;
    alternatives += c == ',' && depth == 0 ? '|' : c;
  }
  RE2::Options options;
  options.set_log_errors(false);
  options.set_dot_nl(true);
  auto expression = std::make_shared<const RE2>(alternatives, options);
  if (expression->ok()) return NamePattern(std::move(expression));
  return Invalid(option + " is no regular expression (" + expression->error() +
                 "); write names with commas between them, or '.*' for all");
}

NamePattern NamePattern::Without(const NamePattern& excluded) const {
  NamePattern narrower(expression_);
  narrower.excluded_ = std::make_shared<const NamePattern>(excluded);
  return narrower;
}

bool NamePattern::Matches(std::string_view name) const {
  if (excluded_ != nullptr && excluded_->Matches(name)) return false;
  return RE2::FullMatch(re2::StringPiece(name.data(), name.size()), *expression_);
}

}  // namespace jangada::client::mirror
