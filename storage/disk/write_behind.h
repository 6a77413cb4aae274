// WriteBehind: writes to the page cache a piece at a time, and has a thread of its own send each
// piece to the disk while the next is copied. The sync that follows then waits for the last piece
// only. It makes nothing durable, and leaves every error of the disk for that sync to report.
//
// Threads: one at a time calls Write.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "base/thread_executor.h"

namespace jangada::storage {

class WriteBehind {
 public:
  /// To wake the thread costs as much as to copy a small piece.
  static constexpr size_t kPieceBytes = 2 << 20;

  /// `descriptor` stays open as long as it is shared. False: see errno.
  bool Write(const std::shared_ptr<const int>& descriptor, uint64_t offset,
             std::span<const std::string_view> parts);

 private:
  void Send(std::shared_ptr<const int> descriptor, uint64_t offset, uint64_t end);

  std::optional<ThreadExecutor> thread_;  // begins with the first write of several pieces
};

}  // namespace jangada::storage
