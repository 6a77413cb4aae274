// S3Request: one request to a bucket, before it is addressed and signed.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"

namespace jangada::storage {

struct S3Request {
  enum class Kind : uint8_t { kGet, kList, kPut, kDelete };

  Kind kind = Kind::kGet;
  std::string key = {};  // below the URL's prefix; a listing has none
  std::map<std::string, std::string> query = {};
  std::map<std::string, std::string> headers = {};  // names in lower case
  std::vector<Bytes> body = {};
  /// For the probe: Content-MD5 is that of other bytes, and the refusal is kDataCorrupt.
  bool has_wrong_checksum = false;
};

}  // namespace jangada::storage
