// MemScratch: the cleaner's scratch files in memory, with the faults of a disk.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>

#include "storage/cleaner/scratch.h"

namespace jangada::storage {

class MemScratch final : public Scratch {
 public:
  Result<std::unique_ptr<ScratchFile>> Create() override {
    ++created_;
    return std::unique_ptr<ScratchFile>(std::make_unique<File>(*this));
  }

  void SetFull(bool full) { full_ = full; }
  /// Each read returns one flipped bit.
  void SetRotten(bool rotten) { rotten_ = rotten; }
  size_t created() const { return created_; }

 private:
  class File final : public ScratchFile {
   public:
    explicit File(const MemScratch& owner) : owner_(owner) {}

    Status Append(std::string_view bytes) override {
      if (owner_.full_) return Error{ErrorCode::kDiskFull, "no room for a scratch file"};
      bytes_.append(bytes);
      return {};
    }
    Status Read(int64_t position, std::span<char> out) override {
      std::copy_n(bytes_.begin() + position, out.size(), out.begin());
      if (owner_.rotten_) out.front() ^= 1;
      return {};
    }

   private:
    const MemScratch& owner_;
    std::string bytes_;
  };

  bool full_ = false;
  bool rotten_ = false;
  size_t created_ = 0;
};

}  // namespace jangada::storage
