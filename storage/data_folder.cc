#include "storage/data_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/disk/sync_folder.h"
#include "storage/file_scrub.h"

namespace jangada::storage {
namespace {

constexpr std::string_view kMagic = "jangada\n";  // so that `file` and people can tell
constexpr char kMetaFile[] = "meta";
constexpr char kMetaCopyFile[] = "meta.copy";
constexpr char kGenerationsFile[] = "generations";

std::string Reason() { return std::strerror(errno); }

/// Who runs this process, and who owns `path` or the nearest directory above it that can be seen.
/// In numbers, because an image has neither names of users nor a shell to look them up.
std::string OwnershipOf(const std::string& path) {
  std::error_code ignored;
  std::filesystem::path seen = std::filesystem::absolute(path, ignored);
  struct stat found = {};
  while (stat(seen.c_str(), &found) != 0) {
    if (!seen.has_relative_path()) return "";
    seen = seen.parent_path();
  }
  return ". This process runs as user " + std::to_string(geteuid()) + " and group " +
         std::to_string(getegid()) + "; " + seen.string() + " belongs to user " +
         std::to_string(found.st_uid) + " and group " + std::to_string(found.st_gid);
}

Error CannotUse(const std::string& path, const std::string& reason) {
  const bool is_denied = reason.find(std::strerror(EACCES)) != std::string::npos;
  return {ErrorCode::kIoError,
          "data_dir " + path + " cannot be used (" + reason +
              "); check its owner and permissions, and that its disk is there" +
              (is_denied ? OwnershipOf(path) : "")};
}

std::string Seal(std::string_view body) {
  std::string bytes(kMagic);
  AppendBig(&bytes, Crc32c(body));
  return bytes.append(body);
}

/// nullopt: the bytes are damaged.
std::optional<std::string_view> Unseal(std::string_view bytes) {
  ByteReader reader(bytes);
  if (reader.Take(kMagic.size()) != kMagic) return std::nullopt;
  const auto crc = reader.Big<uint32_t>();
  if (!reader.ok()) return std::nullopt;
  const std::string_view body = bytes.substr(bytes.size() - reader.remaining());
  if (Crc32c(body) != crc) return std::nullopt;
  return body;
}

/// Empty: the file is missing, unreadable or damaged.
std::string ReadSealed(const std::string& path) {
  const Result<std::string> bytes = ReadFromDevice(path);
  return bytes.ok() && Unseal(*bytes) ? *bytes : "";
}

uint32_t FormatVersionOf(const DataFolderMeta& meta) {
  return meta.restore_name.empty() ? DataFolderMeta::kFeatureLevelFormatVersion
                                   : DataFolderMeta::kFormatVersion;
}

std::string Encode(const DataFolderMeta& meta) {
  std::string body;
  const uint32_t version = FormatVersionOf(meta);
  AppendBig(&body, version);
  AppendBig(&body, meta.node.value());
  body += meta.disk_id.Raw();
  body += meta.cluster_id.Raw();
  AppendSized(&body, meta.seed_disks);
  AppendBig(&body, meta.feature_level);
  if (version == DataFolderMeta::kFormatVersion) {
    AppendSized(&body, meta.restore_name);
    body += meta.restored_from.Raw();
  }
  return Seal(body);
}

Result<DataFolderMeta> Decode(const std::string& path, std::string_view bytes) {
  const Error damaged{
      ErrorCode::kDataCorrupt,
      path +
          " is damaged; restore it from a copy of this node's directory; or, only if "
          "other nodes have all of its partitions, move the directory aside and bring "
          "the node back with `jangada node remove` and `jangada node add`"};
  const std::optional<std::string_view> body = Unseal(bytes);
  if (!body) return damaged;
  ByteReader reader(*body);
  const auto version = reader.Big<uint32_t>();
  if (reader.ok() && version > DataFolderMeta::kFormatVersion) {
    return Error{ErrorCode::kFailedPrecondition,
                 path + " has format version " + std::to_string(version) +
                     ", and this program knows versions up to " +
                     std::to_string(DataFolderMeta::kFormatVersion) +
                     "; start a newer jangada-server on it"};
  }
  DataFolderMeta meta;
  meta.node = NodeId(reader.Big<int32_t>());
  const auto disk_id = Uuid::FromRaw(reader.Take(16));
  const auto cluster_id = Uuid::FromRaw(reader.Take(16));
  meta.seed_disks = std::string(reader.Sized());
  if (version != DataFolderMeta::kFirstFormatVersion) meta.feature_level = reader.Big<uint32_t>();
  if (version == DataFolderMeta::kFormatVersion) {
    meta.restore_name = std::string(reader.Sized());
    meta.restored_from = Uuid::FromRaw(reader.Take(16)).value_or(Uuid());
  }
  if (!reader.AtEnd() || !disk_id || !cluster_id) return damaged;
  meta.disk_id = *disk_id;
  meta.cluster_id = *cluster_id;
  return meta;
}

/// Writes and syncs a new file, then puts it in the old one's place and syncs the folder.
Status ReplaceFile(const std::string& folder, const std::string& name, std::string_view bytes) {
  const std::string path = folder + "/" + name;
  const std::string next = path + ".new";
  const Result<OpenFile> file = OpenFile::Open(next, O_CREAT | O_TRUNC | O_WRONLY);
  const Status written = file.ok() ? file->Overwrite(bytes) : file.error();
  if (!written.ok()) return CannotUse(folder, written.error().message);
  if (rename(next.c_str(), path.c_str()) != 0) return CannotUse(folder, Reason());
  const Status synced = SyncFolder(folder);
  return synced.ok() ? synced : CannotUse(folder, synced.error().message);
}

/// In place, which also a full disk allows. A crash leaves the file damaged, as it was.
Status MendFile(const std::string& folder, const std::string& name, std::string_view bytes) {
  const std::string path = folder + "/" + name;
  const Result<OpenFile> file = OpenFile::Open(path, O_WRONLY);
  const Status written = file.ok() ? file->Overwrite(bytes) : ReplaceFile(folder, name, bytes);
  if (!written.ok()) return CannotUse(folder, "a file is damaged: " + written.error().message);
  ReportMendedFile(path);
  return {};
}

/// A disk that was just mounted there holds nothing but what its file system has put there.
bool HoldsFiles(const std::string& folder) {
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator(folder, error)) {
    if (file.path().filename() != "lost+found") return true;
  }
  return error && error != std::errc::no_such_file_or_directory;  // perhaps, then
}

}  // namespace

