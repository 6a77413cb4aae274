#include "storage/rocks/db/manifest_check.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "base/crc32c.h"
#include "storage/disk/open_file.h"

namespace jangada::storage {
namespace {

// RocksDB's log format (its wiki, "Write Ahead Log File Format"): blocks of 32 KiB; a record is a
// little-endian u32 masked CRC32C of what follows the length, u16 length, u8 type, payload; a
// block's last six bytes are unused.
constexpr size_t kBlock = 32768;
constexpr size_t kHeader = 7;
constexpr std::string_view kNamePrefix = "MANIFEST-";

uint32_t LittleEndian32(std::string_view bytes) {
  uint32_t value = 0;
  for (size_t i = bytes.size(); i-- > 0;) value = value << 8 | static_cast<uint8_t>(bytes[i]);
  return value;
}

/// A stored CRC is rotated and shifted, so that the CRC of data that holds CRCs stays useful.
uint32_t Mask(uint32_t crc) { return ((crc >> 15) | (crc << 17)) + 0xa282ead8U; }

/// Empty where there is no such file.
Result<std::string> ReadAll(const std::string& path) {
  Result<std::string> bytes = ReadFromDevice(path);  // as the next start may
  if (!bytes.ok() && bytes.error().code == ErrorCode::kNotFound) return std::string();
  return bytes;
}

/// Its name; empty where the folder has none, or several.
std::string OnlyManifest(const std::string& db_path) {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator(db_path, error)) {
    const std::string name = file.path().filename();
    if (name.starts_with(kNamePrefix)) names.push_back(name);
  }
  return names.size() == 1 ? names.front() : "";
}

}  // namespace

size_t EndOfSoundRecords(std::string_view log, size_t from) {
  for (size_t at = from;;) {
    const size_t left_in_block = kBlock - at % kBlock;
    if (left_in_block < kHeader) at += left_in_block;
    if (at + kHeader > log.size()) return std::min(at, log.size());
    const size_t length = LittleEndian32(log.substr(at + 4, 2));
    if (length > kBlock - at % kBlock - kHeader || at + kHeader + length > log.size()) return at;
    const std::string_view covered = log.substr(at + 6, length + 1);
    if (LittleEndian32(log.substr(at, 4)) != Mask(Crc32c(covered))) return at;
    at += kHeader + length;
  }
}

Result<bool> ManifestReaches(const std::string& db_path, const ManifestLength& noted) {
  if (noted.number == 0) return true;
  std::string_view name;
  TRY_ASSIGN(const std::string current, ReadAll(db_path + "/CURRENT"));
  name = std::string_view(current).substr(0, current.find('\n'));
  if (!name.starts_with(kNamePrefix)) return false;
  const std::string_view digits = name.substr(kNamePrefix.size());
  uint64_t number = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), number);
  if (parsed.ec != std::errc() || number < noted.number) return false;
  // A newer file begins with all that the older one said.
  if (number > noted.number) return true;
  TRY_ASSIGN(const std::string manifest, ReadAll(db_path + "/" + std::string(name)));
  return EndOfSoundRecords(manifest) >= noted.bytes;
}

Result<std::string> CurrentManifest(const std::string& db_path) {
  TRY_ASSIGN(const std::string current, ReadAll(db_path + "/CURRENT"));
  const size_t end = current.find_first_not_of("0123456789", kNamePrefix.size());
  if (!current.starts_with(kNamePrefix) || end + 1 != current.size() || current[end] != '\n') {
    return std::string();
  }
  const std::string path = db_path + "/" + current.substr(0, end);
  return access(path.c_str(), F_OK) == 0 ? path : std::string();
}

Result<bool> IsManifestSound(const std::string& path, uint64_t bytes) {
  TRY_ASSIGN(const std::string manifest, ReadAll(path));
  return EndOfSoundRecords(manifest) >= std::min<uint64_t>(bytes, manifest.size());
}

// RocksDB replaces CURRENT by a rename. The file is opened first, so one that it replaces meanwhile
// is never overwritten.
Result<bool> MendCurrent(const std::string& db_path) {
  const std::string path = db_path + "/CURRENT";
  Result<OpenFile> file = OpenFile::Open(path, O_WRONLY);
  TRY_ASSIGN(const std::string named, CurrentManifest(db_path));
  const std::string name = named.empty() ? OnlyManifest(db_path) : "";
  if (name.empty()) return false;
  if (!file.ok()) file = OpenFile::Open(path, O_WRONLY | O_CREAT | O_EXCL);
  if (!file.ok()) return file.error();
  TRY(file->Overwrite(name + "\n"));
  return true;
}

}  // namespace jangada::storage
