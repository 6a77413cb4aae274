#include "server/grpc/access/token_session.h"

#include "base/oauth.h"
#include "server/grpc/call/timer.h"
#include "server/security/security.h"

namespace jangada::server::grpc_api {
namespace {

using security::oidc::Grant;
using security::oidc::GrantPtr;

/// Between two checks of a session whose stream is idle.
constexpr int64_t kPollUs = 1'000'000;

}  // namespace

GrantPtr TokenSession::grant() const {
  const std::lock_guard lock(mutex_);
  return grant_;
}

Status TokenSession::Check() {
  const std::lock_guard lock(mutex_);
  if (end_) return *end_;
  Status valid = grant_->CheckValid(security::oidc::SteadyMs());
  if (!valid.ok()) end_ = valid.error();
  return valid;
}

void TokenSession::Renew(const security::Caller& from, std::string token) {
  {
    const std::lock_guard lock(mutex_);
    if (end_) return;
    next_token_ =
        token.substr(0, oauth::kMaxTokenBytes + 1);  // a longer one is refused all the same
    if (std::exchange(is_verifying_, true)) return;
  }
  VerifyNext(from);
}

void TokenSession::VerifyNext(const security::Caller& from) {
  std::string token;
  {
    const std::lock_guard lock(mutex_);
    token = std::exchange(next_token_, {});
    is_verifying_ = !token.empty() && !end_;
    if (!is_verifying_) return;
  }
  if (const GrantPtr known = security_.KnownGrant(token)) return OnVerdict(from, known);
  security_.VerifyToken(from, std::move(token),
                        [weak = weak_from_this(), from](const Result<GrantPtr>& verdict) {
                          if (const auto self = weak.lock()) self->OnVerdict(from, verdict);
                        });
}

/// Without a verdict the present token stays, and the stream ends when that expires.
void TokenSession::OnVerdict(const security::Caller& from, const Result<GrantPtr>& verdict) {
  {
    const std::lock_guard lock(mutex_);
    if (!verdict.ok()) {
      if (!end_ && verdict.error().code == ErrorCode::kPermissionDenied) end_ = verdict.error();
    } else if ((*verdict)->principal == grant_->principal &&
               *(*verdict)->groups == *grant_->groups) {
      grant_ = *verdict;
    } else if (!end_) {
      end_ = Grant::Refusal(
          "the new token has another name or other groups; open a new stream with it");
    }
  }
  VerifyNext(from);
}

void TokenSession::WhenEnded(Callback<> end) {
  RunAfter(kPollUs, [weak = weak_from_this(), end = std::move(end)]() mutable {
    const auto self = weak.lock();
    if (self) self->Check().ok() ? self->WhenEnded(std::move(end)) : end();
  });
}

}  // namespace jangada::server::grpc_api
