// The chunks that one version of a partition's index names, with those in its pages.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "server/backup/context.h"
#include "server/backup/point/restore_point.h"

namespace jangada::server::backup {

struct NamedChunks {
  /// Of the index, and of the rewrite under way.
  std::map<bucket::ChunkId, bucket::Extent> chunks = {};
  /// Of the partition's index; nullopt: not known, or a page could not be read.
  std::optional<bucket::IndexVersion> version = {};
  std::string damage = {};  // of a page

  /// Whether neither this index nor any later one names the chunk. A chunk that was begun at an
  /// earlier version can no longer join, and one that has left never comes back. So the answer
  /// holds however old the index is.
  bool IsDead(const bucket::ChunkId& id) const {
    return version && id.index_version() < *version && !chunks.contains(id);
  }
};

void FindNamedChunks(const Context& context, const std::string& folder, uint32_t generation,
                     const PartitionPoint& partition, Callback<Result<NamedChunks>> done);

}  // namespace jangada::server::backup
