#include "storage/rocks/db/manifest_copy.h"

#include <fcntl.h>

#include "storage/disk/open_file.h"
#include "storage/rocks/db/manifest_check.h"

namespace jangada::storage {

Status ManifestCopy::Extend(const std::string& path) {
  if (path != path_) {
    path_ = path;
    std::string().swap(bytes_);
  }
  TRY_ASSIGN(const OpenFile file, OpenFile::Open(path, O_RDONLY));
  const size_t known = bytes_.size();
  TRY_ASSIGN(const std::string appended, file.ReadFrom(known));
  bytes_ += appended;
  bytes_.resize(EndOfSoundRecords(bytes_, known));
  return {};
}

Result<bool> ManifestCopy::Restore(const std::string& path) const {
  if (path != path_) return false;
  const Result<std::string> stored = ReadFromDevice(path);
  if (stored.ok() && stored->starts_with(bytes_)) return false;
  const Result<OpenFile> file = OpenFile::Open(path, O_WRONLY);
  if (!file.ok() && file.error().code == ErrorCode::kNotFound) return false;  // a newer one counts
  if (!file.ok()) return file.error();
  TRY(file->Write(bytes_, 0));
  TRY(file->Sync());
  return true;
}

}  // namespace jangada::storage
