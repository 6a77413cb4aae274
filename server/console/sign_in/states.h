// SignInStates: the `state` parameters of the sign-ins under way (RFC 6749, section 10.12). A state
// is random, is good once, expires, and fits only the browser that began.
//
// Strangers can begin any number of sign-ins, so a table of them could be flooded. In its place a
// state carries its own number and expiry under an HMAC whose key never leaves the process, and its
// PKCE verifier and nonce are derived with that key. All that is stored is one bit a state.
//
// It belongs to one thread, and has no clock of its own.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::console {

class SignInStates {
 public:
  static constexpr int64_t kLifetimeUs = 15 * 60'000'000;
  static constexpr size_t kStatesPerBlock = 4096;
  /// 16 MiB, which 150,000 sign-ins a second would fill: more than the HTTP port can serve.
  static constexpr size_t kMaxBlocks = 32'768;

  explicit SignInStates(size_t max_blocks = kMaxBlocks);

  /// `browser`: the secret in the browser's cookie. kThrottled: too many are under way; these stay
  /// good.
  Result<std::string> Issue(std::string_view browser, int64_t now_us);
  /// Uses a state up. kInvalidArgument says why it is refused, and leaves another browser's good.
  Status Redeem(std::string_view state, std::string_view browser, int64_t now_us);

  std::string VerifierOf(std::string_view state) const { return Derive("verifier", state); }
  std::string NonceOf(std::string_view state) const { return Derive("nonce", state); }

 private:
  struct Block {
    std::bitset<kStatesPerBlock> used;
    int64_t expires_us = 0;  // of its last state
  };

  std::string Derive(std::string_view purpose, std::string_view text) const;
  std::string SealOf(std::string_view fields, std::string_view browser) const;

  const std::string key_;
  const size_t max_blocks_;
  std::deque<Block> blocks_;
  uint64_t first_ = 0;  // the number of the first state in `blocks_`
  uint64_t next_ = 0;   // at least `first_`
};

}  // namespace jangada::server::console
