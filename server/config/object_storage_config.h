// The options `object_storage.*`: their checks, and what the bucket's client takes from them. Pure.
#pragma once

#include <string>
#include <vector>

#include "server/config/config.h"
#include "storage/objects/s3_options.h"

namespace jangada::server {

/// Without the environment.
storage::S3Options S3OptionsOf(const Config::ObjectStorage& options);

/// Finds only what can never work: a bucket that is away or refuses must not keep a node down.
/// Empties an address that may hold a password, so that nothing shows it.
void CheckObjectStorage(Config::ObjectStorage& options, std::vector<std::string>& problems);

std::vector<std::string> ObjectStorageWarnings(const Config::ObjectStorage& options);

}  // namespace jangada::server
