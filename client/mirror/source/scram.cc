#include "client/mirror/source/scram.h"

#include <charconv>
#include <ranges>
#include <utility>

#include "base/base64.h"

namespace jangada::client::mirror {
namespace {

/// A server could else keep this process busy for hours.
constexpr int32_t kMostScramIterations = 1'000'000;

std::string_view ScramAttribute(std::string_view message, std::string_view prefix) {
  for (const auto part : std::views::split(message, ',')) {
    const std::string_view attribute(part.begin(), part.end());
    if (attribute.starts_with(prefix)) return attribute.substr(prefix.size());
  }
  return {};
}

}  // namespace

ScramClient::ScramClient(server::security::ScramMechanism hash, std::string_view user,
                         std::string password, std::string nonce)
    : hash_(hash), password_(std::move(password)), nonce_(std::move(nonce)), first_bare_("n=") {
  for (const char c : user) first_bare_ += c == '=' ? "=3D" : c == ',' ? "=2C" : std::string(1, c);
  first_bare_ += ",r=" + nonce_;
}

Result<std::string> ScramClient::Final(std::string_view server_first) {
  namespace security = server::security;
  const std::string_view nonce = ScramAttribute(server_first, "r=");
  const std::optional<std::string> salt = FromBase64(ScramAttribute(server_first, "s="));
  const std::string_view count = ScramAttribute(server_first, "i=");
  int32_t iterations = 0;
  std::from_chars(count.begin(), count.end(), iterations);
  if (!nonce.starts_with(nonce_) || !salt || iterations < security::kMinIterations ||
      iterations > kMostScramIterations) {
    return Error{ErrorCode::kPermissionDenied, "sent a SCRAM challenge that is not valid"};
  }
  const std::string without_proof = "c=biws,r=" + std::string(nonce);
  const std::string signed_text =
      first_bare_ + "," + std::string(server_first) + "," + without_proof;
  const std::string salted = security::Pbkdf2(hash_, password_, *salt, iterations);
  std::string proof = security::Hmac(hash_, salted, "Client Key");
  const std::string signature = security::Hmac(hash_, security::Digest(hash_, proof), signed_text);
  for (size_t i = 0; i < proof.size(); ++i) proof[i] = static_cast<char>(proof[i] ^ signature[i]);
  server_signature_ =
      security::Hmac(hash_, security::Hmac(hash_, salted, "Server Key"), signed_text);
  return without_proof + ",p=" + Base64(proof);
}

Status ScramClient::CheckServer(std::string_view server_final) const {
  const std::string signature = FromBase64(ScramAttribute(server_final, "v=")).value_or("");
  if (server::security::SecretsEqual(signature, server_signature_)) return {};
  return Error{ErrorCode::kPermissionDenied, "did not prove that it knows the user"};
}

}  // namespace jangada::client::mirror
