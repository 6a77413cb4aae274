// NamePattern: which topics or groups a mirror takes. Any thread.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace jangada::client::mirror {

class NamePattern {
 public:
  /// Regular expressions with commas between them, as MirrorMaker takes them. kInvalidArgument
  /// names `option`.
  static Result<NamePattern> Make(const std::string& list, const std::string& option);

  /// The names that match this pattern and not `excluded`.
  NamePattern Without(const NamePattern& excluded) const;

  /// Whether one of them matches the whole name.
  bool Matches(std::string_view name) const;

 private:
  explicit NamePattern(std::shared_ptr<const re2::RE2> expression)
      : expression_(std::move(expression)) {}

  std::shared_ptr<const re2::RE2> expression_;
  std::shared_ptr<const NamePattern> excluded_;
};

}  // namespace jangada::client::mirror
