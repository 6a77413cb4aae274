#include "server/security/security.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/utf8.h"
#include "server/security/address_range.h"
#include "server/security/crypto.h"
#include "server/security/oidc/key_source.h"
#include "server/security/principal_mapper.h"
#include "server/security/sasl.h"
#include "server/security/security_impl.h"
#include "server/security/token.h"
#include "server/security/worker_pool.h"

namespace jangada::server::security {
namespace {

constexpr size_t kNonceBytes = 24;

/// Those that Kafka reports for a resource of the type.
std::vector<Operation> OperationsOn(ResourceType type) {
  using O = Operation;
  switch (type) {
    case ResourceType::kTopic:
      return {O::kRead,  O::kWrite,    O::kCreate,          O::kDelete,
              O::kAlter, O::kDescribe, O::kDescribeConfigs, O::kAlterConfigs};
    case ResourceType::kGroup: return {O::kRead, O::kDelete, O::kDescribe};
    case ResourceType::kCluster:
      return {O::kCreate,          O::kAlter,        O::kDescribe,       O::kClusterAction,
              O::kDescribeConfigs, O::kAlterConfigs, O::kIdempotentWrite};
    default: return {};
  }
}

}  // namespace

Result<std::unique_ptr<Security>> Security::Open(SecurityOptions options) {
  Result<PrincipalMapper> mapper = PrincipalMapper::Parse(options.principal_mapping);
  if (!mapper.ok()) {
    return Error{ErrorCode::kInvalidArgument,
                 "security.principal_mapping_rules: " + mapper.error().message};
  }
  for (const IssuerConfig& issuer : options.issuers) {
    const Status usable = oidc::CheckFiles(issuer);
    const bool is_first = &issuer == options.issuers.data();
    if (!usable.ok())
      return Invalid((is_first ? "oidc." : "oidc.more_issuers: ") + usable.error().message);
  }
  auto impl = std::make_unique<Impl>(std::move(options), *std::move(mapper));
  if (const SecurityOptions& set = impl->options; !set.audit_file.empty()) {
    impl->audit.emplace(set.audit_file, set.audit_max_bytes, set.node_id, impl->writer);
    if (const Status opened = impl->audit->Open(); !opened.ok()) {
      return Error{
          ErrorCode::kInvalidArgument,
          opened.error().message +
              "; set security.audit_file to a file in a directory that the node may write"};
    }
  }
  if (const SecurityOptions& set = impl->options; !set.issuers.empty()) {
    impl->providers =
        std::make_unique<oidc::Providers>(set.issuers, set.keys_folder, set.keys_refresh_ms,
                                          impl->workers, [&own = *impl] { return own.date_ms(); });
  }
  return std::unique_ptr<Security>(new Security(std::move(impl)));
}

Security::Security(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Security::~Security() { Stop(); }  // the workers' tasks may still call this

void Security::Stop() { impl_->Stop(); }

// ---- who it is ----

std::shared_ptr<SaslExchange> Security::BeginSasl(std::string_view mechanism) const {
  if (mechanism == "PLAIN")
    return std::make_shared<SaslExchange>(SaslExchange::Plain(impl_->options.offered_scram));
  for (const ScramMechanism scram : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    if (mechanism != NameOf(scram)) continue;
    return std::make_shared<SaslExchange>(
        SaslExchange::Scram(scram, Base64(RandomBytes(kNonceBytes))));
  }
  return nullptr;
}

void Security::StepSasl(const Caller& from, std::shared_ptr<SaslExchange> exchange,
                        std::string message, Callback<Result<SaslStep>> done) {
  if (message.size() > kMaxSaslMessageBytes) {
    return done(impl_->Failed(
        from, "",
        {ErrorCode::kPermissionDenied, "authentication failed: the SASL message is too long"}));
  }
  std::string user = exchange->ClaimedUser(message);
  auto step = [exchange = std::move(exchange),
               message = std::move(message)](const SecurityState& state) -> Result<SaslStep> {
    TRY_ASSIGN(std::string reply, exchange->Step(message, state));
    const std::optional<std::string> proved = exchange->AuthenticatedUser();
    return SaslStep{std::move(reply), proved ? UserPrincipal(*proved) : ""};
  };
  impl_->Try<SaslStep>({from, std::move(user), std::move(done)}, std::move(step));
}

bool Security::IsStillValid(const SaslExchange& exchange) const {
  return exchange.IsValidIn(*impl_->state.load());
}

uint64_t Security::generation() const { return impl_->generation; }

void Security::Login(const Caller& from, std::string user, std::string password,
                     Callback<Result<Token>> done) {
  if (user.size() > kMaxUserNameBytes || password.size() > kMaxPasswordBytes) {
    return done(
        impl_->Failed(from, "",
                      {ErrorCode::kPermissionDenied,
                       "authentication failed: the user name or the password is too long"}));
  }
  auto issue = [&impl = *impl_, user,
                password = std::move(password)](const SecurityState& state) -> Result<Token> {
    TRY(VerifyPassword(state, user, password, impl.options.offered_scram));
    const int64_t lifetime_ms = impl.options.token_lifetime_ms;
    return Token{IssueToken(state, *state.FindUser(user), impl.writer.WallNowMs() + lifetime_ms),
                 UserPrincipal(user), lifetime_ms};
  };
  impl_->Try<Token>({from, std::move(user), std::move(done)}, std::move(issue));
}

Result<std::string> Security::PrincipalOfToken(const Caller& from, std::string_view token,
                                               int64_t age_ms) {
  const StatePtr state = impl_->state.load();
  if (!state) return NotLoaded();
  if (token.starts_with("eyJ")) {  // as every JWT does
    return impl_->Failed(
        from, "",
        oidc::Grant::Refusal("node " + std::to_string(impl_->options.node_id) +
                             " trusts no identity provider; set oidc.issuer on every node"));
  }
  const int64_t now_ms = impl_->writer.WallNowMs();
  Result<std::string> user = impl_->tokens.Verify(state, token, now_ms - age_ms);
  if (user.ok()) return UserPrincipal(*user);
  if (user.error().code == ErrorCode::kUnavailable) {
    if (WasJustIssued(token, impl_->options.token_lifetime_ms, now_ms)) return user.error();
    user = InvalidToken();
  }
  return impl_->Failed(from, ClaimedUserOfToken(token), user.error());
}

Result<Caller> Security::CallerOfSubject(const Caller& from, std::string_view subject,
                                         std::string_view former_subject) {
  Caller caller = from;
  caller.principal = UserPrincipal(subject);
  caller.former_principal = UserPrincipal(former_subject);
  // Rules that were written for applications must not lock the administrator out.
  if (!impl_->IsSuperUser(caller.principal) && !impl_->IsSuperUser(caller.former_principal)) {
    caller.principal = impl_->PrincipalOf(subject);
    caller.former_principal = subject == former_subject ? "" : impl_->PrincipalOf(former_subject);
  }
  if (caller.principal.empty()) caller.principal = caller.former_principal;
  if (caller.former_principal == caller.principal) caller.former_principal.clear();
  if (!caller.principal.empty()) return caller;
  return impl_->Failed(
      from, subject,
      {ErrorCode::kPermissionDenied,
       subject.empty()
           ? "the certificate has an empty subject, and alternative names do not name a "
             "client; have it issued with a common name"
           : "security.principal_mapping_rules gives no name to the certificate '" +
                 std::string(subject) + "'"});
}

void Security::NoteFailedLogin(const Caller& from, std::string_view reason) {
  impl_->Failed(from, "", {ErrorCode::kPermissionDenied, std::string(reason)});
}

// ---- what it may do ----

bool Security::enforces_acls() const { return impl_->options.enforce_acls; }

bool Security::Allows(const Caller& caller, Operation operation, Resource resource) const {
  if (impl_->IsExempt(caller)) return true;
  const StatePtr state = impl_->state.load();
  return state && impl_->IsAllowed(state->acls->Decide(caller, operation, resource));
}

bool Security::AllowsAny(const Caller& caller, Operation operation, ResourceType type) const {
  // Only wildcards apply to the empty name: it stands for the resources that no ACL names.
  if (Allows(caller, operation, {type, ""})) return true;
  const StatePtr state = impl_->state.load();
  return state && state->acls->AllowsAny(caller, operation, type);
}

int32_t Security::AllowedOperations(const Caller& caller, Resource resource) const {
  int32_t bits = 0;
  for (const Operation operation : OperationsOn(resource.type)) {
    if (Allows(caller, operation, resource)) bits |= 1 << static_cast<int>(operation);
  }
  return bits;
}

Status Security::Authorize(const Caller& caller, Operation operation, Resource resource,
                           std::string_view action) {
  if (impl_->IsExempt(caller)) return {};
  const StatePtr state = impl_->state.load();
  if (!state) return NotLoaded();
  if (impl_->IsAllowed(state->acls->Decide(caller, operation, resource))) return {};
  ++impl_->denied_requests;
  const std::string what = resource.type == ResourceType::kCluster
                               ? "the cluster"
                               : std::string(NameOf(resource.type)) + " '" +
                                     ToUtf8(CutText(std::string(resource.name), kMaxAclNameBytes)) +
                                     "'";
  Status denied =
      Error{ErrorCode::kPermissionDenied,
            caller.principal + " is not allowed the operation '" + std::string(NameOf(operation)) +
                "' on " + what + "; an administrator can change that with `jangada acl`",
            resource.type == ResourceType::kTopic ? ErrorReason::kTopicNotAuthorized
                                                  : ErrorReason::kUnspecified};
  Audit(caller, {action, NameOf(resource.type), resource.name, NameOf(operation)}, denied);
  return denied;
}

Status Security::CheckLoaded() const { return impl_->state.load() ? Status() : NotLoaded(); }

std::vector<Operation> Security::ClusterRightsLost(const Caller& caller, const AclSet& next) const {
  if (impl_->IsExempt(caller)) return {};
  std::vector<Operation> lost = OperationsOn(ResourceType::kCluster);
  std::erase_if(lost, [&](Operation operation) {
    return !Allows(caller, operation, Resource::Cluster()) ||
           impl_->IsAllowed(next.Decide(caller, operation, Resource::Cluster()));
  });
  return lost;
}

// ---- the rest ----

void Security::Audit(const Caller& caller, const AuditEvent& event, const Status& outcome) {
  if (impl_->audit) impl_->audit->Record(caller, event, outcome);
}

WorkerPool& Security::workers() { return impl_->workers; }

SecurityAdmin& Security::admin() {
  CHECK(impl_->admin != nullptr);
  return *impl_->admin;
}

void Security::SetAdmin(SecurityAdmin& admin) { impl_->admin = &admin; }

void Security::SetDate(std::function<int64_t()> date_ms) { impl_->date_ms = std::move(date_ms); }

void Security::Load(StatePtr state) {
  if (!state) state = std::make_shared<const SecurityState>();
  if (impl_->state.exchange(state) != state) ++impl_->generation;
}

SecurityStats Security::stats() const {
  return {.logins = impl_->logins,
          .failed_logins = impl_->failed_logins,
          .throttled_logins = impl_->throttled_logins,
          .denied_requests = impl_->denied_requests,
          .dropped_audit_lines = impl_->audit ? impl_->audit->dropped() : 0,
          .issuers = impl_->providers ? impl_->providers->stats() : std::vector<IssuerStats>()};
}

}  // namespace jangada::server::security
