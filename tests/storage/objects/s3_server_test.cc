// S3Store against a healthy server: the stand-in, or the one that JANGADA_S3_ACCESS describes,
// which is how scripts/interop.sh runs these tests against real ones.
#include <gmock/gmock.h>

#include <cstdlib>

#include "tests/storage/objects/s3_under_test.h"

namespace jangada::storage {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

S3Options ServerOptions() {
  const char* access = getenv("JANGADA_S3_ACCESS");
  return access != nullptr ? OptionsFromJson(access) : StandIn::Shared().Options("environment");
}

std::unique_ptr<StoreUnderTest> MakeS3UnderTest() {
  return std::make_unique<S3UnderTest>(ServerOptions());
}

INSTANTIATE_TEST_SUITE_P(S3Server, ObjectStoreContract, ::testing::Values(&MakeS3UnderTest));

TEST(S3Server, BothStylesOfAddressReachTheSameObjects) {
  S3Options options = ServerOptions();
  ASSERT_EQ(Told(S3UnderTest(options).Put("a/k", "v")), "ok");
  // libcurl takes every name below localhost for loopback.
  options.endpoint = "http://localhost" + options.endpoint.substr(options.endpoint.rfind(':'));
  options.addressing = "virtual";
  S3UnderTest bucket(options);
  EXPECT_EQ(bucket.Read({"a/k"}), "v");
  EXPECT_THAT(bucket.Keys({}), ElementsAre("a/k"));
  EXPECT_EQ(Told(bucket.Probe("probe")), "ok");
}

TEST(S3Server, APrefixHidesItsNeighbours) {
  S3Options options = ServerOptions();
  S3UnderTest bucket(options);
  options.url += "0";
  ASSERT_EQ(Told(S3UnderTest(options).Put("theirs", "v")), "ok");
  ASSERT_EQ(Told(bucket.Put("ours", "v")), "ok");
  EXPECT_THAT(bucket.Keys({}), ElementsAre("ours"));
}

TEST(S3Server, AWrongBucketIsNamedAndIsNoMissingKey) {
  S3Options options = ServerOptions();
  options.url = "s3://no-such-bucket";
  S3UnderTest bucket(options);
  const auto names_url = AllOf(HasSubstr("no-such-bucket"), HasSubstr("object_storage.url"));
  EXPECT_THAT(Told(bucket.Get({"k"})), AllOf(StartsWith("INVALID_ARGUMENT"), names_url));
  EXPECT_THAT(Told(bucket.List({})), AllOf(StartsWith("INVALID_ARGUMENT"), names_url));
  EXPECT_THAT(Told(bucket.Probe("k")), names_url);  // SeaweedFS denies the upload
}

TEST(S3Server, WrongKeysAreNamedAndNotShown) {
  for (const auto& [variable, words] : {std::pair{"AWS_ACCESS_KEY_ID", "access key"},
                                        std::pair{"AWS_SECRET_ACCESS_KEY", "secret key"}}) {
    S3Options options = ServerOptions();
    options.environment[variable] = "mistyped";
    EXPECT_THAT(Told(S3UnderTest(options).Probe("k")),
                AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr(words), HasSubstr(variable),
                      Not(HasSubstr("mistyped"))));
  }
}

TEST(S3Server, AWrongRegionIsNamedWithTheRightOne) {
  S3Options options = ServerOptions();
  options.region = "eu-west-3";
  EXPECT_THAT(Told(S3UnderTest(options).Probe("k")),
              AllOf(StartsWith("INVALID_ARGUMENT"), HasSubstr("us-east-1"),
                    HasSubstr("object_storage.region")));
}

}  // namespace
}  // namespace jangada::storage
