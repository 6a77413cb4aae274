#include "server/security/oidc/key_set.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/invalid.h"
#include "server/security/oidc/json_fields.h"
#include "server/security/oidc/signature_key.h"

namespace jangada::server::security::oidc {
namespace {

constexpr size_t kMinRsaBits = 2'048;
/// A signature of a longer key takes milliseconds to check.
constexpr size_t kMaxRsaBits = 8'192;

struct Algorithm {
  std::string_view name;
  std::string_view curve;  // empty: RSA
};
constexpr auto kAlgorithms = std::to_array<Algorithm>({{"RS256", ""},
                                                       {"RS384", ""},
                                                       {"RS512", ""},
                                                       {"PS256", ""},
                                                       {"PS384", ""},
                                                       {"PS512", ""},
                                                       {"ES256", "P-256"},
                                                       {"ES384", "P-384"},
                                                       {"ES512", "P-521"}});

/// cjose ends the process by an assertion where padding follows a lone letter, as in "A===". So it
/// is given only letters of Base64 that make whole bytes, with or without their padding.
bool IsSafeToDecode(std::string_view text) {
  constexpr std::string_view kLetters =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_+/";
  const size_t letters = std::min(text.find_first_not_of(kLetters), text.size());
  const std::string_view rest = text.substr(letters);
  return letters % 4 != 1 && (rest.empty() || rest == "=" || rest == "==");
}

bool IsForSignatures(const Json& key) {
  const auto operations = key.find("key_ops");
  if (operations != key.end() && std::ranges::count(TextsOf(*operations), "verify") == 0) {
    return false;
  }
  return !key.contains("use") || TextIn(key, "use") == "sig";
}

}  // namespace

struct PublicKey::Parts {
  std::string id;
  std::string algorithm;  // empty: any that fits; Entra's keys name none
  std::string curve;      // empty: RSA
  std::string text;
  std::unique_ptr<SignatureKey> key;
};

namespace {

/// Null: it is of no use here. Only the public parts are handed to the library.
std::unique_ptr<PublicKey::Parts> ReadKey(const Json& given) {
  const std::string type = TextIn(given, "kty");
  const bool is_rsa = type == "RSA";
  if ((!is_rsa && type != "EC") || !IsForSignatures(given)) return nullptr;
  Json kept = {{"kty", type}};
  for (const char* name : is_rsa ? std::vector{"n", "e"} : std::vector{"crv", "x", "y"}) {
    const std::string text = TextIn(given, name);
    const bool is_number = std::string_view(name) != "crv";
    if (text.empty() || (is_number && !IsSafeToDecode(text))) return nullptr;
    kept[name] = text;
  }
  for (const char* name : {"kid", "alg"}) {
    if (!TextIn(given, name).empty()) kept[name] = TextIn(given, name);
  }
  auto parts = std::make_unique<PublicKey::Parts>(PublicKey::Parts{
      TextIn(kept, "kid"), TextIn(kept, "alg"), TextIn(kept, "crv"), kept.dump(), nullptr});
  if (!parts->algorithm.empty() && !IsAcceptedAlgorithm(parts->algorithm)) return nullptr;
  parts->key = ImportSignatureKey(parts->text);
  if (!parts->key) return nullptr;
  const size_t bits = parts->key->bits();
  return is_rsa && (bits < kMinRsaBits || bits > kMaxRsaBits) ? nullptr : std::move(parts);
}

}  // namespace

bool IsAcceptedAlgorithm(std::string_view algorithm) {
  return std::ranges::count(kAlgorithms, algorithm, &Algorithm::name) > 0;
}

PublicKey::PublicKey(std::unique_ptr<const Parts> parts) : parts_(std::move(parts)) {}
PublicKey::~PublicKey() = default;

const std::string& PublicKey::id() const { return parts_->id; }
const std::string& PublicKey::text() const { return parts_->text; }

bool PublicKey::Fits(std::string_view algorithm) const {
  const auto* known = std::ranges::find(kAlgorithms, algorithm, &Algorithm::name);
  return known != kAlgorithms.end() && known->curve == parts_->curve &&
         (parts_->algorithm.empty() || parts_->algorithm == algorithm);
}

bool PublicKey::HasSigned(std::string_view token) const {
  for (size_t begin = 0; begin < token.size();) {
    const size_t end = std::min(token.find('.', begin), token.size());
    if (!IsSafeToDecode(token.substr(begin, end - begin))) return false;
    begin = end + 1;
  }
  return parts_->key->HasSigned(token);
}

Result<KeySet> ReadKeySet(const std::string& json, const KeySet& earlier) {
  const Json document = ParseJson(json);
  const auto listed = document.find("keys");
  if (listed == document.end() || !listed->is_array()) return Invalid("it is no JWK set");
  KeySet keys;
  for (const Json& given : *listed) {
    std::unique_ptr<const PublicKey::Parts> parts = ReadKey(given);
    if (!parts) continue;
    if (keys.size() == kMaxKeys) return Invalid("it has more than 100 keys");
    const auto same = std::ranges::find(earlier, parts->text, &PublicKey::text);
    if (same != earlier.end()) {
      keys.push_back(*same);
    } else {
      keys.push_back(std::make_shared<const PublicKey>(std::move(parts)));
    }
  }
  if (keys.empty()) {
    return Invalid(
        "it has no signing key of RSA with 2,048 to 8,192 bits, or of P-256, P-384 or P-521");
  }
  return keys;
}

std::string WriteKeySet(const KeySet& keys) {
  std::string list;
  for (const auto& key : keys) list += (list.empty() ? "" : ",") + key->text();
  return R"({"keys":[)" + list + "]}";
}

}  // namespace jangada::server::security::oidc
