// Security: what the APIs of a node ask about a caller: who it is, what it may do, and the audit
// log of what it did. Which port demands a login is the APIs' own matter.
//
// It fails closed: until the node has loaded the cluster's users and ACLs, no password or token is
// accepted, and where ACLs are enforced only super users are allowed anything.
//
// Any thread; nothing here blocks. A `done` is called exactly once, on a worker or at once.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/config/issuer_config.h"
#include "server/security/acl.h"
#include "server/security/caller.h"
#include "server/security/oidc/grant.h"
#include "server/security/security_stats.h"
#include "server/security/user.h"

namespace jangada::server::security {

class AclSet;
class SaslExchange;
class SecurityAdmin;
struct SecurityState;
class WorkerPool;

inline constexpr std::array<std::string_view, 3> kSaslMechanisms = {"PLAIN", "SCRAM-SHA-256",
                                                                    "SCRAM-SHA-512"};
/// Longer SASL messages are refused.
inline constexpr size_t kMaxSaslMessageBytes = 4'096;

/// The mechanism of providers' tokens. Its one message goes to StepBearer.
inline constexpr std::string_view kBearerMechanism = "OAUTHBEARER";
/// Of that message or of a call's metadata: the longest token, and what goes with it.
inline constexpr size_t kMaxBytesWithToken = 80 << 10;

struct SecurityOptions {
  int32_t node_id = 0;
  bool enforce_acls = false;
  std::vector<std::string> super_users = {};  // principals
  bool allow_everyone_if_no_acl = false;
  std::string principal_mapping = "DEFAULT";  // as Kafka's ssl.principal.mapping.rules
  int64_t token_lifetime_ms = 900'000;
  std::string audit_file = {};  // empty: no audit log
  int64_t audit_max_bytes = 64 << 20;
  size_t worker_threads = 1;  // see WorkerPool
  /// Set if the listeners offer only one of the two. See VerifyPassword.
  std::optional<ScramMechanism> offered_scram = {};
  std::vector<IssuerConfig> issuers = {};  // with "" for no prefix
  std::string keys_folder = {};            // empty: their keys are not kept on disk
  int64_t keys_refresh_ms = 300'000;
};

struct SaslStep {
  std::string reply;          // for the client; may be empty
  std::string principal;      // empty: the exchange goes on
  oidc::GrantPtr grant = {};  // of a provider's token
};

struct Token {
  std::string text;  // fit for a bearer token of HTTP
  std::string principal;
  int64_t lifetime_ms = 0;
};

struct AuditEvent {
  std::string_view action;         // the request: "CreateTopics"
  std::string_view resource_type;  // "topic", "group", "user", "acl", "node", "config", "cluster"
  std::string_view resource = {};  // its name
  std::string_view detail = {};    // "partitions=3"; never a secret
  /// Some clients do this all the time, so only the first few in a row are written.
  bool routine = false;
};

class Security {
 public:
  /// Fails for mapping rules or an issuer's files that cannot be read, and for an audit file that
  /// cannot be written.
  static Result<std::unique_ptr<Security>> Open(SecurityOptions options);
  ~Security();

  // ---- who it is ----
  // `from` gives host and API. Failures are counted, audited and delayed here. kPermissionDenied:
  // wrong or malformed, with a sentence for the client. kUnavailable, kThrottled: no verdict; the
  // client should try again.

  /// nullptr: `mechanism` is not among kSaslMechanisms.
  std::shared_ptr<SaslExchange> BeginSasl(std::string_view mechanism) const;
  /// Answers the client's next message. REQUIRES: the exchange's previous step is done.
  void StepSasl(const Caller& from, std::shared_ptr<SaslExchange> exchange, std::string message,
                Callback<Result<SaslStep>> done);
  /// Whether a login by `exchange` still holds: its user exists, and has the same credential.
  /// REQUIRES: the exchange has succeeded.
  bool IsStillValid(const SaslExchange& exchange) const;
  /// Rises when users or ACLs change, so IsStillValid need not be asked again until it does. It is
  /// above 0 once they are loaded, and takes no lock.
  uint64_t generation() const;
  /// The token is valid on all nodes until it expires or the user's credentials change.
  void Login(const Caller& from, std::string user, std::string password,
             Callback<Result<Token>> done);
  /// Takes microseconds. `age_ms`: since the call began; a stream outlives the expiry of its token.
  Result<std::string> PrincipalOfToken(const Caller& from, std::string_view token,
                                       int64_t age_ms = 0);
  /// `from` under the name of a verified certificate, whose subject is given in both spellings of
  /// base/x509.h. That of a super user is not mapped.
  Result<Caller> CallerOfSubject(const Caller& from, std::string_view subject,
                                 std::string_view former_subject);
  /// Counts and audits what an API refuses by itself: no credentials, a bad certificate.
  void NoteFailedLogin(const Caller& from, std::string_view reason);

