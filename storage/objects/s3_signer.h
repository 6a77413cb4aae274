// Signature Version 4 for S3, and the checksums of uploads, over OpenSSL. libcurl can sign too, but
// that of Debian 12 neither sorts nor encodes a query, so its listings are refused. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "storage/objects/credentials.h"
#include "storage/objects/s3_request.h"

struct evp_md_ctx_st;

namespace jangada::storage {

/// Takes the place of the payload's SHA-256. A signed checksum then protects the payload.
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

/// The checksum of an upload's body.
class BodyChecksum {
 public:
  /// False where OpenSSL is configured to forbid MD5.
  static bool IsAvailable();

  explicit BodyChecksum(S3Request::Checksum kind);  // REQUIRES: IsAvailable()
  void Add(std::string_view bytes);
  /// The headers that carry it. Call it once.
  std::map<std::string, std::string> Finish();

 private:
  std::unique_ptr<evp_md_ctx_st, void (*)(evp_md_ctx_st*)> md5_;  // null: it is a CRC32C
  uint32_t crc_ = 0;
};

}  // namespace jangada::storage
