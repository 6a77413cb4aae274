// Opens the bucket that a node's options name. Runs once, when the node starts.
#pragma once

#include <memory>

#include "base/result.h"
#include "server/config/config.h"
#include "storage/objects/s3_store.h"

namespace jangada::server {

/// Null without object_storage.url. Sends no request; reads the process's AWS_* variables.
Result<std::unique_ptr<storage::S3Store>> OpenBucket(const Config& config);

}  // namespace jangada::server
