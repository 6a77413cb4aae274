// TokenKeeper: the one token of an identity provider that a client shows to all nodes. From its
// first use on it is renewed at half of its lifetime. It is sent until a node refuses it, so that
// neither a provider that is away nor a wrong local clock takes a valid token from the client.
// Lives on the client's loop, but for Newest.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "base/backoff.h"
#include "client/rpc/reply.h"
#include "client/tokens/denial_watch.h"
#include "jangada/options.h"

namespace jangada::client {

struct Bearer {
  std::string text;
  uint64_t serial = 0;  // counts the different tokens from 1 on
  bool is_jwt = false;
};

class TokenKeeper {
 public:
  /// Between two fetches. It doubles while they fail, or bring tokens that are refused.
  static constexpr int64_t kShortestPauseUs = 200'000;
  static constexpr int64_t kLongestPauseUs = 5'000'000;

  struct Source {
    /// Answers later, on the loop, with a positive lifetime.
    Callback<Callback<Result<AccessToken>>> fetch;
    /// Hears once of each outage that a token in hand hides from the calls.
    Callback<const std::string&> warn;
    /// It is asked at least so often, however long its tokens last.
    int64_t poll_us = INT64_MAX;
  };

  /// `loop` stops before this is destroyed.
  TokenKeeper(Executor& loop, Source source);

  /// `done` may run before this returns. A fetch goes on after `timeout_ms`, for later calls.
  void Get(const std::string& node, int64_t timeout_ms, Done<const Bearer*> done);
  /// A node has served a call that bore a token.
  void OnAccepted() { denials_.OnAccepted(); }
  void OnRefused(const std::string& node, uint64_t serial, const Error& why);
  /// Why the last fetch has failed; empty: it has not.
  std::string trouble() const;

  /// Never null. Any thread.
  std::shared_ptr<const Bearer> Newest() const;

 private:
  struct Waiter {
    Done<const Bearer*> done;
    Executor::TimerId timer = 0;
  };

  void FetchAt(int64_t at_us);
  void OnFetched(int64_t began_us, const Result<AccessToken>& fetched);
  void Adopt(const AccessToken& token, int64_t began_us);
  void PlanRenewal(bool went_well);
  void GiveUp(uint64_t waiter, const std::string& node);
  Failure FailureOfFetch() const;

  Executor& loop_;
  Source source_;
  DenialWatch denials_;
  std::map<uint64_t, Waiter> waiters_;
  uint64_t last_waiter_ = 0;

  mutable std::mutex mutex_;  // for writes of `token_`, and for reads off the loop
  std::shared_ptr<const Bearer> token_;
  int64_t expires_us_ = 0;                       // an estimate
  std::map<std::string, std::string> refusals_;  // of `token_` since the last fetch, by node

  struct Fetches {
    bool is_under_way = false;
    Executor::TimerId timer = 0;
    int64_t timer_us = 0;
    int64_t not_before_us = 0;
    Backoff backoff{kShortestPauseUs, kLongestPauseUs};
    std::optional<Error> error;  // of the last one
    int64_t failures = 0;        // in a row
  } fetches_;
};

}  // namespace jangada::client
