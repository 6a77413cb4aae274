// ReadAheadSizer: recognises a reader that goes on where it has stopped, and says how many blocks
// to download ahead of it. A look-up gets none, a slow reader one, and a fast one more with each
// block that it finishes. Time is an argument; owned by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace jangada::server::bucket {

class ReadAheadSizer {
 public:
  struct Read {
    std::string folder;  // of its partition
    int64_t offset = 0;
    int64_t end_offset = 0;
    bool finishes_block = false;
    bool has_waited = false;  // for the download of its block
  };

  /// 0: the read does not go on where another one ended.
  size_t BlocksAfter(const Read& read, int64_t now_us);

 private:
  struct Reader {
    size_t blocks = 1;
    int64_t block_began_us = 0;
  };
  using Readers = std::map<std::pair<std::string, int64_t>, Reader>;  // by where they go on

  // When the recent ones are too many, they become the older ones, and those are forgotten.
  Readers recent_;
  Readers older_;
};

}  // namespace jangada::server::bucket
