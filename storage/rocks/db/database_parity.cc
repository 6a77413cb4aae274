#include "storage/rocks/db/database_parity.h"

#include <rocksdb/sst_file_reader.h>

#include <algorithm>
#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "base/log.h"
#include "storage/rocks/db/manifest_check.h"

namespace jangada::storage {
namespace {

namespace fs = std::filesystem;

constexpr char kParityFolder[] = "/parity";
constexpr char kParitySuffix[] = ".parity";
/// A table's footer and properties lie within so many bytes of its end.
constexpr uint64_t kTableEndBytes = 8 << 10;
constexpr size_t kMaxHopelessFailures = 1024;

/// Of an unreadable folder, none: RocksDB reports that.
std::vector<fs::path> FilesIn(const std::string& folder, const char* extension) {
  std::vector<fs::path> files;
  std::error_code error;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error)) {
    if (at->path().extension() == extension) files.push_back(at->path());
  }
  return files;
}

void RemoveIfThere(const fs::path& file) {
  std::error_code ignored;  // RemoveUnused tries again
  fs::remove(file, ignored);
}

Result<ParityCheck> MendAndReport(const FileWithParity& file, uint64_t from = 0) {
  Result<ParityCheck> check = MendFromParity(file, from);
  if (check.ok() && check->mended_pages > 0) ReportMendedFile(file.path);
  return check;
}

/// Such as "000042.sst".
std::optional<std::string> TableNamedIn(const std::string& failure) {
  constexpr std::string_view kExtension = ".sst";
  const size_t end = failure.rfind(kExtension);
  if (end == std::string::npos || end == 0) return std::nullopt;
  const size_t begin = failure.find_last_not_of("0123456789", end - 1) + 1;
  return failure.substr(begin, end + kExtension.size() - begin);
}

/// By RocksDB's own checksums.
bool IsTableDamaged(const std::string& path) {
  rocksdb::SstFileReader table{rocksdb::Options()};
  const rocksdb::Status opened = table.Open(path);
  return opened.ok() ? table.VerifyChecksum().IsCorruption() : !opened.IsIOError();
}

}  // namespace

bool CanOpenTable(const std::string& path) {
  return rocksdb::SstFileReader(rocksdb::Options()).Open(path).ok();
}

FileWithParity DatabaseParity::WithParity(const std::string& path) const {
  const fs::path name = fs::path(path).filename();
  return {.path = database_ + "/" + name.string(),
          .parity_path = database_ + kParityFolder + "/" + name.string() + kParitySuffix,
          .grows = name.extension() != ".sst"};
}

Result<uint64_t> DatabaseParity::Cover(const FileWithParity& file, uint64_t from) const {
  std::error_code ignored;  // the write then says why
  fs::create_directory(database_ + kParityFolder, ignored);
  Result<uint64_t> covered = WriteParity(file, from);
  // RocksDB may have deleted the file meanwhile.
  if (!covered.ok() || !fs::exists(file.path, ignored)) RemoveIfThere(file.parity_path);
  return covered;
}

void DatabaseParity::OnTableCreated(const std::string& path) const {
  (void)Cover(WithParity(path));
}

void DatabaseParity::OnTableDeleted(const std::string& path) const {
  RemoveIfThere(WithParity(path).parity_path);
}

void DatabaseParity::OnManifestGrew() {
  const std::lock_guard lock(manifest_mutex_);
  CoverManifest();
}

void DatabaseParity::CoverManifest() {
  const Result<std::string> path = CurrentManifest(database_);
  if (!path.ok() || path->empty()) return;
  if (*path != manifest_) {
    if (!manifest_.empty()) RemoveIfThere(WithParity(manifest_).parity_path);
    manifest_ = *path;
    manifest_bytes_ = 0;
  }
  const FileWithParity file = WithParity(manifest_);
  // The parity of the last stripe is made again, and must not take damage for the truth.
  if (manifest_bytes_ > 0) (void)MendAndReport(file, manifest_bytes_);
  (void)manifest_copy_.Extend(manifest_);  // the next call catches up
  const Result<uint64_t> covered = Cover(file, manifest_bytes_);
  manifest_bytes_ = covered.ok() ? *covered : 0;
}

