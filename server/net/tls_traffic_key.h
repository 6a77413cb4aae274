// TrafficKey: what protects one direction of a TLS 1.3 connection: OpenSSL's cipher, keyed from a
// traffic secret, and the number of the next record (RFC 8446, 5.3 and 7). One thread at a time.
#pragma once

#include <openssl/types.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace jangada::server {

/// Wiped when it is destroyed.
struct TrafficSecret {
  ~TrafficSecret();

  const char* cipher = nullptr;  // OpenSSL's names
  const char* digest = nullptr;
  std::array<unsigned char, 48> bytes{};
  size_t size = 0;
};

struct TrafficSecrets {
  TrafficSecret sending;
  TrafficSecret receiving;
  bool is_server = false;
};

/// Before the handshake. A server then issues no session tickets, which would use up records.
void CaptureTrafficSecrets(SSL* connection);
/// Right after the handshake, and once: from then on OpenSSL must not read or write, or a nonce
/// would repeat. nullopt: the connection stays with OpenSSL (TLS 1.2, a rare cipher or extension).
std::optional<TrafficSecrets> TakeTrafficSecrets(SSL* connection);

class TrafficKey {
 public:
  static constexpr size_t kTagBytes = 16;

  explicit TrafficKey(const TrafficSecret& secret);
  ~TrafficKey();
  TrafficKey(const TrafficKey&) = delete;
  TrafficKey& operator=(const TrafficKey&) = delete;

  /// Records under the current key.
  uint64_t records() const { return records_; }
  /// Changes to the next generation of the secret.
  void Update();

  /// Writes the ciphertext of the pieces, and the tag, to `out`.
  void Seal(std::string_view header, std::span<const std::string_view> pieces, char* out);
  /// False: the record is not authentic, and what was written to `out` must not be used.
  /// REQUIRES: sealed.size() > kTagBytes.
  [[nodiscard]] bool Open(std::string_view header, std::string_view sealed, char* out);

 private:
  void DeriveKey();
  void BeginRecord(std::string_view header, bool encrypt);
  void Process(std::string_view in, char* out);

  TrafficSecret secret_;
  EVP_CIPHER_CTX* const cipher_;
  std::array<unsigned char, 12> iv_{};
  uint64_t records_ = 0;
};

}  // namespace jangada::server
