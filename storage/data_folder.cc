#include "storage/data_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "base/descriptors.h"
#include "storage/file_scrub.h"

namespace jangada::storage {
namespace {

constexpr std::string_view kMagic = "jangada\n";  // so that `file` and people can tell
constexpr char kMetaFile[] = "meta";
constexpr char kMetaCopyFile[] = "meta.copy";
constexpr char kGenerationsFile[] = "generations";

std::string Reason() { return std::strerror(errno); }

Error CannotUse(const std::string& path, const std::string& reason) {
  return {ErrorCode::kIoError,
          "data_dir " + path + " cannot be used (" + reason +
              "); check its owner and permissions, and that its disk is there"};
}

/// nullopt: see errno.
std::optional<std::string> ReadFile(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::ostringstream bytes;
  bytes << file.rdbuf();
  if (!file) return std::nullopt;
  return bytes.str();
}

/// The next read of the file goes to the device.
void DropCached(const std::string& path) {
  const int fd = descriptors::Open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return;
  posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  close(fd);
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

/// The oldest one that holds all of `meta`, so that older programs read it where they can.
uint32_t FormatVersionOf(const DataFolderMeta& meta) {
  if (!meta.restore_name.empty()) return DataFolderMeta::kFormatVersion;
  return meta.feature_level > 0 ? DataFolderMeta::kFeatureLevelFormatVersion
                                : DataFolderMeta::kFirstFormatVersion;
}

std::string Encode(const DataFolderMeta& meta) {
  std::string body;
  const uint32_t version = FormatVersionOf(meta);
  AppendBig(&body, version);
  AppendBig(&body, meta.node.value());
  body += meta.disk_id.Raw();
  body += meta.cluster_id.Raw();
  AppendSized(&body, meta.seed_disks);
  if (version != DataFolderMeta::kFirstFormatVersion) AppendBig(&body, meta.feature_level);
  if (version == DataFolderMeta::kFormatVersion) {
    AppendSized(&body, meta.restore_name);
    body += meta.restored_from.Raw();
  }
  return Seal(body);
}

Result<DataFolderMeta> Decode(const std::string& path, std::string_view bytes) {
  const Error damaged{ErrorCode::kDataCorrupt,
                      path +
                          " is damaged; restore it from a copy of this node's folder; or, only if "
                          "other nodes have all of its partitions, move the folder aside and bring "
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
  const int fd = descriptors::Open(next.c_str(), O_CREAT | O_TRUNC | O_WRONLY | O_CLOEXEC, 0644);
  if (fd < 0) return CannotUse(folder, Reason());
  const bool written =
      write(fd, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()) && fsync(fd) == 0;
  const std::string reason = Reason();
  close(fd);
  if (!written) return CannotUse(folder, "write " + next + ": " + reason);
  if (rename(next.c_str(), path.c_str()) != 0) return CannotUse(folder, Reason());
  const int dir = descriptors::Open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (dir < 0) return CannotUse(folder, Reason());
  const bool synced = fsync(dir) == 0;
  const std::string sync_reason = Reason();
  close(dir);
  return synced ? Status() : Status(CannotUse(folder, "sync: " + sync_reason));
}

/// In place, which also a full disk allows. A crash leaves the file damaged, as it was.
Status MendFile(const std::string& folder, const std::string& name, std::string_view bytes) {
  const std::string path = folder + "/" + name;
  const int fd = descriptors::Open(path.c_str(), O_WRONLY | O_CLOEXEC);
  const bool written = fd >= 0 && write(fd, bytes.data(), bytes.size()) == std::ssize(bytes) &&
                       ftruncate(fd, std::ssize(bytes)) == 0 && fsync(fd) == 0;
  const std::string reason = Reason();
  if (fd >= 0) close(fd);
  if (!written) return CannotUse(folder, "mend the damaged file " + path + ": " + reason);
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
  return Error{ErrorCode::kFailedPrecondition,
               "data_dir holds no log, though node " + node +
                   " has been in a cluster, so what it voted for and acknowledged is missing; "
                   "mount the disk that is missing or restore the whole folder; or, if the data is "
                   "lost, empty data_dir and run `jangada node remove " +
                   node + "`, then `jangada node add " + node + "`"};
}

Result<std::unique_ptr<DataFolder>> DataFolder::Open(const std::string& path, NodeId node,
                                                     const Uuid& new_disk_id) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (error) return CannotUse(path, error.message());
  const int lock = descriptors::Open((path + "/lock").c_str(), O_CREAT | O_RDWR | O_CLOEXEC, 0644);
  if (lock < 0) return CannotUse(path, Reason());
  std::unique_ptr<DataFolder> folder(new DataFolder(path, lock));
  if (flock(lock, LOCK_EX | LOCK_NB) != 0) {
    return Error{ErrorCode::kFailedPrecondition,
                 "data_dir " + path +
                     " is in use by another process; stop that one, or give this node a "
                     "folder of its own"};
  }
  TRY(folder->LoadOrMake(node, new_disk_id));
  return folder;
}

bool DataFolder::Exists(const std::string& path) {
  std::error_code error;
  return std::filesystem::exists(path + "/meta", error) || error;  // Open reports the error
}

DataFolder::~DataFolder() { close(lock_fd_); }

Status DataFolder::LoadOrMake(NodeId node, const Uuid& new_disk_id) {
  const std::string meta_path = path_ + "/meta";
  if (!std::filesystem::exists(meta_path)) {
    if (HoldsFiles(log_path())) {
      return Error{ErrorCode::kDataCorrupt,
                   "data_dir " + path_ +
                       " holds a log but no file \"meta\"; copy \"meta.copy\" to that name, or "
                       "restore it from a backup; or, only if other nodes have all of its "
                       "partitions, move the folder aside"};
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
  return {};
}

Result<DataFolderMeta> DataFolder::LoadMeta() const {
  const std::string path = path_ + "/" + kMetaFile;
  const std::optional<std::string> bytes = ReadFile(path);
  if (!bytes) return CannotUse(path_, "read " + path + ": " + Reason());
  const std::string sound = Unseal(*bytes) ? *bytes : LoadSealed(kMetaCopyFile);
  if (sound.empty()) return Decode(path, *bytes);
  if (sound != *bytes) TRY(MendFile(path_, kMetaFile, sound));
  const std::lock_guard lock(mutex_);
  return Decode(path, contents_[kMetaFile] = sound);
}

std::string DataFolder::LoadSealed(const std::string& file) const {
  const std::string bytes = ReadFile(path_ + "/" + file).value_or("");
  if (!Unseal(bytes)) return "";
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
  if (!Replace(kMetaCopyFile, sealed).ok()) unlink((path_ + "/" + kMetaCopyFile).c_str());
}

// The copy comes first, so it is never the older one.
Status DataFolder::Save(DataFolderMeta meta) {
  const std::string sealed = Encode(meta);
  ReplaceCopy(sealed);
  TRY(Replace(kMetaFile, sealed));
  meta_ = std::move(meta);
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

// A file that is missing stays so: the folder may not be this node's any more.
Result<size_t> DataFolder::MendFiles() const {
  const std::lock_guard lock(mutex_);
  size_t mended = 0;
  for (const auto& [file, sealed] : contents_) {
    const std::string path = path_ + "/" + file;
    DropCached(path);
    if (access(path.c_str(), F_OK) != 0 || Unseal(ReadFile(path).value_or(""))) continue;
    TRY(MendFile(path_, file, sealed));
    ++mended;
  }
  return mended;
}

}  // namespace jangada::storage
