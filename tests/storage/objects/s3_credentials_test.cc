// Where S3Store takes its credentials from, and how it renews them.
#include <gmock/gmock.h>

#include <filesystem>
#include <fstream>

#include "base/clock.h"
#include "storage/objects/credential_sources.h"
#include "tests/storage/objects/s3_under_test.h"

namespace jangada::storage {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class S3Credentials : public ::testing::Test {
 protected:
  S3Credentials() { server_.Call("set_key_lifetime", R"({"seconds": 3600})"); }

  /// Sends requests, each of which must succeed, until the condition holds.
  void KeepWriting(S3UnderTest& bucket, const std::function<bool()>& condition) {
    const int64_t deadline_us = ClockUs(CLOCK_MONOTONIC) + kMinuteUs;
    while (!condition()) {
      ASSERT_LT(ClockUs(CLOCK_MONOTONIC), deadline_us);
      ASSERT_EQ(Told(bucket.Put("k", "v")), "ok");
    }
  }

  StandIn& server_ = StandIn::Shared();
};

TEST_F(S3Credentials, WithoutAnyEachCallSaysWhereToPutThem) {
  S3Options options = server_.Options("environment");
  options.environment.clear();
  S3UnderTest bucket(options);
  EXPECT_THAT(Told(bucket.Put("k", "v")),
              AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr("object_storage.credentials_file")));
  EXPECT_EQ(bucket.store().counters().puts, 0U);
}

TEST_F(S3Credentials, AFileMayAppearLaterAndItsKeysOutlastIt) {
  S3Options options = server_.Options();
  const std::string good = std::exchange(options.credentials_file, options.credentials_file + "2");
  options.environment = server_.Options("environment").environment;  // no fallback
  S3UnderTest bucket(options);
  EXPECT_THAT(Told(bucket.Put("k", "v")), HasSubstr("object_storage.credentials_file"));
  std::filesystem::copy_file(good, options.credentials_file);
  EXPECT_EQ(Told(bucket.Put("k", "v")), "ok");
  std::filesystem::remove(options.credentials_file);
  server_.SetFaults(R"({"delay_s": 1.05, "only": ["get"]})");  // until the file is read again
  EXPECT_EQ(bucket.Read({"k"}), "v");
  EXPECT_EQ(Told(bucket.Put("k", "v")), "ok");
}

TEST_F(S3Credentials, AChangedFileCountsThoughTheOldKeysStillWork) {
  S3Options options = server_.Options();
  const std::string good = std::exchange(options.credentials_file, options.credentials_file + "3");
  std::filesystem::copy_file(good, options.credentials_file);
  S3UnderTest bucket(options);
  ASSERT_EQ(Told(bucket.Put("k", "v")), "ok");
  std::ofstream(options.credentials_file) << "aws_access_key_id=other\naws_secret_access_key=s\n";
  server_.SetFaults(R"({"delay_s": 0.05})");
  for (int tries = 0; tries < 100 && bucket.Get({"k"}).ok();) ++tries;
  EXPECT_THAT(Told(bucket.Get({"k"})), HasSubstr("does not know the access key"));
  std::filesystem::remove(options.credentials_file);
}

TEST_F(S3Credentials, UploadsGoOnWhileTheFilesKeysAreRotated) {
  StandIn server;
  S3UnderTest bucket(server.Options());
  for (int round = 0; round < 4; ++round) {
    server.Call("rotate_credentials_file");
    EXPECT_EQ(Told(bucket.Put("k", "v")), "ok");
  }
  server.Call("expire_keys");
  EXPECT_THAT(Told(bucket.Put("k", "v")),
              AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr("expired"),
                    HasSubstr("object_storage.credentials_file")));
}

TEST_F(S3Credentials, TemporaryKeysAreRenewedWhileTheOldOnesServe) {
  server_.Call("set_key_lifetime", R"({"seconds": 4})");
  server_.SetFaults(R"({"delay_s": 0.05, "only": ["put"], "clock_offset_s": 600})");
  S3UnderTest bucket(server_.Options("web_identity"));
  const int64_t before = server_.Count("sts");
  KeepWriting(bucket, [&] { return server_.Count("sts") > before; });
  // No request has been refused, so only their age can make it ask again.
  KeepWriting(bucket, [&] { return server_.Count("sts") > before + 1; });
  EXPECT_EQ(bucket.store().counters().failures, 0U);
}

