// The hash functions and random numbers behind SCRAM and tokens, from OpenSSL. A mechanism names
// its hash function. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "server/security/user.h"

namespace jangada::server::security {

std::string Digest(ScramMechanism hash, std::string_view data);
std::string Hmac(ScramMechanism hash, std::string_view key, std::string_view data);
std::string Pbkdf2(ScramMechanism hash, std::string_view password, std::string_view salt,
                   int32_t iterations);

/// Unpredictable, unlike base/random.h.
std::string RandomBytes(size_t count);

/// In a time that depends on the lengths only.
bool SecretsEqual(std::string_view a, std::string_view b);

}  // namespace jangada::server::security
