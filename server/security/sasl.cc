#include "server/security/sasl.h"

#include <strings.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "base/base64.h"
#include "base/text.h"
#include "server/security/credentials.h"
#include "server/security/crypto.h"

namespace jangada::server::security {
namespace {

Error Refused(const std::string& why) {
  return {ErrorCode::kPermissionDenied, "authentication failed: " + why};
}
Error WrongPassword() { return Refused("the user name or the password is wrong"); }
Error Malformed(const std::string& what) {
  return Refused("this is not a valid " + what + "; check the client's SASL mechanism");
}
Error ActsAsAnother() { return Refused("the authorization id must be empty or the user's name"); }

/// The name after `key`, in which "=2C" stands for a comma and "=3D" for an equals sign.
std::optional<std::string> ReadName(std::string_view attribute, std::string_view key) {
  if (!attribute.starts_with(key)) return std::nullopt;
  std::string name;
  for (size_t i = key.size(); i < attribute.size(); ++i) {
    if (attribute[i] != '=') {
      name += attribute[i];
      continue;
    }
    const std::string_view escape = attribute.substr(i, 3);
    if (escape != "=2C" && escape != "=3D") return std::nullopt;
    name += escape == "=2C" ? ',' : '=';
    i += 2;
  }
  return name;
}

struct ClientFirst {
  std::string_view gs2_header;
  std::string user;
  std::string_view nonce;
};

Result<ClientFirst> ReadClientFirst(std::string_view message) {
  if (message.starts_with("p=")) return Refused("SCRAM with channel binding is not offered");
  const Error malformed = Malformed("first message of SCRAM");
  const std::vector<std::string_view> parts = SplitIntoViews(message, ',');
  if (parts.size() < 4 || (parts[0] != "n" && parts[0] != "y")) return malformed;
  const std::optional<std::string> user = ReadName(parts[2], "n=");
  if (!user || user->empty() || !parts[3].starts_with("r=") || parts[3].size() == 2)
    return malformed;
  if (!parts[1].empty() && ReadName(parts[1], "a=") != user) return ActsAsAnother();
  // Other extensions are ignored, as the RFC asks.
  if (std::ranges::find(parts, "tokenauth=true") != parts.end()) {
    return Refused("delegation tokens are not supported; log in as a user");
  }
  return ClientFirst{message.substr(0, parts[0].size() + parts[1].size() + 2), *user,
                     parts[3].substr(2)};
}

/// Null: the user has none of that mechanism, or it does not count; see VerifyPassword.
const ScramCredential* AcceptedCredential(const SecurityState& state, std::string_view name,
                                          ScramMechanism mechanism,
                                          const std::optional<ScramMechanism>& offered) {
  const User* user = state.FindUser(name);
  if (user == nullptr) return nullptr;
  if (offered && *offered != mechanism && user->Find(*offered) != nullptr) return nullptr;
  return user->Find(mechanism);
}

}  // namespace

Result<ScramCredential> VerifyPassword(const SecurityState& state, std::string_view user,
                                       std::string_view password,
                                       const std::optional<ScramMechanism>& offered) {
  // HMAC pads its key with zeros, so a password with zero bytes appended would match.
  if (!CheckPassword(password).ok()) return WrongPassword();
  // Kafka's tools can give the two credentials different passwords; either is the user's.
  for (const ScramMechanism mechanism : {ScramMechanism::kSha256, ScramMechanism::kSha512}) {
    const ScramCredential decoy = DecoyCredential(mechanism, user, state.token_key);
    const ScramCredential* real = AcceptedCredential(state, user, mechanism, offered);
    if (MatchesPassword(real == nullptr ? decoy : *real, password) && real != nullptr) return *real;
  }
  return WrongPassword();
}

Result<BearerMessage> ReadBearerMessage(std::string_view message) {
  constexpr std::string_view kAuth = "auth=bearer ";
  const Error malformed = Malformed("message of SASL OAUTHBEARER");
  const std::vector<std::string_view> parts = SplitIntoViews(message, '\x01');
  const std::vector<std::string_view> header = SplitIntoViews(parts[0], ',');
  if (header.size() != 3 || (header[0] != "n" && header[0] != "y")) return malformed;
  const std::optional<std::string> name = header[1].empty() ? "" : ReadName(header[1], "a=");
  const auto auth = std::ranges::find_if(parts, [&](std::string_view part) {
    return part.size() > kAuth.size() && strncasecmp(part.data(), kAuth.data(), kAuth.size()) == 0;
  });
  if (!name || auth == parts.end()) return malformed;
  const size_t begin = std::min(auth->find_first_not_of(' ', kAuth.size()), auth->size());
  return BearerMessage{std::string(auth->substr(begin)), *name};
}

SaslExchange SaslExchange::Plain(std::optional<ScramMechanism> offered) {
  SaslExchange exchange(Stage::kPlain);
  exchange.offered_ = offered;
  return exchange;
}

SaslExchange SaslExchange::Scram(ScramMechanism mechanism, std::string nonce) {
  SaslExchange exchange(Stage::kClientFirst);
  exchange.mechanism_ = mechanism;
  exchange.server_nonce_ = std::move(nonce);
  return exchange;
}

Result<std::string> SaslExchange::Step(std::string_view message, const SecurityState& state) {
  switch (std::exchange(stage_, Stage::kFailed)) {
    case Stage::kPlain: return OnPlain(message, state);
    case Stage::kClientFirst: return OnClientFirst(message, state);
    case Stage::kClientFinal: return OnClientFinal(message, state);
    case Stage::kSucceeded:
    case Stage::kFailed: break;
  }
  return Refused("this SASL exchange has ended; begin with a new handshake");
}

std::string SaslExchange::ClaimedUser(std::string_view message) const {
  if (stage_ == Stage::kPlain) {
    const std::vector<std::string_view> parts = SplitIntoViews(message, '\0');
    return parts.size() == 3 ? std::string(parts[1]) : "";
  }
  if (stage_ != Stage::kClientFirst) return user_;
  const Result<ClientFirst> first = ReadClientFirst(message);
  return first.ok() ? first->user : "";
}

std::optional<std::string> SaslExchange::AuthenticatedUser() const {
  return stage_ == Stage::kSucceeded ? std::optional(user_) : std::nullopt;
}

bool SaslExchange::IsValidIn(const SecurityState& state) const {
  const ScramCredential* now = AcceptedCredential(state, user_, proved_.mechanism, offered_);
  return now != nullptr && *now == proved_;
}

Result<std::string> SaslExchange::OnPlain(std::string_view message, const SecurityState& state) {
  const std::vector<std::string_view> parts = SplitIntoViews(message, '\0');
  if (parts.size() != 3) return Malformed("message of SASL PLAIN");
  user_ = parts[1];
  if (!parts[0].empty() && parts[0] != user_) return ActsAsAnother();
  TRY_ASSIGN(proved_, VerifyPassword(state, user_, parts[2], offered_));
  stage_ = Stage::kSucceeded;
  return std::string();
}

/// The decoy is computed in both cases, so that they take the same time.
ScramCredential SaslExchange::CredentialIn(const SecurityState& state) const {
  const ScramCredential decoy = DecoyCredential(mechanism_, user_, state.token_key);
  const ScramCredential* real = AcceptedCredential(state, user_, mechanism_, offered_);
  return real == nullptr ? decoy : *real;
}

Result<std::string> SaslExchange::OnClientFirst(std::string_view message,
                                                const SecurityState& state) {
  TRY_ASSIGN(const ClientFirst first, ReadClientFirst(message));
  user_ = first.user;
  client_nonce_ = first.nonce;
  gs2_header_ = first.gs2_header;
  const ScramCredential credential = CredentialIn(state);
  std::string reply = "r=" + client_nonce_ + server_nonce_ + ",s=" + Base64(credential.salt) +
                      ",i=" + std::to_string(credential.iterations);
  transcript_ = std::string(message.substr(gs2_header_.size())) + "," + reply;
  stage_ = Stage::kClientFinal;
  return reply;
}

Result<std::string> SaslExchange::OnClientFinal(std::string_view message,
                                                const SecurityState& state) {
  const Error malformed = Malformed("final message of SCRAM");
  const std::vector<std::string_view> parts = SplitIntoViews(message, ',');
  if (parts.size() < 3 || !parts.back().starts_with("p=")) return malformed;
  // Some clients send "biws", which is "n,,", even after they named an authorization id.
  if (parts[0] != "c=" + Base64(gs2_header_) && parts[0] != "c=biws") return malformed;
  // Older librdkafka puts its own nonce in front once more.
  const std::string nonce = client_nonce_ + server_nonce_;
  if (parts[1] != "r=" + nonce && parts[1] != "r=" + client_nonce_ + nonce) return malformed;
  const std::optional<std::string> proof = FromBase64(parts.back().substr(2));
  if (!proof || proof->size() != DigestBytes(mechanism_)) return malformed;

  // Looked up again: the user may have been deleted since the first message.
  const ScramCredential credential = CredentialIn(state);
  const std::string signed_text =
      std::exchange(transcript_, {}) + "," + std::string(message.substr(0, message.rfind(',')));
  std::string client_key = Hmac(mechanism_, credential.stored_key, signed_text);
  for (size_t i = 0; i < client_key.size(); ++i) client_key[i] ^= (*proof)[i];
  if (!SecretsEqual(Digest(mechanism_, client_key), credential.stored_key)) return WrongPassword();
  stage_ = Stage::kSucceeded;
  proved_ = credential;
  return "v=" + Base64(Hmac(mechanism_, credential.server_key, signed_text));
}

}  // namespace jangada::server::security
