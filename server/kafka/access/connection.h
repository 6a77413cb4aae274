// Connection: who the client of one connection is, and how far its SASL exchange has come. It knows
// no socket. A name comes from a certificate or from SASL, which wins. A SASL client renews its
// session by another exchange for the same user and mechanism (KIP-368). Any failure is final.
// A login by password holds only as long as the user keeps that password.
//
// On the connection's thread; listener(), Mute and MutedUs on any.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/callback.h"
#include "server/kafka/access/listener_policy.h"
#include "server/kafka/handler_context.h"
#include "server/kafka/protocol/errors.h"
#include "server/security/security.h"

namespace jangada::server::kafka {

/// Of a request from a client that must log in and has not: a SASL message and its header.
inline constexpr size_t kMaxLoginFrameBytes = 4 * security::kMaxSaslMessageBytes;

/// Why a connection is closed once Connection::IsRevoked.
inline constexpr const char* kLoginRevoked = "its user was deleted, or has a new password";

struct SaslOutcome {
  Code code = Code::kNone;
  std::string text = {};  // the server's SASL message, or why the step failed
  int64_t session_lifetime_ms = 0;
  /// Clients give up at any error code, so a failure that may pass is told only by closing.
  bool retriable = false;
};

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  /// Takes a task from any thread to the connection's.
  using Post = std::function<void(Callback<>)>;

  /// `address`: the client's, without its port. `post` may be null without SASL and workers.
  Connection(HandlerContext& shared, std::shared_ptr<const ListenerPolicy> listener,
             const std::string& address, Post post);

  const ListenerPolicy& listener() const { return *listener_; }
  const std::string& address() const { return caller_->host; }
  /// By the API's clock.
  int64_t opened_us() const { return opened_us_; }
  /// A call that ends on another thread keeps a copy.
  const std::shared_ptr<const security::Caller>& caller() const { return caller_; }

  /// The connection is encrypted, so a token may cross it. REQUIRES: no request has come yet.
  void OnTls() { has_tls_ = true; }
  /// Names the client by its verified certificate. REQUIRES: no request has come yet.
  /// `former_subject`: x509::FormerSubject; empty: the same.
  void OnCertificate(const std::string& subject, bool is_node,
                     const std::string& former_subject = {});
  /// Why a request of that key is not served, which closes the connection; nullopt: it is served.
  std::optional<std::string> Admit(int16_t key);
  /// `raw`: the exchange's messages follow as bare frames, as after SaslHandshake v0.
  SaslOutcome BeginSasl(const std::string& mechanism, bool raw);
  void StepSasl(std::string message, Callback<SaslOutcome> done);

  /// The client logged in with a password that is no longer its user's. While no user or ACL
  /// changes, this only compares two numbers.
  bool IsRevoked();
  /// Null unless it logged in with a password.
  const std::shared_ptr<const security::SaslExchange>& password_login() const {
    return password_login_;
  }

  /// Only ApiVersions and SASL are served until it has.
  bool must_log_in() const;
  /// Of a request until then. Only the message with a provider's token may be a long one.
  size_t max_login_frame_bytes() const {
    return mechanism_ == security::kBearerMechanism ? security::kMaxBytesWithToken
                                                    : kMaxLoginFrameBytes;
  }
  /// A request was let in that is no part of connecting or logging in.
  bool was_served() const { return served_; }
  bool expects_raw_message() const { return state_ == State::kExchanging && raw_; }
  /// A SASL message is being checked, and the next frame must wait for the outcome.
  bool verifying() const { return state_ == State::kVerifying; }

  /// The user whose share its groups and transactional ids take.
  std::string owner() const { return std::string(caller_->owner()); }
  /// Its caller's turn at the workers.
  CallerKey turn() const { return CallerKeyOf(caller_->turn_name()); }
  /// Has the workers start a request. The next frame must wait until they have, so that requests
  /// reach the broker in order. REQUIRES: the node has workers, and the connection a `post`.
  void HandToWorkers(Callback<> serve);
  bool is_with_workers() const { return is_with_workers_; }
  /// `resume` runs when the workers have started a request.
  void OnResume(std::function<void()> resume) { resume_ = std::move(resume); }
  /// Differs between the connections of sockets; 0 without a `post`.
  uint64_t number() const { return number_; }

  /// The socket is closed: the share sessions that it carried end.
  void OnClosed();

  /// The client is over a quota: no further request is read for so long, or until quotas change.
  /// REQUIRES: the node has a Throttle.
  void Mute(int64_t for_us);
  /// What is left of that time.
  int64_t MutedUs() const;

 private:
  enum class State : uint8_t { kIdle, kExchanging, kVerifying, kFailed };
  enum class Proof : uint8_t { kNone, kCertificate, kSasl };

  void SetName(Proof proof, std::string principal, bool super_user, security::Groups groups = {});
  int64_t SessionLifetimeMs() const;
  SaslOutcome OnStep(Result<security::SaslStep> step);
  /// Ends the connection's logins, and audits why.
  SaslOutcome Fail(Code code, std::string why);

  HandlerContext& shared_;
  const std::shared_ptr<const ListenerPolicy> listener_;
  const Post post_;
  const int64_t opened_us_;
  const uint64_t number_;

  std::function<void()> resume_;
  bool is_with_workers_ = false;
  std::shared_ptr<const security::Caller> caller_;
  Proof proof_ = Proof::kNone;
  std::string unnamed_certificate_;  // why the client's certificate gave it no name
  bool served_ = false;              // a request was admitted under the present name
  State state_ = State::kIdle;
  bool raw_ = false;
  bool began_before_restore_ = false;  // the exchange, so its user may exist by now
  std::string mechanism_;
  std::shared_ptr<security::SaslExchange> exchange_;              // the one under way
  std::shared_ptr<const security::SaslExchange> password_login_;  // the last that succeeded
  uint64_t valid_at_generation_ = 0;  // of Security, when that login was last found valid
  bool has_tls_ = false;
  security::oidc::GrantPtr grant_;  // of a provider's token
  std::optional<int64_t> expires_us_;
  std::atomic<int64_t> muted_until_us_ = 0;      // 0: it never was
  std::atomic<uint64_t> muted_at_revision_ = 0;  // of the quotas
};

}  // namespace jangada::server::kafka
