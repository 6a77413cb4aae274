// PrincipalMapper: from a certificate's subject to a user's name, by rules in the syntax of Kafka's
// ssl.principal.mapping.rules:
//
//   RULE:^CN=(.*?),OU=apps$/$1/L, DEFAULT
//
// The first rule whose pattern matches the whole subject counts; L and U change the case of ASCII
// letters; DEFAULT keeps the subject. Patterns are RE2's, which take linear time and therefore have
// no lookaround and no backreferences. Immutable; any thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::server::security {

class PrincipalMapper {
 public:
  /// kInvalidArgument names the rule that is wrong.
  static Result<PrincipalMapper> Parse(std::string_view rules);

  /// nullopt: no rule matches.
  std::optional<std::string> Map(std::string_view subject) const;

  /// Whether a rule puts names together that look like subjects of any spelling.
  bool WritesSubjects() const;

 private:
  struct Rule;
  static Result<std::shared_ptr<const Rule>> TakeRule(std::string_view& text);

  std::vector<std::shared_ptr<const Rule>> rules_;  // nullptr: DEFAULT
};

}  // namespace jangada::server::security
