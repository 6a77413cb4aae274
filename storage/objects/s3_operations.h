// The operations of ObjectStore as S3's requests: PutObject, GetObject, ListObjectsV2 and
// DeleteObject. They run on the loop's thread, and `done` may run inside the call.
#pragma once

#include <string>

#include "storage/objects/object_store.h"
#include "storage/objects/s3_client.h"

namespace jangada::storage::s3 {

void Put(S3Client& client, PutObject put, Callback<Status> done);
void Get(S3Client& client, GetObject get, Callback<Result<Bytes>> done);
/// Follows the bucket's pages until it has `limit` keys, or all.
void List(S3Client& client, ListObjects list, Callback<Result<ObjectListing>> done);
void Delete(S3Client& client, std::string key, Callback<Status> done);

}  // namespace jangada::storage::s3
