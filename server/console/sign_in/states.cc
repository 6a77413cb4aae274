#include "server/console/sign_in/states.h"

#include <algorithm>
#include <charconv>

#include "base/invalid.h"
#include "server/console/sign_in/random_text.h"

namespace jangada::server::console {

SignInStates::SignInStates(size_t max_blocks) : key_(RandomText()), max_blocks_(max_blocks) {}

std::string SignInStates::Derive(std::string_view purpose, std::string_view text) const {
  const std::string message = std::string(purpose) + " " + std::string(text);
  return UrlSafeBase64(security::Hmac(security::ScramMechanism::kSha256, key_, message));
}

std::string SignInStates::SealOf(std::string_view fields, std::string_view browser) const {
  return Derive("state", Sha256Text(browser) + std::string(fields));
}

/// NUMBER.EXPIRY.RANDOM.SEAL
Result<std::string> SignInStates::Issue(std::string_view browser, int64_t now_us) {
  while (!blocks_.empty() && blocks_.front().expires_us <= now_us) {
    blocks_.pop_front();
    first_ += kStatesPerBlock;
  }
  next_ = std::max(next_, first_);
  if (next_ == first_ + blocks_.size() * kStatesPerBlock) {
    if (blocks_.size() == max_blocks_) {
      return Error{ErrorCode::kThrottled, "Too many sign-ins are under way; try again shortly."};
    }
    blocks_.emplace_back();
  }
  blocks_.back().expires_us = now_us + kLifetimeUs;
  const std::string fields =
      std::to_string(next_++) + "." + std::to_string(now_us + kLifetimeUs) + "." + RandomText();
  return fields + "." + SealOf(fields, browser);
}

Status SignInStates::Redeem(std::string_view state, std::string_view browser, int64_t now_us) {
  const size_t dot = state.rfind('.');
  if (dot == std::string_view::npos ||
      !security::SecretsEqual(state.substr(dot + 1), SealOf(state.substr(0, dot), browser))) {
    return Invalid(
        "This browser did not begin this sign-in at this node, or the node has restarted since. "
        "Sign in again. The browser must accept cookies, and a load balancer must keep it at one "
        "node.");
  }
  uint64_t number = 0;
  int64_t expires_us = 0;
  const char* const separator = std::from_chars(state.begin(), state.end(), number).ptr;
  std::from_chars(separator + 1, state.end(), expires_us);
  if (now_us >= expires_us || number < first_) {
    return Invalid("This sign-in took more than 15 minutes. Sign in again.");
  }
  auto used = blocks_[(number - first_) / kStatesPerBlock].used[number % kStatesPerBlock];
  if (used) return Invalid("This sign-in was used already. Sign in again.");
  used = true;
  return {};
}

}  // namespace jangada::server::console