Status CheckLogIsThere(const DataFolderMeta& meta, bool log_is_new) {
  if (!log_is_new || !meta.HasHistory()) return {};
  const std::string node = std::to_string(meta.node.value());
  return Error{
      ErrorCode::kFailedPrecondition,
      "data_dir holds no log, though node " + node +
          " has been in a cluster, so what it voted for and acknowledged is missing; "
          "mount the disk that is missing or restore the whole directory; or, if the data is "
          "lost, empty data_dir and run `jangada node remove " +
          node + "`, then `jangada node add " + node + "`"};
}

Result<std::unique_ptr<DataFolder>> DataFolder::Open(const std::string& path, NodeId node,
                                                     const Uuid& new_disk_id) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return CannotUse(path, error.message());
  Result<OpenFile> lock = OpenFile::Open(path + "/lock", O_CREAT | O_RDWR);
  if (!lock.ok()) return CannotUse(path, lock.error().message);
  if (flock(lock->descriptor(), LOCK_EX | LOCK_NB) != 0) {
    return Error{ErrorCode::kFailedPrecondition,
                 "data_dir " + path +
                     " is in use by another process; stop that one, or give this node a "
                     "directory of its own"};
  }
  std::unique_ptr<DataFolder> folder(new DataFolder(path, *std::move(lock)));
  TRY(folder->LoadOrMake(node, new_disk_id));
  return folder;
}

bool DataFolder::Exists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path + "/meta", error) || error;  // Open reports the error
}

