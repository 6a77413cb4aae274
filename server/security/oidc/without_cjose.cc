// A build without cjose takes no key, and so accepts no token of an identity provider.
#include "base/invalid.h"
#include "server/security/oidc/signature_key.h"

namespace jangada::server::security::oidc {

Status CheckSignatureSupport() {
  return Invalid(
      "oidc.issuer: this jangada-server was built without cjose, and cannot check the tokens of an "
      "identity provider; run a package of Jangada, or install cjose with its headers and build "
      "again");
}

std::unique_ptr<SignatureKey> ImportSignatureKey(const std::string& /*jwk*/) { return nullptr; }

}  // namespace jangada::server::security::oidc
