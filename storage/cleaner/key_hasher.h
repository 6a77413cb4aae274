// KeyHasher: 128 bits that stand for a record's key. Two keys with one hash would supersede each
// other, and producers choose keys, so the hash is SipHash with a random secret.
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/result.h"

struct evp_mac_ctx_st;

namespace jangada::storage {

struct KeyHash {
  uint64_t high = 0;
  uint64_t low = 0;
  friend auto operator<=>(const KeyHash&, const KeyHash&) = default;
};

class KeyHasher {
 public:
  /// With a new secret.
  static Result<KeyHasher> Make();

  KeyHash Hash(std::string_view key);

 private:
  struct Free {
    void operator()(evp_mac_ctx_st* context) const;
  };

  KeyHasher() = default;

  std::unique_ptr<evp_mac_ctx_st, Free> context_;
  unsigned char secret_[16] = {};
};

}  // namespace jangada::storage
