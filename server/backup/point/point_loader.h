// Reads a RestorePoint from the bucket: the image, the directories of the tails, and the pending
// commits. Its requests grow with the tails of one chunk_age_ms, and neither with the history nor
// with the partitions.
#pragma once

#include <memory>

#include "server/backup/context.h"
#include "server/backup/point/restore_point.h"

namespace jangada::server::backup {

using PointPtr = std::shared_ptr<const RestorePoint>;

/// An object is missing or damaged, so asking again would not help.
inline bool IsDamage(const Error& error) {
  return error.code == ErrorCode::kDataCorrupt || error.code == ErrorCode::kNotFound;
}

/// kNotFound: the generation has no image up to that date. kDataCorrupt: it has no sound one.
void LoadPoint(const Context& context, const PointQuery& query, Callback<Result<PointPtr>> done);
/// The same from the last generation, up to the query's, that had an image by that date.
void LoadLatestPoint(const Context& context, const PointQuery& query,
                     Callback<Result<PointPtr>> done);

}  // namespace jangada::server::backup
