#include "storage/cleaner/key_hasher.h"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <array>
#include <bit>

#include "base/check.h"

namespace jangada::storage {

void KeyHasher::Free::operator()(evp_mac_ctx_st* context) const { EVP_MAC_CTX_free(context); }

Result<KeyHasher> KeyHasher::Make() {
  KeyHasher hasher;
  if (EVP_MAC* siphash = EVP_MAC_fetch(nullptr, "SIPHASH", nullptr)) {
    hasher.context_.reset(EVP_MAC_CTX_new(siphash));
    EVP_MAC_free(siphash);
  }
  if (hasher.context_ == nullptr || RAND_bytes(hasher.secret_, sizeof hasher.secret_) != 1) {
    return Error{ErrorCode::kFailedPrecondition,
                 "OpenSSL offers no SipHash, or no random bytes; enable its default provider"};
  }
  return hasher;
}

KeyHash KeyHasher::Hash(std::string_view key) {
  std::array<unsigned char, sizeof(KeyHash)> hash{};
  size_t size = 0;
  const auto* bytes = reinterpret_cast<const unsigned char*>(key.data());
  const bool hashed = EVP_MAC_init(context_.get(), secret_, sizeof secret_, nullptr) == 1 &&
                      EVP_MAC_update(context_.get(), bytes, key.size()) == 1 &&
                      EVP_MAC_final(context_.get(), hash.data(), &size, hash.size()) == 1;
  CHECK(hashed && size == hash.size());
  return std::bit_cast<KeyHash>(hash);
}

}  // namespace jangada::storage
