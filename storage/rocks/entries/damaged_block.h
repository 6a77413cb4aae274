// DamagedBlock: RocksDB refuses a whole block of a table for one flipped bit, but each row of
// `entries` has a checksum of its own, which covers its key. So the other rows of the block are
// still sound copies, and they tell which keys the block does not hold. RocksDB can read without
// checking, but then trusts the damaged block's offsets; here the block is read from the file, and
// no offset in it is trusted. The constructor blocks on the disk; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "raft/types.h"

namespace jangada::storage {

class DamagedBlock {
 public:
  /// RocksDB names the block in the words of its `failure` only. Where they change, it is not read.
  explicit DamagedBlock(std::string failure);
  DamagedBlock(const DamagedBlock&) = delete;
  DamagedBlock& operator=(const DamagedBlock&) = delete;

  const std::string& failure() const { return failure_; }
  /// False: it yields no row, and may hide any.
  bool was_read() const { return !bytes_.empty(); }
  /// The number of the block's table.
  std::optional<uint64_t> Table() const;
  /// The row of that entry, if the block holds it and it is sound.
  std::optional<std::string_view> SoundRow(GroupId group, raft::Index index) const;
  /// Whether the block may hold a damaged row or a deletion under the entry's key.
  bool MayHide(GroupId group, raft::Index index) const;
  /// The indices that the group's keys in the block seem to have, ascending. Some may be wrong.
  std::vector<raft::Index> GuessIndices(GroupId group) const;

 private:
  /// The keys that the bytes between two sound rows may stand for.
  struct Doubt {
    std::string after;                  // empty: from the lowest key on
    std::optional<std::string> before;  // nullopt: up to the highest
    std::string prefix = {};            // that they all have
  };

  void Parse();

  const std::string failure_;
  const std::string bytes_;
  std::vector<std::string_view> values_;  // that may be rows, in bytes_
  std::vector<std::string> keys_;         // as they stand in the block
  std::vector<Doubt> doubts_;
};

}  // namespace jangada::storage
