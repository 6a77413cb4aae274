#include "server/groups/client_pattern.h"

#include <re2/re2.h>

#include <cstdint>

namespace jangada::server::groups {

ClientPattern::ClientPattern(const std::string& text, const Limits& limits) {
  if (text.size() > limits.bytes) {
    fault_ = "The pattern has more than " + std::to_string(limits.bytes) + " bytes: shorten it.";
    return;
  }
  // With little memory RE2 gives a huge program up early. It is several times what the largest
  // program within the limits takes.
  constexpr int64_t kBytesPerInstruction = 64;
  RE2::Options frugal(RE2::Quiet);
  frugal.set_max_mem(kBytesPerInstruction * limits.program_size);
  const RE2 trial(text, frugal);
  if (trial.error_code() == RE2::ErrorPatternTooLarge ||
      (trial.ok() && trial.ProgramSize() > limits.program_size)) {
    fault_ = "The pattern is too complex: simplify it.";
  } else if (!trial.ok()) {
    fault_ = "RE2 cannot read the pattern: " + trial.error();
  } else {
    compiled_ = std::make_unique<RE2>(text, RE2::Quiet);  // with memory for quick matches
  }
}

ClientPattern::~ClientPattern() = default;

bool ClientPattern::Matches(std::string_view name) const {
  return RE2::FullMatch({name.data(), name.size()}, *compiled_);
}

}  // namespace jangada::server::groups
