#include "storage/rocks/db/synced_mark.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include "base/coding.h"
#include "base/crc32c.h"
#include "storage/disk/open_file.h"

namespace jangada::storage {
namespace {

// Layout: docs/internals/storage-format.md, "The mark of synced writes". A slot: u64 sequence
// number ‖ u64 number and u64 length of the MANIFEST ‖ u32 CRC32C of these.
constexpr size_t kBodySize = 24;
constexpr size_t kSlotSize = kBodySize + 4;
constexpr int kSlots = 2;
constexpr int64_t kSlotDistance = 4096;  // a page each: a torn page costs one slot

Error Failed(const char* doing) {
  return {ErrorCode::kIoError, std::string("cannot ") + doing +
                                   " the store's mark of synced writes: " + std::strerror(errno)};
}

struct Slot {
  uint64_t sequence = 0;
  ManifestLength manifest;
};

Result<std::optional<Slot>> ReadSlot(MarkFile& file, int slot) {
  const std::optional<Slot> none;
  char raw[kSlotSize];
  TRY_ASSIGN(const bool is_there, file.Read(raw, kSlotSize, slot * kSlotDistance));
  if (!is_there) return none;
  ByteReader in({raw, kSlotSize});
  Slot read;
  read.sequence = in.Big<uint64_t>();
  read.manifest = {in.Big<uint64_t>(), in.Big<uint64_t>()};
  if (in.Big<uint32_t>() != Crc32c({raw, kBodySize})) return none;
  return std::optional(read);
}

class RealMarkFile final : public MarkFile {
 public:
  RealMarkFile(OpenFile folder, OpenFile file)
      : folder_(std::move(folder)), file_(std::move(file)) {}

  Result<bool> Read(char* bytes, size_t size, int64_t offset) override {
    const ssize_t read = ::pread(file_.descriptor(), bytes, size, offset);
    if (read < 0) return Failed("read");
    return read == static_cast<ssize_t>(size);
  }
  bool Write(const char* bytes, size_t size, int64_t offset) override {
    return ::pwrite(file_.descriptor(), bytes, size, offset) == static_cast<ssize_t>(size);
  }
  bool Sync() override { return ::fsync(file_.descriptor()) == 0; }
  Result<bool> CreateIfRemoved() override {
    if (file_.IsAtItsPath()) return false;
    if (!folder_.IsAtItsPath()) {
      return Error{ErrorCode::kIoError, folder_.path() + " was removed, moved or mounted over"};
    }
    TRY_ASSIGN(OpenFile created, OpenFile::Open(file_.path(), O_RDWR | O_CREAT));
    // A Note must not be the first to need a block: the disk may be full.
    TRY(created.Overwrite(std::string(kSlots * kSlotDistance, '\0')));
    TRY(folder_.Sync());
    file_ = std::move(created);
    return true;
  }
  Status CheckFolder() const override {
    if (!folder_.WasReplaced()) return {};
    return Error{ErrorCode::kIoError,
                 folder_.path() +
                     " was replaced or mounted over while the node ran; put "
                     "the node's own directory back before you start it again"};
  }

 private:
  const OpenFile folder_;
  OpenFile file_;
};

}  // namespace

Result<SyncedMark> SyncedMark::Open(const std::string& path) {
  Result<OpenFile> file = OpenFile::Open(path, O_RDWR | O_CREAT);
  if (!file.ok()) return Error{ErrorCode::kIoError, file.error().message};
  TRY_ASSIGN(OpenFile folder,
             OpenFile::Open(std::filesystem::path(path).parent_path(), O_RDONLY | O_DIRECTORY));
  return Open(std::make_unique<RealMarkFile>(std::move(folder), *std::move(file)));
}

Result<SyncedMark> SyncedMark::Open(std::unique_ptr<MarkFile> file) {
  SyncedMark mark(std::move(file));
  for (int i = 0; i < kSlots; ++i) {
    TRY_ASSIGN(const std::optional<Slot> slot, ReadSlot(*mark.file_, i));
    if (!slot || slot->sequence < mark.noted_) continue;
    mark.noted_ = slot->sequence;
    mark.manifest_ = slot->manifest;
  }
  return mark;
}

Status SyncedMark::Note(uint64_t sequence, const ManifestLength& manifest) {
  TRY(file_->CheckFolder());
  char raw[kSlotSize];
  StoreBig<uint64_t>(raw, sequence);
  StoreBig<uint64_t>(raw + 8, manifest.number);
  StoreBig<uint64_t>(raw + 16, manifest.bytes);
  StoreBig<uint32_t>(raw + kBodySize, Crc32c({raw, kBodySize}));
  if (!file_->Write(raw, kSlotSize, slot_ * kSlotDistance)) return Failed("write");
  slot_ = (slot_ + 1) % kSlots;
  noted_ = sequence;
  manifest_ = manifest;
  return {};
}

Status SyncedMark::Reset() {
  for (int slot = 0; slot < kSlots; ++slot) TRY(Note(0, {}));
  if (!file_->Sync()) return Failed("sync");
  return {};
}

Result<bool> SyncedMark::Mend() {
  TRY_ASSIGN(bool was_damaged, file_->CreateIfRemoved());
  const auto newest = ReadSlot(*file_, (slot_ + 1) % kSlots);
  was_damaged = was_damaged || !newest.ok() || !newest->has_value();
  for (int slot = 0; slot < kSlots; ++slot) TRY(Note(noted_, manifest_));
  return was_damaged;
}

}  // namespace jangada::storage
