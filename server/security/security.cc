#include "server/security/security.h"

#include <algorithm>
#include <atomic>
#include <optional>
#include <utility>

#include "base/base64.h"
#include "base/cut_text.h"
#include "base/subject_spelling.h"
#include "base/thread_executor.h"
#include "base/utf8.h"
#include "server/security/address_range.h"
#include "server/security/audit_log.h"
#include "server/security/crypto.h"
#include "server/security/login_throttle.h"
#include "server/security/principal_mapper.h"
#include "server/security/sasl.h"
#include "server/security/token.h"
#include "server/security/worker_pool.h"

namespace jangada::server::security {
namespace {

/// A few seconds of handshakes or hashing for one thread.
constexpr size_t kMaxQueuedTasks = 2'048;
constexpr size_t kNonceBytes = 24;
constexpr std::string_view kUserType = "User:";

using StatePtr = std::shared_ptr<const SecurityState>;

Error NotLoaded() {
  return {ErrorCode::kUnavailable,
          "this node has not loaded the cluster's users and ACLs yet; retry, or use a super "
          "user's certificate if the cluster has lost its majority"};
}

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

bool IsAddress(const std::string& host) {
  return AddressRange::Parse(CanonicalHost(host) + "/0").has_value();
}

/// Whether an answer tells the client if its password is right.
bool IsVerdict(const Result<Token>&) { return true; }
bool IsVerdict(const Result<SaslStep>& step) { return !step.ok() || !step->principal.empty(); }

}  // namespace

struct Security::Impl {
  Impl(SecurityOptions options_in, PrincipalMapper mapper_in)
      : options(std::move(options_in)),
        mapper(std::move(mapper_in)),
        workers(options.worker_threads, kMaxQueuedTasks) {}
  ~Impl() {
    workers.Stop();
    writer.Stop();
  }

  bool IsSuperUser(std::string_view principal) const {
    return std::ranges::find(options.super_users, principal) != options.super_users.end();
  }
  bool IsExempt(const Caller& caller) const {
    return !options.enforce_acls || caller.super_user || IsSuperUser(caller.principal) ||
           IsSuperUser(caller.former_principal);
  }
  /// Empty: no rule gives it one.
  std::string PrincipalOf(std::string_view subject) const {
    const std::string name = mapper.Map(subject).value_or("");
    return name.empty() ? name : UserPrincipal(name);
  }
  /// nullopt also if a user or a mapping rule may have that very name.
  std::optional<std::string> SubjectMistake(std::string_view principal) const {
    if (!principal.starts_with(kUserType) || mapper.WritesSubjects()) return std::nullopt;
    principal.remove_prefix(kUserType.size());
    const StatePtr now = state.load();
    return OrEmpty(now).FindUser(principal) == nullptr ? MisspelledSubject(principal)
                                                       : std::nullopt;
  }
  bool IsAllowed(AclSet::Verdict verdict) const {
    return verdict == AclSet::Verdict::kAllowed ||
           (verdict == AclSet::Verdict::kNoAcl && options.allow_everyone_if_no_acl);
  }

  Error Failed(const Caller& from, std::string_view user, Error error) {
    ++(error.code == ErrorCode::kThrottled ? throttled_logins : failed_logins);
    if (audit) audit->Record(from, {"Login", "user", user}, error);
    return error;
  }
  Error Throttled(const Caller& from, std::string_view user) {
    return Failed(
        from, user,
        {ErrorCode::kThrottled,
         "too many logins from this address have failed; wait a few seconds and try again"});
  }
  Error Busy(const Caller& from, std::string_view user) {
    return Failed(from, user,
                  {ErrorCode::kThrottled, "this node cannot take more logins now; retry"});
  }

  template <class T>
  struct Attempt {
    Caller from;
    std::string user;
    Callback<Result<T>> done;
  };

  /// Runs `check(state)` on a worker, under the throttle.
  template <class T, class Check>
  void Try(Attempt<T> attempt_in, Check check) {
    const auto attempt = std::make_shared<Attempt<T>>(std::move(attempt_in));
    if (!state.load()) return attempt->done(NotLoaded());
    const bool queued =
        workers.TrySubmit(attempt->from.host, [this, attempt, check = std::move(check)] {
          const int64_t began_us = writer.NowUs();
          if (!throttle.Admits(attempt->from.host, attempt->user, began_us)) {
            return AnswerThrottled(attempt);
          }
          Result<T> result = check(*state.load());
          if (!IsVerdict(result)) return attempt->done(std::move(result));
          Deliver(attempt, std::move(result), began_us);
        });
    if (!queued) attempt->done(Busy(attempt->from, attempt->user));
  }

  /// The delay counts from `began_us`, so it also hides how long the hashing took.
  template <class T>
  void Deliver(const std::shared_ptr<Attempt<T>>& attempt, Result<T> verdict, int64_t began_us) {
    const Caller& from = attempt->from;
    const std::optional<int64_t> due_us =
        throttle.Settle(from.host, attempt->user, verdict.ok(), began_us);
    if (!due_us) return AnswerThrottled(attempt);
    if (verdict.ok()) {
      ++logins;
    } else {
      Failed(from, attempt->user, verdict.error());
    }
    // Only Kafka's clients repeat a wrong password. The others would give up before the answer.
    const int64_t longest_us =
        from.api == "kafka" ? LoginThrottle::kMaxDelayUs : LoginThrottle::kMaxDebtUs;
    AnswerAfter(std::min(*due_us - writer.NowUs(), longest_us), attempt, std::move(verdict));
  }

