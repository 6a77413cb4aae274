#include "server/kafka/access/connection.h"

#include <algorithm>
#include <utility>

#include "base/loopback.h"
#include "server/kafka/handlers/share_exchange.h"
#include "server/kafka/protocol/messages/17_sasl_handshake.h"
#include "server/kafka/protocol/messages/18_api_versions.h"
#include "server/kafka/protocol/messages/36_sasl_authenticate.h"
#include "server/quotas/throttle.h"
#include "server/security/security_state.h"

namespace jangada::server::kafka {
namespace {

/// Clients take a refusal for final, and try again after a closed connection. So those that have
/// outlived the former cluster go on once its users and ACLs are restored.
bool LacksRightsUntilRestore(const HandlerContext& shared, const security::Caller& caller) {
  if (shared.options.security == nullptr || !shared.broker.AwaitsRestore()) return false;
  const ClusterMetadataPtr metadata = shared.broker.metadata();
  return security::OrEmpty(metadata->security).acls->size() == 0 &&
         !shared.options.security->Allows(caller, security::Operation::kDescribe,
                                          security::Resource::Cluster());
}

}  // namespace

Connection::Connection(HandlerContext& shared, std::shared_ptr<const ListenerPolicy> listener,
                       const std::string& address, Post post)
    : shared_(shared),
      listener_(std::move(listener)),
      post_(std::move(post)),
      opened_us_(shared.NowUs()),
      number_(post_ ? ++shared.connections : 0),
      caller_(std::make_shared<security::Caller>(
          security::Caller{.host = security::CanonicalHost(address), .api = "kafka"})) {}

void Connection::SetName(Proof proof, std::string principal, bool super_user,
                         security::Groups groups) {
  auto caller = std::make_shared<security::Caller>(*caller_);
  caller->principal = std::move(principal);
  caller->former_principal.clear();
  caller->super_user = super_user;
  caller->groups = std::move(groups);
  caller_ = std::move(caller);
  proof_ = proof;
}

void Connection::OnCertificate(const std::string& subject, bool is_node,
                               const std::string& former_subject) {
  if (listener_->login == Login::kSasl) return;
  if (is_node) return SetName(Proof::kCertificate, security::UserPrincipal(subject), true);
  // A subject that no rule maps is audited there, and counts as no certificate.
  Result<security::Caller> named = shared_.options.security->CallerOfSubject(
      *caller_, subject, former_subject.empty() ? subject : former_subject);
  if (!named.ok()) {
    unnamed_certificate_ = named.error().message;
    return;
  }
  caller_ = std::make_shared<security::Caller>(*std::move(named));
  proof_ = Proof::kCertificate;
}

bool Connection::must_log_in() const {
  if (proof_ == Proof::kSasl) return false;
  if (state_ != State::kIdle) return true;  // a login that was begun must be finished
  const Login login = listener_->login;
  return proof_ == Proof::kNone && login != Login::kNone && login != Login::kTransition;
}

bool Connection::IsRevoked() {
  if (password_login_ == nullptr) return false;
  const security::Security& security = *shared_.options.security;
  const uint64_t generation = security.generation();
  if (generation == valid_at_generation_) return false;
  if (!security.IsStillValid(*password_login_)) return true;
  valid_at_generation_ = generation;
  return false;
}

std::optional<std::string> Connection::Admit(int16_t key) {
  if (state_ == State::kFailed) return "its authentication has failed";
  if (key == ApiVersionsRequest::kKey || key == SaslHandshakeRequest::kKey ||
      key == SaslAuthenticateRequest::kKey) {
    return std::nullopt;
  }
  if (must_log_in()) {
    if (!unnamed_certificate_.empty())
      return Fail(Code::kIllegalSaslState, unnamed_certificate_).text;
    const char* remedy =
        listener_->sasl_mechanisms.empty() ? "a client certificate" : "a SASL user and password";
    return Fail(Code::kIllegalSaslState,
                std::string("the client has not authenticated; give it ") + remedy)
        .text;
  }
  if (IsRevoked()) {
    state_ = State::kFailed;
    return kLoginRevoked;
  }
  if (expires_us_ && shared_.NowUs() >= *expires_us_) {
    state_ = State::kFailed;
    return "its SASL session has expired, and it has not reauthenticated";
  }
  if (const Status valid = grant_ ? shared_.options.security->CheckGrant(*grant_) : Status();
      !valid.ok()) {
    state_ = State::kFailed;
    return valid.error().message;
  }
  if (LacksRightsUntilRestore(shared_, *caller_)) {
    return "the cluster waits to be restored from its bucket, and has no ACLs yet";
  }
  if (proof_ == Proof::kNone && listener_->login == Login::kTransition) shared_.meter.Anonymous();
  served_ = true;
  return std::nullopt;
}

SaslOutcome Connection::BeginSasl(const std::string& mechanism, bool raw) {
  const std::vector<std::string>& offered = listener_->sasl_mechanisms;
  if (offered.empty()) {
    return Fail(Code::kIllegalSaslState,
                "the client asks for SASL, which this listener does not have; change the client's "
                "security.protocol");
  }
  const bool again = proof_ == Proof::kSasl;
  if (state_ != State::kIdle || (again ? raw : served_)) {
    return Fail(Code::kIllegalSaslState, "SaslHandshake came out of order");
  }
  const bool is_offered = std::ranges::find(offered, mechanism) != offered.end();
  const bool is_bearer = mechanism == security::kBearerMechanism;
  if (is_offered && !is_bearer) exchange_ = shared_.options.security->BeginSasl(mechanism);
  if (is_bearer ? !is_offered : exchange_ == nullptr) {
    return Fail(Code::kUnsupportedSaslMechanism,
                is_bearer ? "the client asks for OAUTHBEARER, which needs oidc.issuer"
                          : "the client's SASL mechanism is not in security.sasl_mechanisms");
  }
  if (is_bearer && !has_tls_ && !IsLoopbackHost(address())) {
    return Fail(Code::kUnsupportedSaslMechanism,
                "a token must not cross a network without TLS; use security.protocol=SASL_SSL");
  }
  if (again && mechanism != mechanism_) {
    return Fail(Code::kIllegalSaslState, "reauthentication cannot change the SASL mechanism");
  }
  mechanism_ = mechanism;
  raw_ = raw;
  began_before_restore_ = shared_.broker.AwaitsRestore();
  state_ = State::kExchanging;
  return {};
}

void Connection::StepSasl(std::string message, Callback<SaslOutcome> done) {
  if (state_ != State::kExchanging) {
    return done(
        Fail(Code::kIllegalSaslState, "SaslAuthenticate needs a successful SaslHandshake first"));
  }
  state_ = State::kVerifying;
  auto on_step = [self = shared_from_this(),
                  done = std::move(done)](Result<security::SaslStep> step) mutable {
    self->post_([self, step = std::move(step), done = std::move(done)]() mutable {
      done(self->OnStep(std::move(step)));
    });
  };
  security::Security& security = *shared_.options.security;
  if (exchange_ == nullptr) return security.StepBearer(*caller_, message, std::move(on_step));
  security.StepSasl(*caller_, exchange_, std::move(message), std::move(on_step));
}

SaslOutcome Connection::OnStep(Result<security::SaslStep> step) {
  if (!step.ok()) {  // audited by Security
    state_ = State::kFailed;
    return {.code = Code::kSaslAuthenticationFailed,
            .text = step.error().message,
            .retriable =
                began_before_restore_ || (step.error().code != ErrorCode::kPermissionDenied &&
                                          step.error().code != ErrorCode::kFailedPrecondition)};
  }
  if (step->principal.empty()) {
    state_ = State::kExchanging;
    return {.text = std::move(step->reply)};
  }
  if (proof_ == Proof::kSasl && step->principal != caller_->principal) {
    return Fail(Code::kSaslAuthenticationFailed, "reauthentication cannot change the user");
  }
  grant_ = std::move(step->grant);
  SetName(Proof::kSasl, std::move(step->principal), false, grant_ ? grant_->groups : nullptr);
  state_ = State::kIdle;
  password_login_ = std::exchange(exchange_, nullptr);
  valid_at_generation_ = 0;  // the password may have changed since the worker checked it
  const int64_t lifetime_ms = SessionLifetimeMs();
  if (lifetime_ms > 0) expires_us_ = shared_.NowUs() + lifetime_ms * 1000;
  return {.text = std::move(step->reply), .session_lifetime_ms = lifetime_ms};
}

int64_t Connection::SessionLifetimeMs() const {
  // Java's client counts in nanoseconds, which a token for centuries would overflow.
  constexpr int64_t kYearMs = int64_t{365} * 24 * 3600 * 1000;
  const int64_t limit_ms = listener_->session_lifetime_ms;
  if (!grant_) return limit_ms;
  return std::min(shared_.options.security->MillisLeft(*grant_), limit_ms > 0 ? limit_ms : kYearMs);
}

SaslOutcome Connection::Fail(Code code, std::string why) {
  state_ = State::kFailed;
  if (shared_.options.security != nullptr) shared_.options.security->NoteFailedLogin(*caller_, why);
  return {.code = code, .text = std::move(why)};
}

void Connection::HandToWorkers(Callback<> serve) {
  is_with_workers_ = true;
  shared_.options.workers->Submit(turn(),
                                  [self = shared_from_this(), serve = std::move(serve)]() mutable {
                                    std::exchange(serve, nullptr)();
                                    self->post_([self] {
                                      self->is_with_workers_ = false;
                                      if (self->resume_) self->resume_();
                                    });
                                  });
}

void Connection::OnClosed() { CloseShareSessions(shared_, number_); }

void Connection::Mute(int64_t for_us) {
  if (for_us <= MutedUs()) return;
  muted_at_revision_ = shared_.options.throttle->revision();
  muted_until_us_ = shared_.NowUs() + for_us;
}

int64_t Connection::MutedUs() const {
  const int64_t until_us = muted_until_us_;
  if (until_us == 0 || muted_at_revision_ != shared_.options.throttle->revision()) return 0;
  return std::max<int64_t>(until_us - shared_.NowUs(), 0);
}

}  // namespace jangada::server::kafka
