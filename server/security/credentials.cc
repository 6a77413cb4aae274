#include "server/security/credentials.h"

#include <utility>

#include "server/security/crypto.h"

namespace jangada::server::security {
namespace {

constexpr size_t kSaltDigits = 25;

/// A number of about 130 bits in base 36, as Kafka's tools draw it: the shape of a salt then does
/// not tell a decoy from a user that either tool created. REQUIRES: more than kSaltDigits bytes.
std::string SaltFrom(std::string_view random) {
  constexpr std::string_view kDigits = "0123456789abcdefghijklmnopqrstuvwxyz";
  std::string salt = static_cast<uint8_t>(random[kSaltDigits]) % 2 == 0 ? "1" : "";
  for (const char byte : random.substr(0, kSaltDigits)) {
    const char digit = kDigits[static_cast<uint8_t>(byte) % kDigits.size()];
    if (digit != '0' || !salt.empty()) salt += digit;
  }
  return salt;
}

std::string StoredKey(ScramMechanism mechanism, std::string_view salted_password) {
  return Digest(mechanism, Hmac(mechanism, salted_password, "Client Key"));
}

}  // namespace

Result<ScramCredential> CredentialFromSaltedPassword(ScramMechanism mechanism, int32_t iterations,
                                                     std::string salt,
                                                     std::string_view salted_password) {
  TRY(CheckScramParameters(mechanism, iterations));
  if (salted_password.size() != DigestBytes(mechanism)) {
    return Error{ErrorCode::kInvalidArgument,
                 "a salted password for " + std::string(NameOf(mechanism)) + " must have " +
                     std::to_string(DigestBytes(mechanism)) + " bytes"};
  }
  return ScramCredential{.mechanism = mechanism,
                         .iterations = iterations,
                         .salt = std::move(salt),
                         .stored_key = StoredKey(mechanism, salted_password),
                         .server_key = Hmac(mechanism, salted_password, "Server Key")};
}

std::string NewSalt() { return SaltFrom(RandomBytes(kSaltDigits + 1)); }

ScramCredential CredentialFromPassword(ScramMechanism mechanism, std::string_view password,
                                       int32_t iterations, std::string salt) {
  const std::string salted = Pbkdf2(mechanism, password, salt, iterations);
  return CredentialFromSaltedPassword(mechanism, iterations, std::move(salt), salted).value();
}

ScramCredential DecoyCredential(ScramMechanism mechanism, std::string_view user,
                                std::string_view key) {
  // To match the stored key, a client would need a preimage of zero.
  const std::string zeros(DigestBytes(mechanism), '\0');
  return {.mechanism = mechanism,
          .salt = SaltFrom(Hmac(mechanism, key, "decoy:" + std::string(user))),
          .stored_key = zeros,
          .server_key = zeros};
}

bool MatchesPassword(const ScramCredential& credential, std::string_view password) {
  const std::string salted =
      Pbkdf2(credential.mechanism, password, credential.salt, credential.iterations);
  return SecretsEqual(StoredKey(credential.mechanism, salted), credential.stored_key);
}

}  // namespace jangada::server::security
