// SaslExchange: the server's side of one login by PLAIN (RFC 4616) or SCRAM (RFC 5802, 7677), as a
// pure state machine. An unknown user gets the answers of a known one whose password is wrong. No
// error quotes the client's bytes, which may hold a password. One thread at a time. OAUTHBEARER
// (RFC 7628) has one message and no state, so a function reads it.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "server/security/security_state.h"

namespace jangada::server::security {

/// Computes for milliseconds, whether or not there is such a user. kPermissionDenied. If the user
/// has a credential for `offered`, only that counts: the other is one that nobody keeps current.
/// Returns the credential that the password matches.
Result<ScramCredential> VerifyPassword(const SecurityState& state, std::string_view user,
                                       std::string_view password,
                                       const std::optional<ScramMechanism>& offered = {});

struct BearerMessage {
  std::string token;
  std::string authorization_id;  // may be empty
};

/// Extensions are ignored. kPermissionDenied.
Result<BearerMessage> ReadBearerMessage(std::string_view message);

class SaslExchange {
 public:
  /// `offered`: see VerifyPassword.
  static SaslExchange Plain(std::optional<ScramMechanism> offered = {});
  /// `nonce`: unpredictable, printable, without commas.
  static SaslExchange Scram(ScramMechanism mechanism, std::string nonce);

  /// The reply to the client's next message. An error (kPermissionDenied) ends the exchange.
  Result<std::string> Step(std::string_view message, const SecurityState& state);

  /// Who the client says it is, by `message` or an earlier one; empty if that cannot be read.
  std::string ClaimedUser(std::string_view message) const;
  /// nullopt until the client has proved it.
  std::optional<std::string> AuthenticatedUser() const;
  /// Whether `state` still accepts the credential that the client has proved. REQUIRES: it has.
  bool IsValidIn(const SecurityState& state) const;

 private:
  enum class Stage { kPlain, kClientFirst, kClientFinal, kSucceeded, kFailed };

  explicit SaslExchange(Stage stage) : stage_(stage) {}

  Result<std::string> OnPlain(std::string_view message, const SecurityState& state);
  Result<std::string> OnClientFirst(std::string_view message, const SecurityState& state);
  Result<std::string> OnClientFinal(std::string_view message, const SecurityState& state);
  ScramCredential CredentialIn(const SecurityState& state) const;

  Stage stage_;
  ScramMechanism mechanism_ = ScramMechanism::kSha256;
  std::optional<ScramMechanism> offered_;
  std::string user_;
  std::string client_nonce_;
  std::string server_nonce_;
  std::string gs2_header_;
  std::string transcript_;  // the first two parts of RFC 5802's AuthMessage
  ScramCredential proved_;  // once the exchange has succeeded
};

}  // namespace jangada::server::security
