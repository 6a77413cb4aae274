// Signature Version 4 for S3, and the MD5 of Content-MD5, over OpenSSL. libcurl can sign too, but
// that of Debian 12 neither sorts nor encodes a query, so its listings are refused. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "storage/objects/credentials.h"

struct evp_md_ctx_st;

namespace jangada::storage {

/// Takes the place of the payload's SHA-256. A signed Content-MD5 then protects the payload.
inline constexpr const char* kUnsignedPayload = "UNSIGNED-PAYLOAD";
inline constexpr const char* kEmptyPayloadHash =
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

struct SignableRequest {
  std::string method;
  std::string path;                            // as EncodePath gives it
  std::string query;                           // as EncodeQuery gives it
  std::map<std::string, std::string> headers;  // names in lower case; with "host"; all are signed
  std::string payload_hash = kEmptyPayloadHash;
};

/// The request's headers, with the date, the payload's hash, the token and "authorization".
std::map<std::string, std::string> SignedHeaders(SignableRequest request,
                                                 const Credentials& credentials,
                                                 const std::string& region, int64_t unix_seconds);

/// Percent-encodes all but letters, digits, `-._~` and '/'.
std::string EncodePath(std::string_view path);
/// "a=1&b=2", sorted and percent-encoded. REQUIRES: the names need no encoding.
std::string EncodeQuery(const std::map<std::string, std::string>& parameters);

class Md5 {
 public:
  /// False where OpenSSL is configured to forbid it.
  static bool IsAvailable();

  Md5();  // REQUIRES: IsAvailable()
  void Add(std::string_view bytes);
  /// In Base64. Call it once.
  std::string Finish();

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> context_;
};

}  // namespace jangada::storage
