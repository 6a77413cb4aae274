// The options `object_storage.*`: what is refused, what is warned of, and what is never shown.
#include "server/config/object_storage_config.h"

#include <gmock/gmock.h>

namespace jangada::server {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using ::testing::StartsWith;

LoadedConfig WithBucketOptions(std::vector<std::string> settings) {
  for (std::string& setting : settings) setting.insert(0, "object_storage.");
  return ParseConfig("", "", settings);
}

TEST(ObjectStorageConfig, FilesThatAreMissingKeepNoNodeDown) {
  const LoadedConfig loaded = WithBucketOptions(
      {"url= s3://backups/a ", "credentials_file=/missing", "ca_file=/missing", "addressing=PATH"});
  EXPECT_THAT(loaded.problems, IsEmpty());
  EXPECT_EQ(S3OptionsOf(loaded.config.object_storage).url, "s3://backups/a");
  EXPECT_EQ(S3OptionsOf(loaded.config.object_storage).addressing, "path");
}

TEST(ObjectStorageConfig, APasswordInAnAddressIsRefusedAndShownNowhere) {
  for (const std::string key :
       {"url", "endpoint", "proxy", "sts_endpoint", "instance_metadata_url"}) {
    const LoadedConfig loaded =
        WithBucketOptions({key + (key == "url" ? "=s3" : "=https") + "://id:hunter2@name"});
    ASSERT_THAT(loaded.problems, ElementsAre(StartsWith("object_storage." + key + ": ")));
    EXPECT_THAT(loaded.problems[0] + ConfigToText(loaded.config), Not(HasSubstr("hunter2")));
  }
}

TEST(ObjectStorageConfig, NumbersHaveRanges) {
  for (const std::string setting :
       {"interval_ms=49", "interval_ms=3600001", "chunk_bytes=15KiB", "chunk_bytes=65MiB",
        "chunk_age_ms=99", "delete_delay_ms=99", "erase_within_hours=7", "cache_bytes=31MiB",
        "max_bytes_per_second=-1", "erase_within_hours=95"}) {
    EXPECT_THAT(WithBucketOptions({setting}).problems,
                ElementsAre(StartsWith("object_storage." + setting.substr(0, setting.find('=')))));
  }
  EXPECT_THAT(WithBucketOptions({"erase_within_hours=96", "chunk_bytes=16KiB"}).problems,
              IsEmpty());
}

TEST(ObjectStorageConfig, WarnsOfAMissingUrlAndOfPlainHttpBeyondLoopback) {
  const auto warnings = [](const std::vector<std::string>& settings) {
    return ConfigWarnings(WithBucketOptions(settings).config);
  };
  EXPECT_THAT(warnings({"endpoint=https://s3.test"}),
              ElementsAre(HasSubstr("nothing is backed up")));
  EXPECT_THAT(warnings({"url=s3://backups", "endpoint=http://s3.test"}),
              ElementsAre(StartsWith("object_storage.endpoint: has no TLS")));
  EXPECT_THAT(warnings({"url=s3://backups", "endpoint=http://127.0.0.1:9000"}), IsEmpty());
}

}  // namespace
}  // namespace jangada::server
