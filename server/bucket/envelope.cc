#include "server/bucket/envelope.h"

#include <cstdint>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"

namespace jangada::server::bucket {

Bytes Seal(std::string_view contents, Format format) {
  std::string sealed(1, static_cast<char>(format));
  sealed += contents;
  AppendBig<uint32_t>(&sealed, Crc32c(sealed));
  return Bytes(std::move(sealed));
}

Result<std::string_view> Unseal(std::string_view sealed, const std::string& key) {
  if (sealed.size() <= sizeof(uint32_t)) return DamagedObject(key);
  const std::string_view covered = sealed.substr(0, sealed.size() - sizeof(uint32_t));
  if (Crc32c(covered) != LoadBig<uint32_t>(&sealed[covered.size()])) return DamagedObject(key);
  const auto format = static_cast<Format>(covered.front());
  if (format == Format::kFirst || format == Format::kWithCommits) return covered.substr(1);
  return Error{ErrorCode::kUnsupportedVersion,
               "the object " + key + " in the bucket is of a newer format; run the version of " +
                   "jangada-server that wrote it"};
}

Error DamagedObject(const std::string& key, std::string_view what) {
  return {ErrorCode::kDataCorrupt, "the object " + key + " in the bucket " + std::string(what)};
}

Error ErrorOfRead(const std::string& key, const Error& error) {
  if (error.code == ErrorCode::kNotFound) return DamagedObject(key, "is missing");
  if (error.code == ErrorCode::kDataCorrupt) return DamagedObject(key, "is too short");
  return {ErrorCode::kIoError, error.message};
}

}  // namespace jangada::server::bucket
