// TokenFetcher: runs a TokenSource on a thread of its own, so that the client's loop never waits
// for a provider, a disk or the program's callback. Start belongs to the loop.
#pragma once

#include <memory>
#include <thread>

#include "base/executor.h"
#include "client/tokens/token_source.h"

namespace jangada::client {

class TokenFetcher {
 public:
  /// `loop` outlives this.
  TokenFetcher(Executor& loop, TokenSource source);
  /// Stops a request to the provider. A source that has not returned a second later is left behind.
  ~TokenFetcher();
  TokenFetcher(const TokenFetcher&) = delete;
  TokenFetcher& operator=(const TokenFetcher&) = delete;

  /// `done` runs later, on the loop. REQUIRES: the `done` of the last call has run.
  void Start(Callback<Result<AccessToken>> done);

 private:
  struct Shared;  // with the thread, which may outlive this

  Executor& loop_;
  const std::shared_ptr<Shared> shared_;
  std::thread thread_;
};

}  // namespace jangada::client
