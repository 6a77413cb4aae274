// The parts of `jangada bucket erase` that `jangada node erase` uses too.
#pragma once

#include <cstdint>

#include "client/cli/context.h"

namespace jangada::client {

/// False also where that cannot be found out.
bool HasBucket(const Context& context);

/// kFailedPrecondition: it was not confirmed, or the cluster has no bucket.
Status ConfirmBucketErasure(const Context& context);

/// Waits until it is done. Answers the date before which all that was deleted has left the bucket.
Result<int64_t> EraseBucket(const Context& context);

}  // namespace jangada::client
