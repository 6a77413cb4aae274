#include "server/security/oidc/providers.h"

#include <utility>

#include "base/troubles.h"

namespace jangada::server::security::oidc {
namespace {

constexpr troubles::Trouble kClockIsBehind = {
    .kind = "identity_provider",
    .what = "refused tokens that an identity provider issued in its future",
    .impact = "its clock is over a minute behind the provider's, and new tokens do not work there",
    .next = "set both clocks by NTP"};

}  // namespace

Providers::Providers(const std::vector<IssuerConfig>& issuers, const std::string& folder,
                     int64_t refresh_ms, WorkerPool& workers, std::function<int64_t()> date_ms)
    : workers_(workers), date_ms_(std::move(date_ms)) {
  for (const IssuerConfig& issuer : issuers) {
    keepers_.push_back(std::make_unique<KeyKeeper>(issuer, folder, refresh_ms));
  }
}

GrantPtr Providers::Find(std::string_view token) {
  GrantPtr grant = cache_.Find(token);
  return grant && grant->CheckValid(SteadyMs()).ok() ? grant : nullptr;
}

void Providers::Verify(const std::string& host, std::string token, Done done) {
  Submit(std::make_shared<Attempt>(Attempt{host, std::move(token), std::move(done)}));
}

void Providers::Submit(const std::shared_ptr<Attempt>& attempt) {
  if (workers_.TrySubmit(attempt->host, [this, attempt] { Judge(attempt); })) return;
  attempt->done(Error{ErrorCode::kThrottled, "this node cannot take more logins now; retry"}, "");
}

void Providers::Judge(const std::shared_ptr<Attempt>& attempt) {
  // A client's first calls all bring the same token.
  if (GrantPtr known = Find(attempt->token)) return attempt->done(std::move(known), "");
  Verdict verdict = VerifyWithPresentKeys(attempt->token);
  if (verdict.shows_wrong_clock) troubles::Note(kClockIsBehind);
  if (verdict.grant.ok()) {
    const auto grant = std::make_shared<const Grant>(*std::move(verdict.grant));
    cache_.Put(attempt->token, grant);
    return attempt->done(grant, "");
  }
  if (!verdict.missing_key || std::exchange(attempt->has_waited, true)) {
    return attempt->done(verdict.grant.error(), std::move(verdict.claimed_name));
  }
  keepers_[verdict.missing_key->issuer]->Await(
      verdict.missing_key->id, [this, attempt, name = verdict.claimed_name](const Status& fetched) {
        fetched.ok() ? Submit(attempt) : attempt->done(fetched.error(), name);
      });
}

Verdict Providers::VerifyWithPresentKeys(std::string_view token) const {
  std::vector<std::shared_ptr<const KeySet>> held;
  std::vector<TrustedIssuer> issuers;
  for (const auto& keeper : keepers_) {
    held.push_back(keeper->keys());
    issuers.push_back({&keeper->config(), held.back().get()});
  }
  const int64_t steady_ms = SteadyMs();
  const int64_t date_ms = date_ms_();
  Verdict verdict = oidc::Verify(token, issuers, date_ms);
  if (verdict.grant.ok()) verdict.grant->expires_at_ms += steady_ms - date_ms;
  return verdict;
}

void Providers::Stop() {
  for (const auto& keeper : keepers_) keeper->Stop();
}

std::vector<IssuerStats> Providers::stats() const {
  std::vector<IssuerStats> all;
  all.reserve(keepers_.size());
  for (const auto& keeper : keepers_) all.push_back(keeper->stats());
  return all;
}

}  // namespace jangada::server::security::oidc
