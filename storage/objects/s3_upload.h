// Chooses an upload's checksum. Every server checks Content-MD5, which costs five times the
// processor time of the transfer itself. CRC32C costs next to nothing, but some servers accept a
// wrong one. So the first large upload is sent once with a wrong CRC32C, and large uploads use
// CRC32C only if the server has refused that. Runs on the loop's thread.
#pragma once

#include "storage/objects/s3_client.h"

namespace jangada::storage::s3 {

/// Ends well only after the server has checked the body against a checksum.
void Upload(S3Client& client, S3Request put, Callback<Status> done);

}  // namespace jangada::storage::s3
