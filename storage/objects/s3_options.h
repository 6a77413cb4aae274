// S3Options: where a bucket is and how to reach it. The fields are those of the node's
// `object_storage.*` options, and errors call them by these names.
#pragma once

#include <cstdint>
#include <map>
#include <string>

namespace jangada::storage {

struct S3Options {
  std::string url = {};             // s3://BUCKET[/PREFIX]
  std::string endpoint = {};        // http[s]://HOST[:PORT]; empty: Amazon's, in the region
  std::string region = {};          // empty: AWS_REGION, AWS_DEFAULT_REGION, or us-east-1
  std::string addressing = "auto";  // or "path" or "virtual"
  std::string ca_file = {};         // PEM; empty: the system's authorities
  std::string proxy = {};           // empty: the process's https_proxy, http_proxy and no_proxy
  std::string credentials_file = {};
  std::string sts_endpoint = {};           // empty: Amazon's for Amazon's S3, else `endpoint`
  std::string instance_metadata_url = {};  // empty: instance metadata is never asked
  /// The AWS_* variables. The store does not read them from the process.
  std::map<std::string, std::string> environment = {};

  /// Together they end a call that makes no progress within about a minute.
  struct Timing {
    int64_t connect_timeout_ms = 10'000;
    int64_t stall_timeout_s = 20;      // a try ends after moving less than 1 KiB/s for this long
    int64_t retry_window_ms = 30'000;  // no try begins later than this after the first
    int64_t first_backoff_ms = 100;    // doubles with each try
  } timing = {};

  /// Empty: it is not set.
  std::string Variable(const std::string& name) const {
    const auto found = environment.find(name);
    return found == environment.end() ? std::string() : found->second;
  }
};

}  // namespace jangada::storage