  // ---- who it is, by an identity provider's token ----
  // A signature cannot be guessed, so these failures are neither delayed nor held against an
  // address. kFailedPrecondition: the cluster's upgrade is not finalized.

  bool trusts_providers() const;
  /// Whether the token is for the methods below, and not for PrincipalOfToken.
  bool IsProviderToken(std::string_view token) const;
  /// Takes microseconds. Null: only VerifyToken can tell.
  oidc::GrantPtr KnownGrant(std::string_view token);
  /// May wait some seconds for the provider's keys.
  void VerifyToken(const Caller& from, std::string token, Callback<Result<oidc::GrantPtr>> done);
  /// VerifyToken for the message of SASL OAUTHBEARER.
  void StepBearer(const Caller& from, std::string_view message, Callback<Result<SaslStep>> done);
  /// For a session or a stream, which ends with its token. Leaves no trace.
  Status CheckGrant(const oidc::Grant& grant) const;
  /// At least 1.
  int64_t MillisLeft(const oidc::Grant& grant) const;

  // ---- what it may do; everything, unless ACLs are enforced ----

  bool enforces_acls() const;
  /// Leaves no trace: for filtering lists, and for the first of two alternatives.
  bool Allows(const Caller& caller, Operation operation, Resource resource) const;
  /// Whether there can be any resource of the type on which the operation is allowed.
  bool AllowsAny(const Caller& caller, Operation operation, ResourceType type) const;
  /// Kafka's "authorized operations": bit n stands for the operation of number n.
  int32_t AllowedOperations(const Caller& caller, Resource resource) const;
  /// As Allows, but a refusal is counted and audited under `action`, the request's name.
  /// kPermissionDenied names the missing ACL; kUnavailable: the ACLs are not loaded yet.
  Status Authorize(const Caller& caller, Operation operation, Resource resource,
                   std::string_view action);
  /// kUnavailable until users and ACLs are loaded: a list filtered before that would look empty.
  Status CheckLoaded() const;
  /// The operations on the cluster that the caller is allowed now, and would not be under `next`.
  std::vector<Operation> ClusterRightsLost(const Caller& caller, const AclSet& next) const;

  // ---- mistakes in ACLs and names; an ACL that is stored already passes both checks ----

  /// Why no request can match the ACL, and what to do; empty: one can.
  std::string WhyUnmatched(const Acl& acl) const;
  /// The same for a user's name, without "User:". The user need not exist yet.
  std::string WhyNoUserIsNamed(std::string_view name) const;
  /// For both APIs. As CheckAcl, and refuses a deny for a client that cannot exist.
  Status CheckNewAcl(const Acl& acl) const;
  /// For the gRPC API. As CheckNewAcl, and refuses every ACL that no request can match.
  Status CheckCanMatch(const Acl& acl) const;
  /// Refuses a name that is reserved for a provider's tokens.
  Status CheckNewUser(std::string_view name) const;

  // ---- what it did ----

  /// For an authorized change, once its outcome is known.
  void Audit(const Caller& caller, const AuditEvent& event, const Status& outcome);

  WorkerPool& workers();
  /// REQUIRES: SetAdmin was called.
  SecurityAdmin& admin();

  // ---- for the node ----

  void SetAdmin(SecurityAdmin& admin);
  /// The date by which providers' tokens are judged, in place of this node's clock. Before Load. It
  /// is not asked after Stop.
  void SetDate(std::function<int64_t()> date_ms);
  /// The cluster's present users and ACLs; nullptr: it has none.
  void Load(std::shared_ptr<const SecurityState> state);
  /// Answers what waits for a provider, and stops the workers. Idempotent.
  void Stop();
  SecurityStats stats() const;

 private:
  struct Impl;
  explicit Security(std::unique_ptr<Impl> impl);
  /// The part of WhyUnmatched that concerns the type of the principal, subjects and the host.
  std::string WhyNoClient(const Acl& acl) const;

  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server::security
