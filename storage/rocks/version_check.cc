#include "storage/rocks/version_check.h"

#include <rocksdb/sst_file_reader.h>
#include <rocksdb/version.h>

#include <algorithm>
#include <bit>
#include <charconv>
#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/rocks/db/rocks_db.h"
#include "storage/rocks/load.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

Error Newer(const RocksOptions& options, const std::string& what) {
  return {ErrorCode::kUnsupportedVersion,
          "the store in " + options.path + " was written by something newer than this program (" +
              what + "); run the version that wrote it"};
}

Status CheckFamilies(const RocksOptions& options, const std::string& database) {
  constexpr std::string_view kOurs[] = {"default", "entries", "sparse", "meta"};
  rocksdb::DBOptions to_look;
  if (options.env != nullptr) to_look.env = options.env;
  std::vector<std::string> names;
  const rocksdb::Status status = rocksdb::DB::ListColumnFamilies(to_look, database, &names);
  // The record passed its checksum, so it says what it was to say.
  const bool not_understood =
      status.IsCorruption() && status.ToString().find("VersionEdit") != std::string::npos;
  if (not_understood) return Newer(options, "its MANIFEST: " + status.ToString());
  if (IsPassing(status)) return ToError(status, "list the column families");
  for (const std::string& name : names) {
    if (std::find(std::begin(kOurs), std::end(kOurs), name) != std::end(kOurs)) continue;
    return Newer(options, "it has a column family \"" + name + "\"");
  }
  return {};
}

// ---- table files; RocksDB's table/format.h: a file ends with its version, u32, and u64 magic,
// both little-endian ----

constexpr size_t kFooterSize = 53;
constexpr size_t kVersionAt = kFooterSize - 12;
constexpr size_t kMagicAt = kFooterSize - 8;
constexpr uint64_t kOurTables = 0x88e241b785f4cff7;
constexpr uint64_t kOtherTables[] = {0x8242229663bf9564, 0x4f3418eb7a8f13b8, 0x926789d0c5f17873};
/// Stands after the first byte of the footer since version 6.
constexpr std::string_view kNewerFooter("\x3e\0\x7a\0", 4);

uint64_t LittleEndian(std::string_view bytes) {
  uint64_t value = 0;
  for (size_t i = bytes.size(); i-- > 0;) value = value << 8 | static_cast<uint8_t>(bytes[i]);
  return value;
}

/// A single bit that flipped makes no newer table.
bool LooksNewer(std::string_view footer) {
  const uint64_t magic = LittleEndian(footer.substr(kMagicAt, 8));
  if (std::find(std::begin(kOtherTables), std::end(kOtherTables), magic) != std::end(kOtherTables))
    return true;
  const auto version = static_cast<uint32_t>(LittleEndian(footer.substr(kVersionAt, 4)));
  return magic == kOurTables && version > kTableFormatVersion &&
         (footer.substr(1, kNewerFooter.size()) == kNewerFooter ||
          std::popcount(version ^ kTableFormatVersion) > 1);
}

Status CheckTables(const RocksOptions& options, const std::string& database) {
  std::error_code ignored;
  for (const auto& file : fs::directory_iterator(database, ignored)) {
    if (file.path().extension() != ".sst") continue;
    std::ifstream in(file.path(), std::ios::binary);
    std::string footer(kFooterSize, '\0');
    in.seekg(-static_cast<std::streamoff>(kFooterSize), std::ios::end);
    if (!in.read(footer.data(), kFooterSize) || !LooksNewer(footer)) continue;
    // A newer librocksdb may know it by now.
    const rocksdb::Status status =
        rocksdb::SstFileReader(rocksdb::Options()).Open(file.path().string());
    if (!status.ok()) {
      return Newer(options, "the table " + file.path().filename().string() + " has another format");
    }
  }
  return {};
}

/// The RocksDB that opened the database last, if that is newer than ours. Each start leaves a file
/// of its options behind.
std::optional<std::string> NewerRocksDb(const std::string& database) {
  constexpr std::string_view kKey = "rocksdb_version=";
  fs::path newest;
  std::error_code ignored;
  for (const auto& file : fs::directory_iterator(database, ignored)) {
    const std::string name = file.path().filename();
    // Numbers have a fixed width, so names are in their order.
    if (name.starts_with("OPTIONS-") && name > newest.filename().string()) newest = file.path();
  }
  std::ifstream in(newest);
  for (std::string line; std::getline(in, line);) {
    const size_t at = line.find(kKey);
    if (at == std::string::npos) continue;
    const std::string version = line.substr(at + kKey.size());
    const char* const end = version.data() + version.size();
    int major = 0;
    int minor = 0;
    const auto parsed = std::from_chars(version.data(), end, major);
    if (parsed.ptr != end) std::from_chars(parsed.ptr + 1, end, minor);
    const bool is_newer = std::pair(major, minor) > std::pair(ROCKSDB_MAJOR, ROCKSDB_MINOR);
    return is_newer ? std::optional(version) : std::nullopt;
  }
  return std::nullopt;
}

}  // namespace

Status CheckKnown(const RocksOptions& options, const StoreMark& mark) {
  const std::string database = (fs::path(options.path) / "db").string();
  if (!fs::exists(database + "/CURRENT")) return {};
  TRY(CheckFamilies(options, database));
  TRY(CheckTables(options, database));

  RocksDb store;
  const rocksdb::Status opened = LookInto(options, &store);
  if (opened.IsNotSupported()) return Newer(options, opened.ToString());
  if (IsPassing(opened)) return ToError(opened, "open the store");
  bool is_sound = opened.ok() && mark.manifest_reaches;
  if (opened.ok()) {
    const Status rows = CheckStoreRows(store, options);
    const bool is_new = !rows.ok() && rows.error().code == ErrorCode::kNotFound;
    if (!rows.ok() && !is_new && rows.error().code != ErrorCode::kDataCorrupt) return rows;
    const Status read = CheckRows(store);
    if (!read.ok() && read.error().code != ErrorCode::kDataCorrupt) return read;
    // From format 2 on the mark counts frames, which no version of RocksDB changes.
    const Result<uint32_t> format = store.Format();
    const bool reaches_mark = (format.ok() && *format >= kSegmentStoreFormat) ||
                              store.db->GetLatestSequenceNumber() >= mark.sequence;
    is_sound = is_sound && read.ok() && reaches_mark;
  }
  if (is_sound) return {};
  const std::optional<std::string> newer = NewerRocksDb(database);
  return newer ? Status(Newer(options, "by RocksDB " + *newer)) : Status();
}

}  // namespace jangada::storage