TEST_F(S3Credentials, KeysThatExpireEarlyAreRenewedOnceForAllCalls) {
  for (const auto& [source, kind, requests] :
       {std::tuple{"web_identity", "sts", 1}, std::tuple{"instance", "metadata", 3},
        std::tuple{"container", "metadata", 1}}) {
    S3UnderTest bucket(server_.Options(source));
    ASSERT_EQ(Told(bucket.Put("k", "v")), "ok") << source;
    const int64_t before = server_.Count(kind);
    server_.Call("rotate_web_token");
    server_.Call("expire_keys");
    int open = 10;
    for (int i = open; i > 0; --i) {
      bucket.store().Get({"k"}, bucket.executor(), [&open](const Result<Bytes>& contents) {
        EXPECT_EQ(Told(contents), "ok");
        --open;
      });
    }
    bucket.RunUntil([&] { return open == 0; });
    EXPECT_EQ(server_.Count(kind), before + requests);
  }
}

TEST_F(S3Credentials, InstanceMetadataThatDoesNotAnswerMayHaveAHopLimit) {
  server_.SetFaults(R"({"away": true, "only": ["metadata"]})");
  EXPECT_THAT(Told(S3UnderTest(server_.Options("instance")).Put("k", "v")),
              AllOf(StartsWith("UNAVAILABLE"), HasSubstr("hop limit")));
}

TEST_F(S3Credentials, AContainersRefusedTokenIsNamedAndNotShown) {
  S3Options options = server_.Options("container");
  options.environment.erase("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  options.environment["AWS_CONTAINER_AUTHORIZATION_TOKEN"] = "stale-token";
  EXPECT_THAT(Told(S3UnderTest(options).Put("k", "v")),
              AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr("container's credential endpoint"),
                    Not(HasSubstr("stale-token"))));
}

/// It sends no request.
TEST(ContainerCredentialsUrlTest, PlainHttpGoesOnlyToLoopbackAndToTheAgents) {
  const auto url_of = [](const std::string& kind, const std::string& value) {
    const Result<std::string> url = ContainerCredentialsUrl(
        {.environment = {{"AWS_CONTAINER_CREDENTIALS_" + kind + "_URI", value}}});
    return url.ok() ? *url : "refused";
  };
  EXPECT_EQ(url_of("RELATIVE", "/v2/id"), "http://169.254.170.2/v2/id");
  EXPECT_EQ(url_of("RELATIVE", "@example.com/"), "refused");
  for (const char* url : {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
                          "http://127.0.0.1:80/keys", "https://example.com/keys"}) {
    EXPECT_EQ(url_of("FULL", url), url);
  }
  for (const char* url :
       {"http://example.com/", "http://169.254.170.2.example.com/",
        "http://169.254.170.2@example.com/", "http://127.0.0.1@example.com/", "keys"}) {
    EXPECT_EQ(url_of("FULL", url), "refused") << url;
  }
}

TEST_F(S3Credentials, RefusalsThatNoRightOfS3MendsNameTheirCause) {
  S3UnderTest bucket(server_.Options());
  for (const auto& [fault, advice] :
       {std::pair{"kms_denied", "allow kms:GenerateDataKey and kms:Decrypt"},
        {"kms_disabled", "enable the key"},
        {"archived", "has archived the object"},
        {"quota", "is full"},
        {"no_space", "is full"}}) {
    server_.FailNext(fault);
    EXPECT_THAT(Told(bucket.Get({"k"})), AllOf(HasSubstr(advice), Not(HasSubstr("s3:GetObject"))));
  }
}

TEST_F(S3Credentials, ATokenServiceThatFailsIsAskedAgain) {
  server_.SetFaults(R"({"only": ["sts"]})");
  server_.FailNext("failure");
  EXPECT_EQ(Told(S3UnderTest(server_.Options("web_identity")).Put("k", "v")), "ok");
}

TEST_F(S3Credentials, ARefusedTokenIsNamedAndNotShown) {
  S3Options options = server_.Options("web_identity");
  std::ofstream(options.environment["AWS_WEB_IDENTITY_TOKEN_FILE"] += "2") << "stale-token\n";
  EXPECT_THAT(Told(S3UnderTest(options).Put("k", "v")),
              AllOf(StartsWith("PERMISSION_DENIED"), HasSubstr("InvalidIdentityToken"),
                    HasSubstr("AWS_WEB_IDENTITY_TOKEN_FILE"), Not(HasSubstr("stale-token"))));
}

}  // namespace
}  // namespace jangada::storage
