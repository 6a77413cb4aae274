#include "client/tokens/token_keeper.h"

#include <algorithm>
#include <utility>

#include "client/tokens/token_lifetime.h"
#include "client/waits.h"

namespace jangada::client {

TokenKeeper::TokenKeeper(Executor& loop, Source source)
    : loop_(loop), source_(std::move(source)), token_(std::make_shared<Bearer>()) {}

void TokenKeeper::Get(const std::string& node, int64_t timeout_ms, Done<const Bearer*> done) {
  if (const auto refusal = denials_.FinalNodeRefusal(loop_.NowUs())) {
    return done(Failure{.error = *refusal});
  }
  const bool is_usable = token_->serial != 0 && !refusals_.contains(node);
  if (!is_usable || fetches_.timer == 0) FetchAt(fetches_.not_before_us);
  if (is_usable) return done(token_.get());
  if (fetches_.error && !fetches_.is_under_way) return done(FailureOfFetch());
  const uint64_t id = ++last_waiter_;
  waiters_[id] = {
      .done = std::move(done),
      .timer = loop_.After(BoundedMs(timeout_ms) * 1000, [this, id, node] { GiveUp(id, node); })};
}

void TokenKeeper::OnRefused(const std::string& node, uint64_t serial, const Error& why) {
  if (serial != token_->serial) return;  // its successor is here already
  refusals_[node] = why.message;
  denials_.OnNodeRefusal(serial, why, loop_.NowUs());
}

std::string TokenKeeper::trouble() const {
  return fetches_.error ? "the client gets no token: " + fetches_.error->message : "";
}

std::shared_ptr<const Bearer> TokenKeeper::Newest() const {
  const std::lock_guard lock(mutex_);
  return token_;
}

/// Unless a fetch is under way, or planned for an earlier time.
void TokenKeeper::FetchAt(int64_t at_us) {
  const int64_t now_us = loop_.NowUs();
  if (fetches_.is_under_way) return;
  if (at_us > now_us && fetches_.timer != 0 && fetches_.timer_us <= at_us) return;
  loop_.Cancel(std::exchange(fetches_.timer, 0));
  if (at_us > now_us) {
    fetches_.timer_us = at_us;
    fetches_.timer = loop_.After(at_us - now_us, [this] { FetchAt(0); });
    return;
  }
  fetches_.is_under_way = true;
  source_.fetch([this, now_us](const Result<AccessToken>& token) { OnFetched(now_us, token); });
}

void TokenKeeper::OnFetched(int64_t began_us, const Result<AccessToken>& fetched) {
  constexpr int64_t kFailuresBeforeWarning = 2;
  const bool was_refused = !refusals_.empty();
  fetches_.is_under_way = false;
  fetches_.error = fetched.ok() ? std::nullopt : std::optional(fetched.error());
  fetches_.failures = fetched.ok() ? 0 : fetches_.failures + 1;
  denials_.OnFetched(fetches_.error, loop_.NowUs());
  if (fetched.ok()) Adopt(*fetched, began_us);
  PlanRenewal(fetched.ok() && !was_refused && loop_.NowUs() < expires_us_);
  if (fetches_.failures == kFailuresBeforeWarning && token_->serial != 0) {
    source_.warn("the token cannot be renewed, and the client goes on trying: " +
                 fetched.error().message);
  }
  for (auto& [id, waiter] : std::exchange(waiters_, {})) {
    loop_.Cancel(waiter.timer);
    fetched.ok() ? waiter.done(token_.get()) : waiter.done(FailureOfFetch());
  }
}

void TokenKeeper::Adopt(const AccessToken& token, int64_t began_us) {
  const int64_t expires_us = began_us + BoundedMs(token.lifetime_ms) * 1000;
  refusals_.clear();
  if (token.text == token_->text) {
    expires_us_ = std::min(expires_us_, expires_us);
    return;
  }
  expires_us_ = expires_us;
  auto next = std::make_shared<Bearer>(
      Bearer{.text = token.text, .serial = token_->serial + 1, .is_jwt = IsJwt(token.text)});
  const std::lock_guard lock(mutex_);
  token_ = std::move(next);
}

void TokenKeeper::PlanRenewal(bool went_well) {
  const int64_t now_us = loop_.NowUs();
  const int64_t left_us = expires_us_ - now_us;
  if (went_well) fetches_.backoff.Reset();
  const int64_t pause_us =
      std::min(went_well ? kShortestPauseUs : fetches_.backoff.NextUs(), source_.poll_us);
  fetches_.not_before_us = now_us + pause_us;
  if (left_us <= 0) {
    // With no token to save, a source that fails is asked again only when a call needs it.
    if (!fetches_.error) FetchAt(fetches_.not_before_us);
    return;
  }
  const int64_t half_us = std::max(left_us / 2, kShortestPauseUs);
  FetchAt(now_us + std::min(half_us, fetches_.error ? pause_us : source_.poll_us));
}

void TokenKeeper::GiveUp(uint64_t waiter, const std::string& node) {
  std::string why = "the client got no token in time; check the identity provider";
  if (fetches_.error) {
    why = trouble();
  } else if (const auto refusal = refusals_.find(node); refusal != refusals_.end()) {
    why = "the client got no new token in time, and the last one was refused: " + refusal->second;
  }
  waiters_.extract(waiter).mapped().done(
      Failure{.error = {ErrorCode::kUnavailable, why}, .retriable = true});
}

Failure TokenKeeper::FailureOfFetch() const {
  const bool is_final = denials_.IsSourceErrorFinal(loop_.NowUs());
  return {.error = {is_final ? ErrorCode::kPermissionDenied : ErrorCode::kUnavailable, trouble()},
          .retriable = !is_final};
}

}  // namespace jangada::client
