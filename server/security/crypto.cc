#include "server/security/crypto.h"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "base/check.h"

namespace jangada::server::security {
namespace {

const EVP_MD* Algorithm(ScramMechanism hash) {
  return hash == ScramMechanism::kSha256 ? EVP_sha256() : EVP_sha512();
}

/// Never nullptr, which OpenSSL takes for "no key".
const unsigned char* In(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.empty() ? "" : bytes.data());
}
unsigned char* Out(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }
int Size(std::string_view bytes) { return static_cast<int>(bytes.size()); }

}  // namespace

std::string Digest(ScramMechanism hash, std::string_view data) {
  std::string out(DigestBytes(hash), '\0');
  CHECK(EVP_Digest(In(data), data.size(), Out(out), nullptr, Algorithm(hash), nullptr) == 1);
  return out;
}

std::string Hmac(ScramMechanism hash, std::string_view key, std::string_view data) {
  std::string out(DigestBytes(hash), '\0');
  CHECK(HMAC(Algorithm(hash), In(key), Size(key), In(data), data.size(), Out(out), nullptr) !=
        nullptr);
  return out;
}

std::string Pbkdf2(ScramMechanism hash, std::string_view password, std::string_view salt,
                   int32_t iterations) {
  std::string out(DigestBytes(hash), '\0');
  CHECK(PKCS5_PBKDF2_HMAC(password.data(), Size(password), In(salt), Size(salt), iterations,
                          Algorithm(hash), Size(out), Out(out)) == 1);
  return out;
}

std::string RandomBytes(size_t count) {
  std::string out(count, '\0');
  CHECK(RAND_bytes(Out(out), Size(out)) == 1);
  return out;
}

bool SecretsEqual(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace jangada::server::security
