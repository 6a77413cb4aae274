// The public keys of an identity provider (RFC 7517), and the check of a signature with one, by
// cjose. Only RSA keys of 2,048 bits or more and keys on NIST's curves are taken: no secret of a
// provider is ever held, so no token can be checked with one. Pure; any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace jangada::server::security::oidc {

/// RS256 to RS512, PS256 to PS512, ES256 to ES512.
bool IsAcceptedAlgorithm(std::string_view algorithm);

class PublicKey {
 public:
  struct Parts;
  explicit PublicKey(std::unique_ptr<const Parts> parts);
  ~PublicKey();

  /// The `kid`; may be empty.
  const std::string& id() const;
  /// Equal for two keys that verify the same tokens.
  const std::string& text() const;
  /// By its type and curve, and by its `alg` if it has one.
  bool Fits(std::string_view algorithm) const;
  /// REQUIRES: the key fits the algorithm in the token's header.
  bool HasSigned(std::string_view token) const;

 private:
  std::unique_ptr<const Parts> parts_;
};

using KeySet = std::vector<std::shared_ptr<const PublicKey>>;

inline constexpr size_t kMaxKeys = 100;

/// Skips keys of other kinds and uses. kInvalidArgument: no key is left, or too many are. A key
/// that is also in `earlier` is shared with it, so that what depends on that key lives on.
Result<KeySet> ReadKeySet(const std::string& json, const KeySet& earlier = {});

/// A JWK set that ReadKeySet reads back.
std::string WriteKeySet(const KeySet& keys);

}  // namespace jangada::server::security::oidc
