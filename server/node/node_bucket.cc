#include "server/node/node_bucket.h"

#include <unistd.h>

#include <string_view>
#include <utility>

#include "server/config/object_storage_config.h"

namespace jangada::server {

Result<std::unique_ptr<storage::S3Store>> OpenBucket(const Config& config) {
  if (!config.object_storage.has_bucket()) return std::unique_ptr<storage::S3Store>();
  storage::S3Options options = S3OptionsOf(config.object_storage);
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const size_t equals = text.find('=');
    if (!text.starts_with("AWS_") || equals == std::string_view::npos) continue;
    options.environment.emplace(text.substr(0, equals), text.substr(equals + 1));
  }
  return storage::S3Store::Open(std::move(options));
}

}  // namespace jangada::server
