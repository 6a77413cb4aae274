#include "client/tokens/token_fetcher.h"

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include "base/monotonic_wait.h"

namespace jangada::client {

struct TokenFetcher::Shared {
  TokenSource source;
  std::mutex mutex;
  std::condition_variable returned;
  std::atomic<bool> closing = false;  // set under `mutex`; from then on the loop may be gone
  bool running = false;
};

TokenFetcher::TokenFetcher(Executor& loop, TokenSource source)
    : loop_(loop), shared_(std::make_shared<Shared>()) {
  shared_->source = std::move(source);
}

TokenFetcher::~TokenFetcher() {
  constexpr std::chrono::seconds kPatience(1);
  if (!thread_.joinable()) return;
  std::unique_lock lock(shared_->mutex);
  shared_->closing = true;
  const bool has_returned =
      MonotonicWaitFor(shared_->returned, lock, kPatience, [this] { return !shared_->running; });
  lock.unlock();
  has_returned ? thread_.join() : thread_.detach();
}

void TokenFetcher::Start(Callback<Result<AccessToken>> done) {
  if (thread_.joinable()) thread_.join();  // it has posted its result
  shared_->running = true;
  thread_ = std::thread([shared = shared_, &loop = loop_, wall_now_ms = loop_.WallNowMs(),
                         done = std::move(done)]() mutable {
    pthread_setname_np(pthread_self(), "jangada-token");
    Result<AccessToken> token = shared->source(wall_now_ms, shared->closing);
    const std::lock_guard lock(shared->mutex);
    shared->running = false;
    shared->returned.notify_all();
    if (shared->closing) return;
    loop.Post([done = std::move(done), token = std::move(token)]() mutable { done(token); });
  });
}

}  // namespace jangada::client
