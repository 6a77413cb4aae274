// ObjectStore::Probe for S3: finds out whether a server allows and enforces all that a backup
// relies on. Runs on the loop's thread.
#pragma once

#include <string>

#include "storage/objects/s3_client.h"

namespace jangada::storage::s3 {

/// kInvalidArgument also says that the server lacks a feature; kFailedPrecondition, that it lacks
/// only conditional PUT.
void Probe(S3Client& client, std::string key, Callback<Status> done);

}  // namespace jangada::storage::s3
