// The methods of Security that name a caller by an identity provider's token.
#include <algorithm>
#include <utility>

#include "server/security/sasl.h"
#include "server/security/security_impl.h"

namespace jangada::server::security {

bool Security::trusts_providers() const { return impl_->providers != nullptr; }

bool Security::IsProviderToken(std::string_view token) const {
  return trusts_providers() && !token.empty() && !IsLocalToken(token);
}

oidc::GrantPtr Security::KnownGrant(std::string_view token) {
  oidc::GrantPtr grant = impl_->providers->Find(token);
  return grant && impl_->token_names.Check(*grant, *impl_->state.load()).ok() ? grant : nullptr;
}

void Security::VerifyToken(const Caller& from, std::string token,
                           Callback<Result<oidc::GrantPtr>> done) {
  if (!impl_->state.load()) return done(NotLoaded());
  auto conclude = [&impl = *impl_, from, done = std::move(done)](
                      Result<oidc::GrantPtr> grant, const std::string& claimed_name) mutable {
    if (!grant.ok()) {  // nodes may differ in their clocks, keys and options
      const std::string node = " (node " + std::to_string(impl.options.node_id) + ")";
      return done(
          impl.Failed(from, claimed_name, {grant.error().code, grant.error().message + node}));
    }
    if (const Status own = impl.token_names.Check(**grant, *impl.state.load()); !own.ok()) {
      return done(impl.Failed(from, (*grant)->principal.substr(kUserType.size()), own.error()));
    }
    ++impl.logins;
    done(std::move(grant));
  };
  impl_->providers->Verify(from.host, std::move(token), std::move(conclude));
}

void Security::StepBearer(const Caller& from, std::string_view message,
                          Callback<Result<SaslStep>> done) {
  if (message.size() > kMaxBytesWithToken) {  // a client that reauthenticates may send any size
    return done(impl_->Failed(from, "", oidc::Grant::Refusal("the SASL message is too long")));
  }
  Result<BearerMessage> read = ReadBearerMessage(message);
  if (!read.ok()) return done(impl_->Failed(from, "", read.error()));
  auto conclude = [&impl = *impl_, from, as = read->authorization_id,
                   done = std::move(done)](const Result<oidc::GrantPtr>& verified) mutable {
    if (!verified.ok()) return done(verified.error());
    const oidc::GrantPtr& grant = *verified;
    if (as.empty() || as == grant->name || UserPrincipal(as) == grant->principal) {
      return done(SaslStep{.principal = grant->principal, .grant = grant});
    }
    done(impl.Failed(
        from, grant->principal.substr(kUserType.size()),
        oidc::Grant::Refusal("the authorization id must be empty or the token's name")));
  };
  VerifyToken(from, std::move(read->token), std::move(conclude));
}

Status Security::CheckGrant(const oidc::Grant& grant) const {
  return grant.CheckValid(oidc::SteadyMs());
}

int64_t Security::MillisLeft(const oidc::Grant& grant) const {
  return std::max<int64_t>(grant.expires_at_ms - oidc::SteadyMs(), 1);
}

}  // namespace jangada::server::security
