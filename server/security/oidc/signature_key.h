// A public key in the hands of the library that checks signatures. cjose_key.cc implements it with
// cjose; a build that lacks cjose has without_cjose.cc. Any thread.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace jangada::server::security::oidc {

class SignatureKey {
 public:
  virtual ~SignatureKey() = default;
  virtual size_t bits() const = 0;
  virtual bool HasSigned(std::string_view token) const = 0;
};

/// Fails if this build cannot check signatures.
Status CheckSignatureSupport();

/// `jwk`: one key as JSON. Null: the library does not take it.
std::unique_ptr<SignatureKey> ImportSignatureKey(const std::string& jwk);

}  // namespace jangada::server::security::oidc
