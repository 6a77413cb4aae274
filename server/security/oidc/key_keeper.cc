#include "server/security/oidc/key_keeper.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/troubles.h"
#include "server/security/oidc/key_source.h"

namespace jangada::server::security::oidc {
namespace {

constexpr troubles::Trouble kKeysAreOld = {
    .kind = "identity_provider",
    .what = "failed to fetch an identity provider's keys",
    .impact = "tokens are accepted by the keys from before, even withdrawn ones, and by no new one",
    .next = "check the provider, the way to it, and the options oidc.*"};

constexpr troubles::Trouble kNoKeys = {
    .kind = "identity_provider",
    .what = "no keys of an identity provider",
    .impact = "none of its tokens is accepted",
    .next = "check the provider, the way to it, and the options oidc.*"};

Error NotAsked(const std::string& why) {
  return {ErrorCode::kUnavailable, "this node does not know the token's key, and " + why};
}

}  // namespace

KeyKeeper::KeyKeeper(IssuerConfig config, std::string folder, int64_t refresh_ms)
    : config_(std::move(config)),
      folder_(std::move(folder)),
      refresh_us_(refresh_ms * 1000),
      keys_(
          std::make_shared<const KeySet>(folder_.empty() ? KeySet() : LoadKeys(config_, folder_))),
      is_saved_(!keys()->empty()) {
  thread_.Post([this] { Fetch(); });
}

bool KeyKeeper::Has(const std::string& key_id) const {
  const std::shared_ptr<const KeySet> now = keys();
  return !key_id.empty() && std::ranges::count(*now, key_id, &PublicKey::id) > 0;
}

void KeyKeeper::Await(const std::string& key_id, Callback<Status> done) {
  std::unique_lock lock(mutex_);
  const bool has_it = Has(key_id);
  if (!has_it && !stopped_ && !std::exchange(is_demanded_, true)) {
    thread_.Post([this, due_us = next_demand_us_] {
      thread_.After(std::max<int64_t>(due_us - thread_.NowUs(), 0), [this] { FetchOnDemand(); });
    });
  }
  if (!has_it && !stopped_ && !failure_ && waiters_.size() < kMaxWaiters) {
    waiters_.push_back({key_id, fetches_begun_, std::move(done)});
    return;
  }
  const Error busy = NotAsked("cannot wait for the provider now; retry");
  const Status answer = has_it ? Status() : failure_.value_or(busy);
  lock.unlock();
  done(answer);
}

void KeyKeeper::FetchOnDemand() {
  {
    const std::lock_guard lock(mutex_);
    is_demanded_ = false;
    next_demand_us_ = thread_.NowUs() + kDemandGapUs;
  }
  Fetch();
}

void KeyKeeper::Fetch() {
  uint64_t fetch = 0;
  {
    const std::lock_guard lock(mutex_);
    fetch = ++fetches_begun_;
  }
  Result<KeySet> fetched = FetchKeys(config_, *keys(), stopped_);
  if (stopped_) return;
  thread_.Cancel(timer_);
  timer_ = thread_.After(fetched.ok() ? refresh_us_ : std::min(refresh_us_, kRetryUs),
                         [this] { Fetch(); });
  if (fetched.ok()) {
    Take(*std::move(fetched));
    return Conclude({}, fetch);
  }
  troubles::Note(keys()->empty() ? kNoKeys : kKeysAreOld, fetched.error().message);
  Conclude(NotAsked("cannot fetch the provider's keys; retry, and see `jangada status`"), fetch);
}

void KeyKeeper::Take(KeySet fetched) {
  if (!std::ranges::is_permutation(fetched, *keys())) {
    log::Info("fetched new keys issuer={} keys={}", config_.issuer, fetched.size());
    keys_.store(std::make_shared<const KeySet>(std::move(fetched)));
    is_saved_ = false;
  }
  if (is_saved_ || folder_.empty()) return;
  const Status saved = SaveKeys(config_, folder_, *keys());
  is_saved_ = saved.ok();
  if (!is_saved_) {
    log::Warn("the next start needs the identity provider reason=\"{}\"", saved.error().message);
  }
}

void KeyKeeper::Conclude(const Status& outcome, uint64_t fetch) {
  std::vector<Waiter> answered;
  {
    const std::lock_guard lock(mutex_);
    ++(outcome.ok() ? good_fetches_ : failed_fetches_);
    failure_ = outcome.ok() ? std::nullopt : std::optional(outcome.error());
    for (Waiter& waiter : std::exchange(waiters_, {})) {
      const bool waits_on = outcome.ok() && waiter.fetches_begun >= fetch && !Has(waiter.key_id);
      (waits_on ? waiters_ : answered).push_back(std::move(waiter));
    }
  }
  for (Waiter& waiter : answered) waiter.done(outcome);
}

void KeyKeeper::Stop() {
  std::vector<Waiter> waiters;
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    waiters = std::exchange(waiters_, {});
  }
  thread_.Stop();
  for (Waiter& waiter : waiters) waiter.done(NotAsked("is stopping; ask another node"));
}

IssuerStats KeyKeeper::stats() const {
  const std::lock_guard lock(mutex_);
  return {.issuer = config_.issuer,
          .keys = keys()->size(),
          .is_current = !failure_,
          .good_fetches = good_fetches_,
          .failed_fetches = failed_fetches_};
}

}  // namespace jangada::server::security::oidc
