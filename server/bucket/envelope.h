// The envelope of footers, directories and images: a format version before the contents, and a CRC
// of both behind them. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"

namespace jangada::server::bucket {

enum class Format : uint8_t {
  kFirst = 1,
  /// Of a tail from a cluster that stamps its commits. An older program would abort them.
  kWithCommits = 2,
};

Bytes Seal(std::string_view contents, Format format = Format::kFirst);
/// kDataCorrupt or kUnsupportedVersion, which name `key`.
Result<std::string_view> Unseal(std::string_view sealed, const std::string& key);

/// kDataCorrupt. `what` ends the sentence "the object KEY in the bucket ...".
Error DamagedObject(const std::string& key, std::string_view what = "is damaged");
/// An error of a read, as readers get it: an object that is missing is damage.
Error ErrorOfRead(const std::string& key, const Error& error);

}  // namespace jangada::server::bucket
