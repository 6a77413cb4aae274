// The SignatureKey of cjose.
#include <cjose/cjose.h>
#include <openssl/err.h>

#include <memory>
#include <utility>

#include "server/security/oidc/signature_key.h"

namespace jangada::server::security::oidc {
namespace {

struct Release {
  void operator()(cjose_jwk_t* key) const { cjose_jwk_release(key); }
  void operator()(cjose_jws_t* token) const { cjose_jws_release(token); }
};

class CjoseKey final : public SignatureKey {
 public:
  explicit CjoseKey(std::unique_ptr<cjose_jwk_t, Release> key) : key_(std::move(key)) {}

  size_t bits() const override {
    cjose_err error{};
    return cjose_jwk_get_keysize(key_.get(), &error);
  }

  bool HasSigned(std::string_view token) const override {
    cjose_err error{};
    const std::unique_ptr<cjose_jws_t, Release> read(
        cjose_jws_import(token.data(), token.size(), &error));
    const bool has_signed = read && cjose_jws_verify(read.get(), key_.get(), &error);
    ERR_clear_error();  // the next TLS handshake on this thread would take them for its own
    return has_signed;
  }

 private:
  const std::unique_ptr<cjose_jwk_t, Release> key_;
};

}  // namespace

Status CheckSignatureSupport() { return {}; }

std::unique_ptr<SignatureKey> ImportSignatureKey(const std::string& jwk) {
  cjose_err error{};
  std::unique_ptr<cjose_jwk_t, Release> key(cjose_jwk_import(jwk.data(), jwk.size(), &error));
  ERR_clear_error();
  if (!key) return nullptr;
  return std::make_unique<CjoseKey>(std::move(key));
}

}  // namespace jangada::server::security::oidc
