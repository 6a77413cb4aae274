#include "storage/objects/credential_cache.h"

#include <algorithm>
#include <limits>
#include <utility>

namespace jangada::storage {
namespace {

constexpr int64_t kAskAgainMs = 1'000;
/// Bounds the load on a source whose credentials are all refused.
constexpr int64_t kLeastFetchGapMs = 200;
/// A request must reach the bucket before its credentials expire.
constexpr int64_t kExpiryMarginMs = 30'000;

}  // namespace

void CredentialCache::Get(Callback<Result<Credentials>> done) {
  const int64_t now_ms = HttpLoop::NowMs();
  if (current_ && now_ms < usable_until_ms_) {
    const Credentials usable = *current_;
    if (now_ms >= renew_at_ms_) Fetch();
    return done(current_.value_or(usable));  // a file has been read by now
  }
  waiting_.push_back(std::move(done));
  Fetch();
}

void CredentialCache::Forget(const Credentials& refused) {
  if (current_ == refused) current_.reset();
}

void CredentialCache::Fetch() {
  if (std::exchange(is_fetching_, true)) return;
  auto fetch = [this] {
    source_.fetch([this](Result<FetchedCredentials> fetched) { OnFetched(std::move(fetched)); });
  };
  const int64_t wait_ms = fetched_at_ms_ + kLeastFetchGapMs - HttpLoop::NowMs();
  if (wait_ms > 0) return loop_.After(wait_ms, fetch);
  fetch();
}

void CredentialCache::OnFetched(Result<FetchedCredentials> fetched) {
  is_fetching_ = false;
  fetched_at_ms_ = HttpLoop::NowMs();
  renew_at_ms_ = fetched_at_ms_ + kAskAgainMs;
  if (fetched.ok()) {
    current_ = fetched->credentials;
    usable_until_ms_ = std::numeric_limits<int64_t>::max();
    if (const std::optional<int64_t> lifetime_ms = fetched->lifetime_ms) {
      renew_at_ms_ = fetched_at_ms_ + *lifetime_ms / 2;
      usable_until_ms_ =
          fetched_at_ms_ + *lifetime_ms - std::min(*lifetime_ms / 4, kExpiryMarginMs);
    }
  }
  for (auto& done : std::exchange(waiting_, {})) {
    done(fetched.ok() ? Result<Credentials>(fetched->credentials) : fetched.error());
  }
}

}  // namespace jangada::storage