void DatabaseParity::RemoveUnused() const {
  for (const fs::path& parity : FilesIn(database_ + kParityFolder, kParitySuffix)) {
    std::error_code error;
    if (!fs::exists(database_ / parity.stem(), error) && !error) RemoveIfThere(parity);
  }
}

// What fails here is met again by the start, which then says what to do.
void DatabaseParity::MendBeforeOpen() {
  for (const fs::path& table : FilesIn(database_, ".sst")) {
    std::error_code error;
    const uint64_t size = fs::file_size(table, error);
    if (!error) (void)MendAndReport(WithParity(table), size - std::min(size, kTableEndBytes));
  }
  const std::lock_guard lock(manifest_mutex_);
  (void)MendManifest();
}

bool DatabaseParity::MendNamedIn(const rocksdb::Status& failure) {
  if (!failure.IsCorruption()) return false;
  const std::string text = failure.ToString();
  const std::optional<std::string> table = TableNamedIn(text);
  const std::lock_guard lock(failures_mutex_);
  if (!table || hopeless_.contains(text)) return false;
  const Result<ParityCheck> check = MendAndReport(WithParity(*table));
  if (!check.ok() || check->mended_pages > 0) return check.ok();
  if (hopeless_.size() == kMaxHopelessFailures) hopeless_.clear();
  hopeless_.insert(text);
  // Another thread may have mended it since the call failed, so the call gets one more try.
  return check->damaged_stripes == 0 && check->uncovered_stripes == 0;
}

Result<FileScrub> DatabaseParity::MendManifest() {
  FileScrub found;
  TRY_ASSIGN(const bool was_misnamed, MendCurrent(database_));
  if (was_misnamed) {
    ReportMendedFile(database_ + "/CURRENT");
    ++found.mended;
  }
  TRY_ASSIGN(const std::string path, CurrentManifest(database_));
  if (path.empty()) return found;
  TRY_ASSIGN(const bool was_restored, manifest_copy_.Restore(path));
  if (was_restored) {
    ReportMendedFile(path);
    ++found.mended;
  }
  // Its own checksums decide first: parity of a file that grows may be another file's.
  TRY_ASSIGN(const bool is_sound, IsManifestSound(path));
  if (is_sound) return found;
  const Result<ParityCheck> check = MendAndReport(WithParity(path));
  if (!check.ok() && check.error().code != ErrorCode::kNotFound) return check.error();
  found.mended += check.ok() && check->mended_pages > 0 ? 1 : 0;
  return found;
}

Result<FileScrub> DatabaseParity::ScrubManifest() {
  const std::lock_guard lock(manifest_mutex_);
  TRY_ASSIGN(FileScrub found, MendManifest());
  TRY_ASSIGN(const std::string path, CurrentManifest(database_));
  TRY_ASSIGN(const bool is_sound, IsManifestSound(path, path == manifest_ ? manifest_bytes_ : 0));
  if (path.empty() || !is_sound || manifest_copy_.WasReplaced(path)) {
    log::Error("the MANIFEST is damaged and cannot be repaired folder={}", database_);
    ++found.damaged;
    return found;
  }
  manifest_bytes_ = 0;  // the parity may have damage of its own
  CoverManifest();
  found.bytes = static_cast<int64_t>(manifest_bytes_);
  return found;
}

Result<FileScrub> DatabaseParity::ScrubTable(const std::string& path) {
  const FileWithParity file = WithParity(path);
  const Result<ParityCheck> check = MendAndReport(file);
  if (!check.ok() && check.error().code == ErrorCode::kNotFound) return FileScrub{.damaged = 1};
  if (!check.ok()) return check.error();
  FileScrub found{.bytes = static_cast<int64_t>(check->checked_bytes),
                  .mended = check->mended_pages > 0 ? 1U : 0U};
  const bool lacks_parity = check->uncovered_stripes > 0;
  if (check->damaged_stripes > 0 || (lacks_parity && IsTableDamaged(file.path))) {
    found.damaged = 1;
  } else if (lacks_parity) {
    const Result<uint64_t> covered = Cover(file);
    if (covered.ok()) found.bytes = static_cast<int64_t>(*covered);
  }
  return found;
}

}  // namespace jangada::storage
