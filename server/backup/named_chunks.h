// The chunks that one version of a partition's index names, with those in its pages.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <tuple>

#include "server/backup/context.h"
#include "server/backup/restore_point.h"

namespace jangada::server::backup {

struct NamedChunks {
  /// Of the index, and of the rewrite under way.
  std::map<bucket::ChunkId, bucket::Extent> chunks = {};
  /// Where the partition stood; nullopt: not known, or a page could not be read.
  std::optional<std::tuple<uint32_t, uint64_t, uint64_t>> turn = {};
  std::string damage = {};  // of a page

  /// Whether neither this index nor any later one names the chunk. One that was begun at an earlier
  /// turn can no longer join, and one that has left never comes back. So the answer holds however
  /// old the index is.
  bool IsDead(const bucket::ChunkId& id) const {
    return turn && id.Turn() < *turn && !chunks.contains(id);
  }
};

void FindNamedChunks(const Context& context, const std::string& folder, uint32_t generation,
                     const PartitionPoint& partition, Callback<Result<NamedChunks>> done);

}  // namespace jangada::server::backup
