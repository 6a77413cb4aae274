#include "storage/rocks/db/manifest_copy.h"

#include <fcntl.h>

#include <utility>

#include "storage/rocks/db/manifest_check.h"

namespace jangada::storage {

Status ManifestCopy::Extend(const std::string& path) {
  if (!file_ || file_->path() != path) {
    TRY_ASSIGN(OpenFile opened, OpenFile::Open(path, O_RDWR));
    file_.emplace(std::move(opened));
    std::string().swap(bytes_);
  }
  const size_t known = bytes_.size();
  TRY_ASSIGN(const std::string appended, file_->ReadFrom(known));
  bytes_ += appended;
  bytes_.resize(EndOfSoundRecords(bytes_, known));
  return {};
}

Result<bool> ManifestCopy::Restore(const std::string& path) const {
  if (!file_ || file_->path() != path || !file_->IsAtItsPath()) return false;
  const Result<std::string> stored = ReadFromDevice(path);
  if (stored.ok() ? stored->starts_with(bytes_) : stored.error().code == ErrorCode::kNotFound)
    return false;
  TRY(file_->Write(bytes_, 0));
  TRY(file_->Sync());
  return true;
}

bool ManifestCopy::WasReplaced(const std::string& path) const {
  return file_ && file_->path() == path && file_->WasReplaced();
}

}  // namespace jangada::storage
