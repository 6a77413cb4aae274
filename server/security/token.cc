#include "server/security/token.h"

#include "base/base64.h"
#include "base/coding.h"
#include "server/security/crypto.h"

namespace jangada::server::security {
namespace {

// After the prefix, in base64: the expiry and the users' revision (64 bits each), the user's name
// with its length, and the signature.
constexpr std::string_view kPrefix = "j1.";
constexpr ScramMechanism kHash = ScramMechanism::kSha256;
constexpr size_t kMaxTokenBytes = 512;
constexpr int64_t kMaxLagMs = 5'000;

std::string Sign(const SecurityState& state, std::string_view claims, const User* user) {
  std::string text = "token:" + std::string(claims);
  if (user != nullptr) {
    for (const ScramCredential& credential : user->credentials) text += credential.stored_key;
  }
  return Hmac(kHash, state.token_key, text);
}

std::string BytesOf(std::string_view token) {
  return FromBase64(token.substr(kPrefix.size())).value_or("");
}

int64_t ExpiryOf(std::string_view token) { return LoadBig<int64_t>(BytesOf(token).data()); }

}  // namespace

Error InvalidToken() {
  return {ErrorCode::kPermissionDenied,
          "the token is not valid, or its user has changed; log in again"};
}

bool WasJustIssued(std::string_view token, int64_t lifetime_ms, int64_t now_ms) {
  const int64_t fresh_expiry_ms = now_ms + lifetime_ms;
  const int64_t expiry_ms = ExpiryOf(token);
  return expiry_ms > fresh_expiry_ms - kMaxLagMs && expiry_ms < fresh_expiry_ms + kMaxLagMs;
}

bool IsLocalToken(std::string_view token) { return token.starts_with(kPrefix); }

std::string IssueToken(const SecurityState& state, const User& user, int64_t expires_at_ms) {
  std::string claims;
  AppendBig(&claims, expires_at_ms);
  AppendBig(&claims, state.users_revision);
  AppendSized(&claims, user.name);
  return std::string(kPrefix) + Base64(claims + Sign(state, claims, &user));
}

Result<std::string> VerifyToken(const SecurityState& state, std::string_view token,
                                int64_t now_ms) {
  if (!token.starts_with(kPrefix) || token.size() > kMaxTokenBytes) return InvalidToken();
  const std::string bytes = BytesOf(token);
  ByteReader reader(bytes);
  const auto expires_at_ms = reader.Big<int64_t>();
  const auto revision = reader.Big<uint64_t>();
  const std::string_view name = reader.Sized();
  const std::string_view signature = reader.Take(DigestBytes(kHash));
  if (!reader.AtEnd()) return InvalidToken();
  if (now_ms >= expires_at_ms) {
    return Error{ErrorCode::kPermissionDenied, "the token has expired; log in again"};
  }
  const User* user = state.FindUser(name);
  const std::string_view claims(bytes.data(), bytes.size() - signature.size());
  if (SecretsEqual(Sign(state, claims, user), signature) && user != nullptr) return user->name;
  if (revision <= state.users_revision) return InvalidToken();
  return Error{ErrorCode::kUnavailable,
               "the token is newer than the users that this node knows; retry"};
}

std::string ClaimedUserOfToken(std::string_view token) {
  if (!token.starts_with(kPrefix) || token.size() > kMaxTokenBytes) return "";
  const std::string bytes = BytesOf(token);
  ByteReader reader(bytes);
  reader.Take(sizeof(int64_t) + sizeof(uint64_t));
  const std::string_view name = reader.Sized();
  reader.Take(DigestBytes(kHash));
  return reader.AtEnd() ? std::string(name) : "";
}

Result<std::string> TokenCache::Verify(const std::shared_ptr<const SecurityState>& state,
                                       std::string_view token, int64_t now_ms) {
  Slot& slot = slots_[std::hash<std::string_view>()(token) % slots_.size()];
  const std::lock_guard lock(slot.mutex);
  if (slot.state.lock() != state || now_ms >= slot.expires_at_ms ||
      !SecretsEqual(slot.token, token)) {
    TRY_ASSIGN(slot.user, VerifyToken(*state, token, now_ms));
    slot.state = state;
    slot.token = token;
    slot.expires_at_ms = ExpiryOf(token);
  }
  return slot.user;
}

}  // namespace jangada::server::security
