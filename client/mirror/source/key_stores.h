// The TLS settings for a mirror's source, from the files that Kafka's clients use: PEM, PKCS #12,
// and JKS for trusted certificates. OpenSSL does all the cryptography. Any thread.
#pragma once

#include <memory>

#include "base/result.h"
#include "client/mirror/source/properties.h"

struct ssl_ctx_st;

namespace jangada::client::mirror {

/// Without a trust store it trusts the system's authorities. kInvalidArgument.
Result<std::shared_ptr<ssl_ctx_st>> MakeSourceTls(const Properties& properties);

}  // namespace jangada::client::mirror
