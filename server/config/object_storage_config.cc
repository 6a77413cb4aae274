#include "server/config/object_storage_config.h"

#include <utility>

#include "storage/objects/s3_address.h"

namespace jangada::server {

storage::S3Options S3OptionsOf(const Config::ObjectStorage& options) {
  return {.url = options.url,
          .endpoint = options.endpoint,
          .region = options.region,
          .addressing = options.addressing,
          .ca_file = options.ca_file,
          .proxy = options.proxy,
          .credentials_file = options.credentials_file,
          .sts_endpoint = options.sts_endpoint,
          .instance_metadata_url = options.instance_metadata_url};
}

void CheckObjectStorage(Config::ObjectStorage& options, std::vector<std::string>& problems) {
  // The other addresses are shown without a url too, so they are checked without one.
  storage::S3Options s3 = S3OptionsOf(options);
  if (!options.has_bucket()) s3.url = "s3://bucket";
  if (const auto address = storage::ResolveS3Address(s3); !address.ok()) {
    problems.push_back(address.error().message);
    for (std::string* url : {&options.url, &options.endpoint, &options.proxy, &options.sts_endpoint,
                             &options.instance_metadata_url}) {
      if (url->find_first_of("@?") != std::string::npos) url->clear();
    }
  }
  constexpr int64_t kMsPerHour = 3'600'000;
  if (options.erase_within_hours * kMsPerHour < 4 * options.delete_delay_ms) {
    problems.push_back(
        "object_storage.erase_within_hours: must be at least 4 times "
        "object_storage.delete_delay_ms (" +
        std::to_string(options.delete_delay_ms) + " ms), for which replaced objects stay.");
  }
}

std::vector<std::string> ObjectStorageWarnings(const Config::ObjectStorage& options) {
  if (options.is_disabled()) return {};
  if (options.url.empty()) {
    if (options.endpoint.empty() && options.credentials_file.empty()) return {};
    return {"object_storage.url: is not set, so nothing is backed up; write s3://BUCKET[/PREFIX]."};
  }
  std::vector<std::string> warnings;
  const std::pair<std::string, const std::string&> urls[] = {
      {"endpoint", options.endpoint}, {"sts_endpoint", options.sts_endpoint}};
  for (const auto& [key, url] : urls) {
    if (!url.starts_with("http://") || storage::NamesLoopback(url)) continue;
    warnings.push_back("object_storage." + key +
                       ": has no TLS, so the network can read all that is sent; write https://.");
  }
  return warnings;
}

}  // namespace jangada::server
