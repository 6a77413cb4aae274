// The state of Security, and how it delays and counts logins. Private to security.cc and
// security_providers.cc.
#pragma once

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "base/subject_spelling.h"
#include "base/thread_executor.h"
#include "server/security/audit_log.h"
#include "server/security/login_throttle.h"
#include "server/security/oidc/providers.h"
#include "server/security/oidc/token_names.h"
#include "server/security/principal_mapper.h"
#include "server/security/security.h"
#include "server/security/token.h"
#include "server/security/worker_pool.h"

namespace jangada::server::security {

/// A few seconds of handshakes or hashing for one thread.
inline constexpr size_t kMaxQueuedTasks = 2'048;

using StatePtr = std::shared_ptr<const SecurityState>;

inline Error NotLoaded() {
  return {ErrorCode::kUnavailable,
          "this node has not loaded the cluster's users and ACLs yet; retry, or use a super "
          "user's certificate if the cluster has lost its majority"};
}

/// Whether an answer tells the client if its password is right.
inline bool IsVerdict(const Result<Token>&) { return true; }
inline bool IsVerdict(const Result<SaslStep>& step) {
  return !step.ok() || !step->principal.empty();
}

struct Security::Impl {
  Impl(SecurityOptions options_in, PrincipalMapper mapper_in)
      : options(std::move(options_in)),
        mapper(std::move(mapper_in)),
        token_names(options.issuers, options.super_users),
        workers(options.worker_threads, kMaxQueuedTasks) {}
  ~Impl() {
    Stop();
    writer.Stop();
  }
  void Stop() {
    if (providers) providers->Stop();
    workers.Stop();
  }

  bool IsSuperUser(std::string_view principal) const {
    return std::ranges::find(options.super_users, principal) != options.super_users.end();
  }
  bool IsExempt(const Caller& caller) const {
    return !options.enforce_acls || caller.super_user || IsSuperUser(caller.principal) ||
           IsSuperUser(caller.former_principal) ||
           std::ranges::any_of(options.super_users,
                               [&](const std::string& one) { return caller.IsIn(one); });
  }
  /// Empty: no rule gives it one, or one that is reserved for tokens.
  std::string PrincipalOf(std::string_view subject) const {
    const std::string name = mapper.Map(subject).value_or("");
    return name.empty() || token_names.IsReserved(name) ? "" : UserPrincipal(name);
  }
  /// nullopt also if a user or a mapping rule may have that very name.
  std::optional<std::string> SubjectMistake(std::string_view principal) const {
    if (!principal.starts_with(kUserType) || mapper.WritesSubjects()) return std::nullopt;
    principal.remove_prefix(kUserType.size());
    if (token_names.IsReserved(principal)) return std::nullopt;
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
  const oidc::TokenNames token_names;
  SecurityAdmin* admin = nullptr;
  std::function<int64_t()> date_ms = [this] { return writer.WallNowMs(); };

  std::atomic<StatePtr> state;           // nullptr: not loaded
  std::atomic<uint64_t> generation = 0;  // rises after `state` has changed
  std::atomic<uint64_t> logins = 0;
  std::atomic<uint64_t> failed_logins = 0;
  std::atomic<uint64_t> throttled_logins = 0;
  std::atomic<uint64_t> denied_requests = 0;
  LoginThrottle throttle;
  TokenCache tokens;
  ThreadExecutor writer{"audit-writer"};  // also the clock, which any thread may read
  std::optional<AuditLog> audit;
  WorkerPool workers;
  std::unique_ptr<oidc::Providers> providers;  // null: it trusts none
};

}  // namespace jangada::server::security
