// The ciphers of all ports, the cheapest first. All have forward secrecy and authenticated
// encryption.
#pragma once

#include <openssl/ssl.h>

namespace jangada::server {

inline constexpr char kTls13Ciphers[] =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
inline constexpr char kTls12Ciphers[] = "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20";

/// For a connection whose context is gRPC's, before its handshake. The server chooses.
inline void PreferCheapCiphers(SSL* connection) {
  if (SSL_is_server(connection) == 0) return;
  SSL_set_ciphersuites(connection, kTls13Ciphers);
  SSL_set_cipher_list(connection, kTls12Ciphers);
  SSL_set_options(connection, SSL_OP_CIPHER_SERVER_PREFERENCE);
}

}  // namespace jangada::server