  /// Late, so that a client that retries at once leaves the next verdicts to others.
  template <class T>
  void AnswerThrottled(const std::shared_ptr<Attempt<T>>& attempt) {
    AnswerAfter(LoginThrottle::kMaxDebtUs, attempt,
                Result<T>(Throttled(attempt->from, attempt->user)));
  }

  /// At once if too many answers wait; it is the throttle that bounds guessing, and not the delay.
  template <class T>
  void AnswerAfter(int64_t delay_us, const std::shared_ptr<Attempt<T>>& attempt, Result<T> answer) {
    if (delay_us <= 0 ||
        !workers.TrySubmit(
            attempt->from.host, [attempt, answer] { attempt->done(answer); }, delay_us)) {
      attempt->done(std::move(answer));
    }
  }

  // Constant once the APIs serve.
  const SecurityOptions options;
  const PrincipalMapper mapper;
  SecurityAdmin* admin = nullptr;

  std::atomic<StatePtr> state;  // nullptr: not loaded
  std::atomic<uint64_t> logins = 0;
  std::atomic<uint64_t> failed_logins = 0;
  std::atomic<uint64_t> throttled_logins = 0;
  std::atomic<uint64_t> denied_requests = 0;
  LoginThrottle throttle;
  TokenCache tokens;
  ThreadExecutor writer{"audit-writer"};  // also the clock, which any thread may read
  std::optional<AuditLog> audit;
  WorkerPool workers;
};

Result<std::unique_ptr<Security>> Security::Open(SecurityOptions options) {
  Result<PrincipalMapper> mapper = PrincipalMapper::Parse(options.principal_mapping);
  if (!mapper.ok()) {
    return Error{ErrorCode::kInvalidArgument,
                 "security.principal_mapping_rules: " + mapper.error().message};
  }
  auto impl = std::make_unique<Impl>(std::move(options), *std::move(mapper));
  if (const SecurityOptions& set = impl->options; !set.audit_file.empty()) {
    impl->audit.emplace(set.audit_file, set.audit_max_bytes, set.node_id, impl->writer);
    if (const Status opened = impl->audit->Open(); !opened.ok()) {
      return Error{ErrorCode::kInvalidArgument,
                   opened.error().message +
                       "; set security.audit_file to a file in a folder that the node may write"};
    }
  }
  return std::unique_ptr<Security>(new Security(std::move(impl)));
}

Security::Security(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Security::~Security() { impl_->workers.Stop(); }  // their tasks may still call this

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
  const Result<std::string> user =
      impl_->tokens.Verify(state, token, impl_->writer.WallNowMs() - age_ms);
  if (user.ok()) return UserPrincipal(*user);
  if (user.error().code == ErrorCode::kUnavailable) return user.error();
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
                "' on " + what + "; an administrator can change that with `jangada acl`"};
  Audit(caller, {action, NameOf(resource.type), resource.name, NameOf(operation)}, denied);
  return denied;
}

Status Security::CheckLoaded() const { return impl_->state.load() ? Status() : NotLoaded(); }

std::string Security::WhyUnmatched(const Acl& acl) const {
  if (!acl.principal.starts_with(kUserType)) {
    return "no client has the principal '" + acl.principal + "'; write User:NAME";
  }
  if (const auto mistake = impl_->SubjectMistake(acl.principal)) return *mistake;
  if (AddressRange::Parse(acl.host)) {
    if (acl.set_as_range || acl.permission == Permission::kDeny) return "";
    return "it was stored before the cluster knew ranges; set it again, or delete it";
  }
  if (acl.host == kWildcard || IsAddress(acl.host)) return "";
  return "no client has the host '" + acl.host +
         "'; give an IP address, a range such as 10.0.0.0/8, or *";
}

Status Security::CheckNewAcl(const Acl& acl) const {
  TRY(CheckAcl(acl));
  Acl stored = acl;
  stored.set_as_range = true;
  std::string why = WhyUnmatched(stored);
  // Kafka stores allows for host names and for other types of principals, which open nothing.
  const bool as_in_kafka =
      acl.permission == Permission::kAllow && !impl_->SubjectMistake(acl.principal) &&
      (acl.host.find('/') == std::string::npos || AddressRange::Parse(acl.host));
  if (why.empty() || as_in_kafka) return {};
  return Error{ErrorCode::kInvalidArgument, std::move(why)};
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

void Security::Load(StatePtr state) {
  impl_->state.store(state ? std::move(state) : std::make_shared<const SecurityState>());
}

SecurityStats Security::stats() const {
  return {.logins = impl_->logins,
          .failed_logins = impl_->failed_logins,
          .throttled_logins = impl_->throttled_logins,
          .denied_requests = impl_->denied_requests,
          .dropped_audit_lines = impl_->audit ? impl_->audit->dropped() : 0};
}

}  // namespace jangada::server::security
