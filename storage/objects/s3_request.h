// S3Request: one request to a bucket, before it is addressed and signed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace jangada::storage {

inline constexpr const char* kCrc32cHeader = "x-amz-checksum-crc32c";

struct S3Request {
  enum class Kind : uint8_t { kGet, kList, kPut, kDelete };
  enum class Checksum : uint8_t { kMd5, kCrc32c };

  Kind kind = Kind::kGet;
  std::string key = {};  // below the URL's prefix; a listing has none
  std::map<std::string, std::string> query = {};
  std::map<std::string, std::string> headers = {};  // names in lower case
  std::vector<Bytes> body = {};
  Checksum checksum = Checksum::kMd5;  // of a PUT's body
  /// Tests the server: the checksum is that of other bytes, and the refusal is kDataCorrupt.
  bool has_wrong_checksum = false;
};

}  // namespace jangada::storage
