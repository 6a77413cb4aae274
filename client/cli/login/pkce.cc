#include "client/cli/login/pkce.h"

#include <openssl/rand.h>
#include <openssl/sha.h>

#include <array>

#include "base/base64.h"
#include "base/check.h"

namespace jangada::client {
namespace {

using Bits256 = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

std::string UrlSafeText(const Bits256& bits) {
  return UrlSafeBase64(std::string(bits.begin(), bits.end()));
}

}  // namespace

std::string UrlSafeDigest(std::string_view bytes) {
  Bits256 digest{};
  SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return UrlSafeText(digest);
}

std::string NewCodeVerifier() {
  Bits256 random{};
  CHECK_EQ(RAND_bytes(random.data(), random.size()), 1);
  return UrlSafeText(random);
}

}  // namespace jangada::client
