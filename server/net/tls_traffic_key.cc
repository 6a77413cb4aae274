#include "server/net/tls_traffic_key.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/ssl.h>

#include <memory>
#include <mutex>

#include "base/check.h"

namespace jangada::server {
namespace {

/// The slot in which a connection owns its TrafficSecrets.
int SecretsSlot() {
  static const int slot = SSL_get_ex_new_index(
      0, nullptr, nullptr, nullptr, [](void*, void* secrets, CRYPTO_EX_DATA*, int, long, void*) {
        std::default_delete<TrafficSecrets>()(static_cast<TrafficSecrets*>(secrets));
      });
  return slot;
}

TrafficSecrets* SecretsOf(const SSL* connection) {
  return static_cast<TrafficSecrets*>(SSL_get_ex_data(connection, SecretsSlot()));
}

/// OpenSSL 3.0 hands out secrets only as lines of a key log: "LABEL client-random secret", in hex.
void OnKeyLogLine(const SSL* connection, const char* text) {
  TrafficSecrets* const secrets = SecretsOf(connection);
  const std::string_view line(text);
  const bool of_server = line.starts_with("SERVER_TRAFFIC_SECRET_0 ");
  if (secrets == nullptr || !(of_server || line.starts_with("CLIENT_TRAFFIC_SECRET_0 "))) return;
  secrets->is_server = SSL_is_server(connection) == 1;
  TrafficSecret& secret = of_server == secrets->is_server ? secrets->sending : secrets->receiving;
  CHECK(OPENSSL_hexstr2buf_ex(secret.bytes.data(), secret.bytes.size(), &secret.size,
                              text + line.rfind(' ') + 1, '\0') == 1);
}

OSSL_PARAM Octets(const char* name, const void* bytes, size_t size) {
  return OSSL_PARAM_construct_octet_string(name, const_cast<void*>(bytes), size);
}

/// HKDF-Expand-Label with an empty context (RFC 8446, 7.1).
void Expand(const TrafficSecret& secret, std::string_view label, std::span<unsigned char> out) {
  constexpr std::string_view kPrefix = "tls13 ";
  static EVP_KDF* const kdf = EVP_KDF_fetch(nullptr, OSSL_KDF_NAME_TLS1_3_KDF, nullptr);
  int mode = EVP_KDF_HKDF_MODE_EXPAND_ONLY;
  const OSSL_PARAM parameters[] = {
      OSSL_PARAM_construct_int(OSSL_KDF_PARAM_MODE, &mode),
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, const_cast<char*>(secret.digest), 0),
      Octets(OSSL_KDF_PARAM_KEY, secret.bytes.data(), secret.size),
      Octets(OSSL_KDF_PARAM_PREFIX, kPrefix.data(), kPrefix.size()),
      Octets(OSSL_KDF_PARAM_LABEL, label.data(), label.size()),
      OSSL_PARAM_construct_end()};
  EVP_KDF_CTX* const context = EVP_KDF_CTX_new(kdf);
  CHECK(context != nullptr && EVP_KDF_derive(context, out.data(), out.size(), parameters) == 1);
  EVP_KDF_CTX_free(context);
}

}  // namespace

TrafficSecret::~TrafficSecret() { OPENSSL_cleanse(bytes.data(), bytes.size()); }

void CaptureTrafficSecrets(SSL* connection) {
  CHECK(SecretsOf(connection) == nullptr);
  CHECK(SSL_set_ex_data(connection, SecretsSlot(), std::make_unique<TrafficSecrets>().release()));
  SSL_set_num_tickets(connection, 0);
  static std::mutex mutex;  // connections on several threads share a context
  const std::lock_guard lock(mutex);
  SSL_CTX* const context = SSL_get_SSL_CTX(connection);
  if (SSL_CTX_get_keylog_callback(context) == nullptr) {
    SSL_CTX_set_keylog_callback(context, OnKeyLogLine);
  }
}

