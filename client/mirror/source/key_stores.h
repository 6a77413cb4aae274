// The TLS settings for a mirror's source, from the files that Kafka's clients use: PEM, PKCS #12,
// and JKS for trusted certificates. OpenSSL does all the cryptography. Any thread.
#pragma once

#include <memory>
#include <string>

#include "base/result.h"
#include "base/x509.h"
#include "client/mirror/source/properties.h"

struct ssl_ctx_st;

namespace jangada::client::mirror {

struct KeyStore {
  x509::Certificates certificates;
  x509::PrivateKey key = {};
};

/// The content says which format it has. kInvalidArgument, with `name` in the message.
Result<KeyStore> ReadKeyStore(const std::string& bytes, const std::string& name,
                              const std::string& store_password, const std::string& key_password);

/// Without a trust store it trusts the system's authorities. kInvalidArgument.
Result<std::shared_ptr<ssl_ctx_st>> MakeSourceTls(const Properties& properties);

}  // namespace jangada::client::mirror
