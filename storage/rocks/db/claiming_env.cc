#include "storage/rocks/db/claiming_env.h"

#include <rocksdb/file_system.h>

#include <cerrno>
#include <string>
#include <utility>
#include <vector>

#include "base/descriptors.h"

namespace jangada::storage {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

/// Repeats `attempt` for as long as it finds the disk full and `release` has blocks to give.
template <class Attempt>
IOStatus WithSpace(const ReleaseSpace& release, size_t bytes, Attempt attempt) {
  while (true) {
    errno = 0;  // RocksDB has no status of its own for a quota
    IOStatus status = attempt();
    const bool is_full = !status.ok() && (status.IsNoSpace() || errno == EDQUOT);
    if (!is_full || !release(static_cast<int64_t>(bytes))) return status;
  }
}

/// Repeats `open` for as long as the process has no descriptor for it.
template <class Open>
IOStatus WithDescriptor(Open open) {
  IOStatus status;
  descriptors::Await([&] {
    status = open();
    return status.ok();
  });
  return status;
}

class ClaimingFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  ClaimingFile(std::unique_ptr<rocksdb::FSWritableFile> file, const ReleaseSpace& release)
      : FSWritableFileOwnerWrapper(std::move(file)), release_(release) {}

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* debug) override {
    Claim(data.size(), options, debug);
    return target()->Append(data, options, debug);
  }
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo& verification,
                  IODebugContext* debug) override {
    Claim(data.size(), options, debug);
    return target()->Append(data, options, verification, debug);
  }

 private:
  /// Whether the write fails is for the write to say: some file systems allocate nothing ahead.
  void Claim(size_t bytes, const IOOptions& options, IODebugContext* debug) {
    const uint64_t end = target()->GetFileSize(options, debug);
    WithSpace(release_, bytes, [&] {
      return target()->Allocate(end, bytes, options, debug);
    }).PermitUncheckedError();
  }

  const ReleaseSpace& release_;
};

class ClaimingFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  ClaimingFileSystem(const std::shared_ptr<rocksdb::FileSystem>& base, ReleaseSpace release)
      : FileSystemWrapper(base), release_(std::move(release)) {}

  const char* Name() const override { return "jangada.ClaimingFileSystem"; }

  IOStatus NewWritableFile(const std::string& name, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* debug) override {
    IOStatus status = WithSpace(release_, 0, [&] {
      return WithDescriptor([&] { return target()->NewWritableFile(name, options, file, debug); });
    });
    if (status.ok()) *file = std::make_unique<ClaimingFile>(std::move(*file), release_);
    return status;
  }
  IOStatus NewRandomAccessFile(const std::string& name, const rocksdb::FileOptions& options,
                               std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                               IODebugContext* debug) override {
    return WithDescriptor(
        [&] { return target()->NewRandomAccessFile(name, options, file, debug); });
  }
  IOStatus NewSequentialFile(const std::string& name, const rocksdb::FileOptions& options,
                             std::unique_ptr<rocksdb::FSSequentialFile>* file,
                             IODebugContext* debug) override {
    return WithDescriptor([&] { return target()->NewSequentialFile(name, options, file, debug); });
  }
  IOStatus NewDirectory(const std::string& name, const IOOptions& options,
                        std::unique_ptr<rocksdb::FSDirectory>* folder,
                        IODebugContext* debug) override {
    return WithDescriptor([&] { return target()->NewDirectory(name, options, folder, debug); });
  }
  IOStatus GetChildren(const std::string& folder, const IOOptions& options,
                       std::vector<std::string>* names, IODebugContext* debug) override {
    return WithDescriptor([&] { return target()->GetChildren(folder, options, names, debug); });
  }

 private:
  const ReleaseSpace release_;
};

}  // namespace

std::unique_ptr<rocksdb::Env> NewClaimingEnv(rocksdb::Env& base, ReleaseSpace release) {
  return rocksdb::NewCompositeEnv(
      std::make_shared<ClaimingFileSystem>(base.GetFileSystem(), std::move(release)));
}

}  // namespace jangada::storage