std::optional<TrafficSecrets> TakeTrafficSecrets(SSL* connection) {
  if (SSL_is_init_finished(connection) != 1) return {};
  const std::unique_ptr<TrafficSecrets> secrets(SecretsOf(connection));
  SSL_set_ex_data(connection, SecretsSlot(), nullptr);
  if (secrets == nullptr || secrets->sending.size == 0 || secrets->receiving.size == 0) return {};
  const SSL_CIPHER* const suite = SSL_get_current_cipher(connection);
  const int cipher = SSL_CIPHER_get_cipher_nid(suite);
  const bool is_usual =
      (cipher == NID_aes_128_gcm || cipher == NID_aes_256_gcm || cipher == NID_chacha20_poly1305) &&
      SSL_SESSION_get_max_fragment_length(SSL_get_session(connection)) == 0 &&
      SSL_session_reused(connection) == 0 && SSL_has_pending(connection) == 0;
  if (!is_usual) return {};
  for (TrafficSecret* secret : {&secrets->sending, &secrets->receiving}) {
    secret->cipher = OBJ_nid2sn(cipher);
    secret->digest = OBJ_nid2sn(EVP_MD_get_type(SSL_CIPHER_get_handshake_digest(suite)));
  }
  return *secrets;
}

TrafficKey::TrafficKey(const TrafficSecret& secret)
    : secret_(secret), cipher_(EVP_CIPHER_CTX_new()) {
  CHECK(cipher_ != nullptr && EVP_EncryptInit_ex2(cipher_, EVP_get_cipherbyname(secret.cipher),
                                                  nullptr, nullptr, nullptr) == 1);
  DeriveKey();
}

TrafficKey::~TrafficKey() { EVP_CIPHER_CTX_free(cipher_); }

void TrafficKey::Update() {
  const TrafficSecret before = secret_;
  Expand(before, "traffic upd", {secret_.bytes.data(), secret_.size});
  DeriveKey();
}

void TrafficKey::DeriveKey() {
  unsigned char key[EVP_MAX_KEY_LENGTH];
  Expand(secret_, "key", {key, static_cast<size_t>(EVP_CIPHER_CTX_get_key_length(cipher_))});
  Expand(secret_, "iv", iv_);
  CHECK(EVP_EncryptInit_ex2(cipher_, nullptr, key, nullptr, nullptr) == 1);
  OPENSSL_cleanse(key, sizeof key);
  records_ = 0;
}

void TrafficKey::BeginRecord(std::string_view header, bool encrypt) {
  auto nonce = iv_;
  for (size_t i = 0; i < sizeof records_; ++i) {
    nonce[nonce.size() - 1 - i] ^= static_cast<unsigned char>(records_ >> (8 * i));
  }
  ++records_;
  CHECK(EVP_CipherInit_ex2(cipher_, nullptr, nullptr, nonce.data(), encrypt, nullptr) == 1);
  Process(header, nullptr);  // authenticated, not encrypted
}

void TrafficKey::Process(std::string_view in, char* out) {
  int written = 0;
  CHECK(EVP_CipherUpdate(cipher_, reinterpret_cast<unsigned char*>(out), &written,
                         reinterpret_cast<const unsigned char*>(in.data()),
                         static_cast<int>(in.size())) == 1);
}

void TrafficKey::Seal(std::string_view header, std::span<const std::string_view> pieces,
                      char* out) {
  BeginRecord(header, /*encrypt=*/true);
  for (const std::string_view piece : pieces) {
    if (!piece.empty()) Process(piece, out);
    out += piece.size();
  }
  int written = 0;
  CHECK(EVP_CipherFinal_ex(cipher_, reinterpret_cast<unsigned char*>(out), &written) == 1);
  CHECK(EVP_CIPHER_CTX_ctrl(cipher_, EVP_CTRL_AEAD_GET_TAG, kTagBytes, out) == 1);
}

bool TrafficKey::Open(std::string_view header, std::string_view sealed, char* out) {
  CHECK_GT(sealed.size(), kTagBytes);
  const size_t size = sealed.size() - kTagBytes;
  BeginRecord(header, /*encrypt=*/false);
  Process(sealed.substr(0, size), out);
  CHECK(EVP_CIPHER_CTX_ctrl(cipher_, EVP_CTRL_AEAD_SET_TAG, kTagBytes,
                            const_cast<char*>(sealed.data() + size)) == 1);
  int written = 0;
  return EVP_CipherFinal_ex(cipher_, reinterpret_cast<unsigned char*>(out), &written) == 1;
}

}  // namespace jangada::server
