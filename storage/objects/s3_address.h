// S3Address: the host, paths and region that a bucket's options stand for. Pure.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "storage/objects/s3_options.h"

namespace jangada::storage {

struct S3Address {
  std::string bucket;
  std::string prefix;  // of all keys; empty, or ends in '/'
  std::string region;
  std::string origin;        // "https://bucket.host:9000"
  std::string host;          // "bucket.host:9000", as the Host header has it
  std::string bucket_path;   // "/bucket", or empty where the host names the bucket
  std::string sts_url;       // where a web identity token is exchanged
  std::string metadata_url;  // without a closing '/'; empty: none
};

/// kInvalidArgument: "object_storage.OPTION: what is wrong." It never quotes a value, which may
/// hold a password.
Result<S3Address> ResolveS3Address(const S3Options& options);

/// Whether an http:// or https:// URL names this machine.
bool NamesLoopback(std::string_view url);

}  // namespace jangada::storage
