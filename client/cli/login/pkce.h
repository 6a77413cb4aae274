// Proof Key for Code Exchange (RFC 7636), and the digest that it is built on. Any thread.
#pragma once

#include <string>
#include <string_view>

namespace jangada::client {

/// SHA-256 in Base64's alphabet for URLs, without padding. Of a verifier, it is the S256 challenge.
std::string UrlSafeDigest(std::string_view bytes);

/// 256 random bits, in 43 characters.
std::string NewCodeVerifier();

}  // namespace jangada::client
