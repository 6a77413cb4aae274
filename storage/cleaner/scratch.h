// Scratch: files for what does not fit into the cleaner's memory. They have no name, and are gone
// when they are destroyed or the process ends. On the cleaner's executor; the calls block.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include "base/result.h"

namespace jangada::storage {

class ScratchFile {
 public:
  virtual ~ScratchFile() = default;
  virtual Status Append(std::string_view bytes) = 0;
  /// Fills `out`. REQUIRES: so much was appended.
  virtual Status Read(int64_t position, std::span<char> out) = 0;
};

class Scratch {
 public:
  virtual ~Scratch() = default;
  virtual Result<std::unique_ptr<ScratchFile>> Create() = 0;
};

}  // namespace jangada::storage
