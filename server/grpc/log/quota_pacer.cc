#include "server/grpc/log/quota_pacer.h"

#include <algorithm>
#include <utility>

#include "server/quotas/fetch_downloads.h"

namespace jangada::server::grpc_api {

int64_t QuotaNowUs() {
  return std::chrono::duration_cast<std::chrono::microseconds>(Now().time_since_epoch()).count();
}

bool QuotaPacer::MayApply() const {
  const quotas::Throttle* throttle = shared_->options.throttle;
  return throttle != nullptr && throttle->HasQuotas(direction_) && !admission_->charged_elsewhere();
}

quotas::Receipt QuotaPacer::Charge(size_t bytes, int64_t max_debt_us) const {
  if (!MayApply()) return {};
  return shared_->options.throttle->Charge(
      direction_, {admission_->caller().principal, admission_->client_id()}, bytes, QuotaNowUs(),
      max_debt_us);
}

std::optional<quotas::Balance> QuotaPacer::Balance() const {
  if (!MayApply()) return std::nullopt;
  return shared_->options.throttle->BalanceOf(
      direction_, {admission_->caller().principal, admission_->client_id()}, QuotaNowUs());
}

int64_t QuotaPacer::DebtUs() const { return Balance().value_or(quotas::Balance()).debt_us; }

size_t QuotaPacer::LimitFetch(size_t wanted) const {
  const std::optional<quotas::Balance> balance = Balance();
  return balance ? std::min(wanted, std::max<size_t>(balance->fetch_bytes, 1)) : wanted;
}

std::shared_ptr<quotas::DownloadGate> QuotaPacer::GateOfDownloads() const {
  quotas::Throttle* const throttle = shared_->options.throttle;
  if (throttle == nullptr || !throttle->HasQuotas(direction_)) return nullptr;
  // The owner is the client's user also where another node has passed the call on.
  const std::string_view owner = admission_->owner();
  return std::make_shared<quotas::FetchDownloads>(
      throttle,
      quotas::Client{owner.empty() ? security::kAnonymous : owner, admission_->client_id()});
}

QuotaPause QuotaPacer::PauseFor(int64_t pause_us) const {
  if (pause_us <= 0) return {};
  return {AfterNow(pause_us), shared_->options.throttle->revision()};
}

int64_t QuotaPacer::LeftOf(const QuotaPause& pause) const {
  if (pause.until == TimePoint() || pause.revision != shared_->options.throttle->revision() ||
      scope_->cancellation->cancelled() || shared_->stopping.cancelled() ||
      (pause.called_off != nullptr && pause.called_off->cancelled())) {
    return 0;
  }
  return std::max<int64_t>(MicrosUntil(pause.until), 0);
}

/// Timers cannot be called off, so it waits in short steps.
void QuotaPacer::Await(const QuotaPause& pause, Callback<> then) const {
  const int64_t left_us = LeftOf(pause);
  if (left_us == 0) return then();
  RunAfter(std::min(left_us, kMaxBackoffUs),
           [pacer = *this, pause, then = std::move(then)]() mutable {
             pacer.Await(pause, std::move(then));
           });
}

}  // namespace jangada::server::grpc_api
