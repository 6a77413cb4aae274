// Finds where the last committed record before an offset ends, by reading the log backwards over
// markers and aborted records, in bounded work. On the partition's shard.
#pragma once

#include <cstdint>
#include <functional>

#include "base/callback.h"
#include "base/result.h"
#include "server/partition/requests.h"

namespace jangada::server {

/// Partition::Read. It is not called again after it has answered an error.
using ReadLog = std::function<void(FetchRequest, Callback<Result<FetchResult>>)>;

/// Answers an offset from `start` to `end`, behind which the log has only markers and aborted
/// records up to `end`. It is the lowest such offset, unless a read fails or the search reaches its
/// bound. REQUIRES: `start` < `end`, and no transaction is open below `end`.
void FindRecordsEnd(ReadLog read, int64_t start, int64_t end, Callback<int64_t> done);

}  // namespace jangada::server
