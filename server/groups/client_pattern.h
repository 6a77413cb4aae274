// ClientPattern: a regular expression that a client has sent. It is RE2's, which matches in linear
// time, and it must match a whole name. Compiling even a short one can take long, so it is for the
// workers. Pure; any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

namespace re2 {
class RE2;
}

namespace jangada::server::groups {

class ClientPattern {
 public:
  struct Limits {
    size_t bytes = 0;
    int program_size = 0;  // the time of a match grows with it
  };

  ClientPattern(const std::string& text, const Limits& limits);
  ~ClientPattern();

  /// Why the pattern can't be used, for people; empty: it can.
  const std::string& fault() const { return fault_; }
  /// REQUIRES: it has no fault.
  bool Matches(std::string_view name) const;

 private:
  std::string fault_;
  std::unique_ptr<re2::RE2> compiled_;
};

}  // namespace jangada::server::groups
