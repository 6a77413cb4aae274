// The chunks that a restore point names and that a listing of the bucket lacks. A walk can take
// hours, and meanwhile a sweep or an erasure deletes what only its point, by then an old one,
// names.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "server/backup/point/point_loader.h"

namespace jangada::server::backup {

struct MissingChunks {
  GroupId group;
  std::string folder;
  std::map<bucket::ChunkId, bucket::Extent> chunks;
};

/// Reads the newest point, and removes the chunks that it no longer needs from `missing`, which
/// must live until `done`. `walked` is the point that named them.
void DropObsoleteChunks(const Context& context, const PointPtr& walked,
                        std::vector<MissingChunks>& missing, Callback<Status> done);

}  // namespace jangada::server::backup
