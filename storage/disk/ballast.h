// Ballast: a file of real blocks beside the store. On a disk that others have filled it is given
// up, so that the store can still write what it must: what it holds in memory, votes, deletions,
// and what a start writes. An older program ignores the file. One thread at a time.
#pragma once

#include <cstdint>
#include <string>

namespace jangada::storage {

class Ballast {
 public:
  /// Finds what is there of it; takes nothing yet.
  Ballast(std::string path, int64_t bytes);

  /// Takes its blocks. False, and no more is held than before: the disk does not give them.
  bool Take();
  /// When this returns others can have the blocks.
  void GiveUp() {
    Cut(held_);
    SyncCut();
  }
  /// Frees so much of it, and a 256th of the whole at least.
  void Cut(int64_t bytes);
  /// A journal keeps freed blocks back until it has written down that they are free. False: nothing
  /// was cut since the last call.
  bool SyncCut();

  int64_t held() const { return held_; }
  int64_t missing() const { return held_ < bytes_ ? bytes_ - held_ : 0; }
  int64_t bytes() const { return bytes_; }

 private:
  const std::string path_;
  const int64_t bytes_;
  int64_t held_ = 0;  // blocks of the file, in bytes
  bool cut_ = false;  // since the last SyncCut
};

}  // namespace jangada::storage