Status DataFolder::LoadOrMake(NodeId node, const Uuid& new_disk_id) {
  const std::string meta_path = path_ + "/meta";
  if (!std::filesystem::exists(meta_path)) {
    if (HoldsFiles(log_path())) {
      return Error{ErrorCode::kDataCorrupt,
                   "data_dir " + path_ +
                       " holds a log but no file \"meta\"; copy \"meta.copy\" to that name, or "
                       "restore it from a backup; or, only if other nodes have all of its "
                       "partitions, move the directory aside"};
    }
    return Save({.node = node, .disk_id = new_disk_id, .cluster_id = Uuid(), .seed_disks = ""});
  }
  TRY_ASSIGN(meta_, LoadMeta());
  if (meta_.node != node) {
    return Error{ErrorCode::kFailedPrecondition,
                 "data_dir " + path_ + " belongs to node " + std::to_string(meta_.node.value()) +
                     ", and this is node " + std::to_string(node.value()) +
                     "; correct node.id or data_dir"};
  }
  DropSpentNewClusterFile();
  return {};
}

bool DataFolder::IsToldToFound() const {
  return access((path_ + "/" + kNewClusterFile).c_str(), F_OK) == 0;
}

void DataFolder::DropSpentNewClusterFile() const {
  if (meta_.HasHistory()) unlink((path_ + "/" + kNewClusterFile).c_str());
}

Result<DataFolderMeta> DataFolder::LoadMeta() const {
  const std::string path = path_ + "/" + kMetaFile;
  const Result<std::string> bytes = ReadFromDevice(path);
  if (!bytes.ok()) return CannotUse(path_, bytes.error().message);
  const std::string sound = Unseal(*bytes) ? *bytes : LoadSealed(kMetaCopyFile);
  if (sound.empty()) return Decode(path, *bytes);
  if (sound != *bytes) TRY(MendFile(path_, kMetaFile, sound));
  const std::lock_guard lock(mutex_);
  return Decode(path, contents_[kMetaFile] = sound);
}

std::string DataFolder::LoadSealed(const std::string& file) const {
  const std::string bytes = ReadSealed(path_ + "/" + file);
  if (bytes.empty()) return "";
  const std::lock_guard lock(mutex_);
  return contents_[file] = bytes;
}

Status DataFolder::Replace(const std::string& file, const std::string& sealed) const {
  const std::lock_guard lock(mutex_);
  TRY(ReplaceFile(path_, file, sealed));
  contents_[file] = sealed;
  return {};
}

/// An outdated copy would be worse than none.
void DataFolder::ReplaceCopy(const std::string& sealed) const {
  if (Replace(kMetaCopyFile, sealed).ok()) return;
  const std::lock_guard lock(mutex_);
  contents_.erase(kMetaCopyFile);
  unlink((path_ + "/" + kMetaCopyFile).c_str());
}

// The copy comes first, so it is never the older one.
Status DataFolder::Save(DataFolderMeta meta) {
  const std::string sealed = Encode(meta);
  ReplaceCopy(sealed);
  TRY(Replace(kMetaFile, sealed));
  meta_ = std::move(meta);
  DropSpentNewClusterFile();
  return {};
}

void DataFolder::CopyMeta() const {
  const std::string sealed = Encode(meta_);
  if (LoadSealed(kMetaCopyFile) != sealed) ReplaceCopy(sealed);
}

std::string DataFolder::LoadGenerations() const { return LoadNote(kGenerationsFile); }

Status DataFolder::SaveGenerations(std::string_view bytes) const {
  return SaveNote(kGenerationsFile, bytes);
}

std::string DataFolder::LoadNote(const char* file) const {
  return std::string(Unseal(LoadSealed(file)).value_or(""));
}

Status DataFolder::SaveNote(const char* file, std::string_view bytes) const {
  return Replace(file, Seal(bytes));
}

Result<size_t> DataFolder::MendFiles() const {
  const std::lock_guard lock(mutex_);
  size_t mended = 0;
  for (const auto& [file, sealed] : contents_) {
    if (!ReadSealed(path_ + "/" + file).empty()) continue;
    if (!lock_.IsAtItsPath()) {
      return CannotUse(path_, "it was removed, moved or mounted over, or its file \"lock\" was");
    }
    TRY(MendFile(path_, file, sealed));
    ++mended;
  }
  return mended;
}

}  // namespace jangada::storage
