// FolderScratch: scratch files on the disk that holds the log.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "storage/cleaner/scratch.h"

namespace jangada::storage {

class FolderScratch final : public Scratch {
 public:
  explicit FolderScratch(std::string folder) : folder_(std::move(folder)) {}

  Result<std::unique_ptr<ScratchFile>> Create() override;

 private:
  const std::string folder_;
};

}  // namespace jangada::storage
