// What S3, STS and instance metadata answer, and AWS's credentials file. An error goes into logs,
// so it must be printable, and must not repeat the secret key.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/printable.h"
#include "storage/objects/credentials_file.h"
#include "storage/objects/s3_documents.h"
#include "storage/objects/s3_errors.h"
#include "tests/fuzz/target.h"

namespace jangada::fuzz {
namespace {

using storage::S3Request;

constexpr const char* kSecret = "hushhush";

enum Kind : uint8_t { kReply, kListing, kSts, kInstance, kFile, kKinds };

/// The input chooses the kind of the request, and the reply's status and ETag.
void Judge(Input input) {
  const uint8_t choices = input.Byte();
  S3Request request{.kind = static_cast<S3Request::Kind>(choices & 3), .key = "key"};
  storage::HttpReply reply;
  if ((choices & 4) != 0) reply.headers["etag"] = "1";
  if ((choices & 8) != 0) request.headers["if-none-match"] = "*";
  request.has_wrong_checksum = (choices & 16) != 0;
  reply.status = ((choices & 32) != 0 ? 400 : 200) + input.Byte();
  reply.body = input.Rest();
  storage::S3Address address;
  address.region = "eu-west-1";
  const storage::Credentials credentials{"AKIA", kSecret, "session"};
  const std::string source = "the environment";
  const auto failure = storage::JudgeReply(reply, {request, address, credentials, source});
  if (!failure) {
    CHECK_EQ(reply.status / 100, 2);
    return;
  }
  const std::string& message = failure->error.message;
  CHECK_EQ(Printable(message), message);
  CHECK_MSG(message.find(kSecret) == std::string::npos, message);
}

void CheckListing(std::string_view body) {
  const std::optional<storage::ListingPage> page = storage::ReadListingPage(body);
  if (!page) return;
  CHECK(std::ranges::is_sorted(page->objects, {}, &storage::ObjectListing::Object::key));
  for (const auto& [key, bytes] : page->objects) CHECK(!key.empty() && bytes >= 0);
}

void CheckTemporary(const std::optional<storage::TemporaryCredentials>& read) {
  if (!read) return;
  constexpr int64_t kFarOffSeconds = int64_t{1} << 40;  // also fits as microseconds
  CHECK(read->credentials.IsWellFormed());
  CHECK(-kFarOffSeconds < read->expires_s && read->expires_s < kFarOffSeconds);
}

constexpr const char* kListingXml =
    "<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated>"
    "<NextContinuationToken>t</NextContinuationToken><Contents><Key>a%2Bb+c</Key><Size>7</Size>"
    "</Contents><CommonPrefixes><Prefix>d/</Prefix></CommonPrefixes></ListBucketResult>";
constexpr const char* kStsXml =
    "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>A</AccessKeyId>"
    "<SecretAccessKey>S</SecretAccessKey><SessionToken>T</SessionToken>"
    "<Expiration>2030-05-24T00:00:00.5+02:00</Expiration></Credentials>"
    "</AssumeRoleWithWebIdentityResult></R>";
constexpr const char* kInstanceJson =
    R"({"AccessKeyId":"A","SecretAccessKey":"S","Token":"T","Expiration":"2030-05-24T00:00:00Z"})";
constexpr const char* kFileText =
    "[other]\r\nregion: x\n[profile default]\naws_access_key_id = A # id\n"
    "aws_secret_access_key='S'\naws_session_token=T\n";

}  // namespace

void Run(std::string_view bytes) {
  Input input(bytes);
  const uint8_t kind = input.Byte() % kKinds;
  if (kind == kReply) return Judge(input);
  const std::string_view text = input.Rest();
  if (kind == kListing) return CheckListing(text);
  if (kind == kSts) return CheckTemporary(storage::ReadStsCredentials(text));
  if (kind == kInstance) return CheckTemporary(storage::ReadInstanceCredentials(text));
  const auto credentials = storage::ParseCredentialsFile(text, "default");
  if (credentials.ok()) CHECK(credentials->IsWellFormed());
}

std::vector<std::string> Seeds() {
  CHECK(storage::ReadListingPage(kListingXml) && storage::ReadStsCredentials(kStsXml));
  CHECK(storage::ReadInstanceCredentials(kInstanceJson));
  CHECK(storage::ParseCredentialsFile(kFileText, "default").ok());
  std::vector<std::string> seeds = {Seed(kListing, kListingXml), Seed(kSts, kStsXml),
                                    Seed(kInstance, kInstanceJson), Seed(kFile, kFileText),
                                    Seed(kReply, Seed(1, Seed(0, kListingXml)))};
  for (const std::string code : {"NoSuchKey", "NoSuchBucket", "PermanentRedirect", "ExpiredToken",
                                 "AccessDenied", "SlowDown", "BadDigest"}) {
    const std::string error = "<Error><Code>" + code + "</Code><Message>a&#10;" + kSecret +
                              ".</Message><Region>us-east-2</Region></Error>";
    seeds.push_back(Seed(kReply, Seed(32, Seed(3, error))));
  }
  return seeds;
}

}  // namespace jangada::fuzz
