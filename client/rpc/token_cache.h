// TokenCache: the tokens that a client got for its password. It logs in at each node, so that a
// node that hangs or whose clock is wrong affects only its own calls. A token in use is renewed in
// the background at half of its lifetime. Lives on the client's loop.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "client/rpc/reply.h"

namespace jangada::client {

class TokenCache {
 public:
  /// A refused password is not sent again for so long.
  static constexpr int64_t kRefusalUs = 5'000'000;
  /// Between two attempts to renew a token that is still valid.
  static constexpr int64_t kRenewalPauseUs = 1'000'000;

  struct Token {
    std::string text;
    int64_t lifetime_ms = 0;
  };
  /// One login at a node; answers later, on the loop.
  using LogIn = Callback<const std::string&, Done<Token>>;

  /// `loop` stops before this is destroyed.
  TokenCache(Executor& loop, LogIn log_in) : loop_(loop), log_in_(std::move(log_in)) {}

  /// `done` may run before this returns. A login goes on after `timeout_ms`, for later calls.
  void Get(const std::string& node, int64_t timeout_ms, Done<std::string> done);
  /// The node has rejected its token.
  void Forget(const std::string& node) { entries_[node].expires_us = 0; }

 private:
  struct Waiter {
    Done<std::string> done;
    Executor::TimerId timer = 0;
  };
  struct Entry {
    std::string token;
    int64_t renew_us = 0;
    int64_t expires_us = 0;
    bool logging_in = false;
    std::map<uint64_t, Waiter> waiters;
  };

  void StartLogin(const std::string& node);
  void OnLogin(const std::string& node, int64_t began_us, const Reply<Token>& reply);

  Executor& loop_;
  LogIn log_in_;
  std::map<std::string, Entry> entries_;
  uint64_t last_waiter_ = 0;
  Failure refusal_;
  int64_t refused_until_us_ = 0;
};

}  // namespace jangada::client
