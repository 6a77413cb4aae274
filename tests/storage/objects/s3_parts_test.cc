// The pure parts of the S3 client: signatures, addresses, documents, the credentials file, slots.
#include <gmock/gmock.h>

#include "storage/objects/credentials_file.h"
#include "storage/objects/request_slots.h"
#include "storage/objects/s3_address.h"
#include "storage/objects/s3_documents.h"
#include "storage/objects/s3_signer.h"
#include "tests/storage/objects/object_store_contract.h"

namespace jangada::storage {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;

/// The examples of "Signature Calculations for the Authorization Header" in S3's API reference.
std::string ExampleAuthorization(SignableRequest request) {
  constexpr int64_t k24May2013 = 1'369'353'600;
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  return SignedHeaders(request,
                       {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"},
                       "us-east-1", k24May2013)["authorization"];
}

TEST(S3Signer, MatchesAmazonsExamples) {
  EXPECT_EQ(ExampleAuthorization({"GET", "/test.txt", "", {{"range", "bytes=0-9"}}}),
            "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request, "
            "SignedHeaders=host;range;x-amz-content-sha256;x-amz-date, "
            "Signature=f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_THAT(
      ExampleAuthorization({"PUT",
                            EncodePath("/test$file.text"),
                            "",
                            {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                             {"x-amz-storage-class", "REDUCED_REDUNDANCY"}},
                            "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"}),
      EndsWith("=98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd"));
  EXPECT_THAT(
      ExampleAuthorization({"GET", "/", EncodeQuery({{"prefix", "J"}, {"max-keys", "2"}}), {}}),
      EndsWith("=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"));
}

std::string Resolved(const S3Options& options) {
  const Result<S3Address> address = ResolveS3Address(options);
  if (!address.ok()) return address.error().message;
  return address->origin + address->bucket_path + " '" + address->prefix + "' " + address->sts_url;
}

TEST(S3Address, AmazonIsTheDefaultAndOtherServersGetPaths) {
  EXPECT_EQ(Resolved({.url = "s3://logs"}),
            "https://logs.s3.us-east-1.amazonaws.com '' https://sts.us-east-1.amazonaws.com");
  EXPECT_EQ(Resolved({.url = "s3://a.b/x/y/", .environment = {{"AWS_REGION", "cn-north-1"}}}),
            "https://s3.cn-north-1.amazonaws.com.cn/a.b 'x/y/' "
            "https://sts.cn-north-1.amazonaws.com.cn");
  EXPECT_EQ(Resolved({.url = "s3://logs/x", .endpoint = "HTTP://[::1]:9000/"}),
            "http://[::1]:9000/logs 'x/' http://[::1]:9000");
  EXPECT_EQ(
      Resolved({.url = "s3://logs", .endpoint = "https://s3.test:443", .addressing = "virtual"}),
      "https://logs.s3.test '' https://s3.test");
  EXPECT_EQ(ResolveS3Address({.url = "s3://logs"})->metadata_url, "");
}

TEST(S3Address, AMistakeNamesItsOptionAndQuotesNothing) {
  const auto names = [](const std::string& option) {
    return AllOf(HasSubstr("object_storage." + option + ":"), Not(HasSubstr("hunter2")));
  };
  for (const char* url : {"", "logs", "s3://", "https://host/logs", "s3://host:9000/logs",
                          "s3://id:hunter2@logs", "s3://id:hunter2/x@logs", "s3://logs?key=hunter2",
                          "s3://logs//x", "s3://logs/../x", "s3://logs/a\nb"}) {
    EXPECT_THAT(Resolved({.url = url}), names("url")) << url;
  }
  for (const char* url : {"host:9000", "ftp://host", "http://", "http://host/logs", "http://host:0",
                          "http://host:65536", "http://host:", "http:/host", "http://host?a",
                          "http://a b", "http://u:hunter2@host"}) {
    EXPECT_THAT(Resolved({.url = "s3://logs", .endpoint = url}), names("endpoint")) << url;
    EXPECT_THAT(Resolved({.url = "s3://logs", .proxy = url}), names("proxy")) << url;
  }
  EXPECT_THAT(Resolved({.url = "s3://logs", .region = "EU (Paris)"}), names("region"));
  EXPECT_THAT(Resolved({.url = "s3://logs", .endpoint = "http://[::1]", .addressing = "virtual"}),
              names("addressing"));
}

TEST(S3Documents, AListingThatIsDamagedIsNoShortListing) {
  const auto page = [](const std::string& inside) {
    return ReadListingPage("<ListBucketResult>" + inside + "</ListBucketResult>");
  };
  const std::string key = "<Contents><Key>a+b%2B</Key><Size>1</Size></Contents>";
  EXPECT_EQ(page(key).value_or(ListingPage()).objects.at(0).key, "a+b%2B");
  EXPECT_EQ(
      page(key + "<EncodingType>url</EncodingType>").value_or(ListingPage()).objects.at(0).key,
      "a b+");
  EXPECT_FALSE(page(key + "<IsTruncated>true</IsTruncated>"));
  EXPECT_FALSE(page("<Contents><Key>a</Key></Contents>"));
  EXPECT_FALSE(
      page("<EncodingType>url</EncodingType><Contents><Key>%2</Key><Size>1</Size></Contents>"));
  EXPECT_FALSE(ReadListingPage("<ListBucketResult>" + key));
  EXPECT_FALSE(ReadListingPage(""));
}

TEST(S3Documents, AnExpirationMayHaveFractionsAndAZone) {
  const auto expiry = [](const std::string& time) {
    const std::string json = R"({"AccessKeyId":"a","SecretAccessKey":"s","Expiration":")" + time;
    return ReadInstanceCredentials(json + "\"}").value_or(TemporaryCredentials()).expires_s;
  };
  EXPECT_EQ(expiry("2013-05-24T00:00:00Z"), 1'369'353'600);
  EXPECT_EQ(expiry("2013-05-24T02:00:00.123+02:00"), 1'369'353'600);
  EXPECT_EQ(expiry("soon"), 0);
  EXPECT_FALSE(ReadInstanceCredentials("[]"));
}

TEST(CredentialsFile, IsReadAsPeopleWriteIt) {
  for (const char* text : {"[default]\naws_access_key_id = id\naws_secret_access_key = "
                           "a/b+c=\n[x]\naws_session_token=t",
                           "# ours\r\n[ default ] ; a\r\n\taws_access_key_id=id "
                           "\r\naws_secret_access_key: a/b+c= # b\r\n",
                           "AWS_ACCESS_KEY_ID=\"id\"\nAWS_SECRET_ACCESS_KEY='a/b+c='",
                           "[default]\n#aws_session_token = t\naws_access_key_id\t=\tid\n"
                           "aws_secret_access_key=a/b+c="}) {
    const Result<Credentials> read = ParseCredentialsFile(text, "default");
    EXPECT_TRUE(read.ok() && *read == (Credentials{"id", "a/b+c="})) << text;
  }
  const char* text =
      "[profile p]\naws_access_key_id=i\naws_secret_access_key=hunter2\n"
      "aws_session_token=t";
  EXPECT_EQ(ParseCredentialsFile(text, "p")->session_token, "t");
  EXPECT_THAT(Told(ParseCredentialsFile(text, "default")),
              AllOf(HasSubstr("[default]"), HasSubstr("AWS_PROFILE"), Not(HasSubstr("hunter2"))));
}

TEST(RequestSlots, AtMost32AreUnderWayAndEveryLaneGetsItsTurn) {
  RequestSlots slots;
  std::array<int, RequestSlots::kLanes> granted{};
  for (const auto lane : {RequestSlots::kReads, RequestSlots::kUploads, RequestSlots::kDeletions}) {
    for (int i = 0; i < 100; ++i)
      slots.Acquire(lane, [&, lane](const Status&) { ++granted[lane]; });
  }
  EXPECT_EQ(granted, (std::array{24, 8, 0}));
  for (int i = 0; i < 6; ++i) slots.Release(RequestSlots::kReads);
  EXPECT_EQ(granted, (std::array{26, 10, 2}));
}

}  // namespace
}  // namespace jangada::storage
