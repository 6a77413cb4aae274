#include "storage/objects/s3_signer.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <array>

#include "base/base64.h"
#include "base/check.h"
#include "base/crc32c.h"
#include "base/dates.h"
#include "base/text.h"
#include "base/url.h"

namespace jangada::storage {
namespace {

struct Digest {
  std::array<unsigned char, EVP_MAX_MD_SIZE> bytes{};
  unsigned size = 0;

  std::string ToString() const { return {bytes.begin(), bytes.begin() + size}; }
};

std::string HmacSha256(std::string_view key, std::string_view text) {
  Digest digest;
  CHECK(HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.bytes.data(),
             &digest.size) != nullptr);
  return digest.ToString();
}

std::string Sha256(std::string_view text) {
  Digest digest;
  CHECK(EVP_Digest(text.data(), text.size(), digest.bytes.data(), &digest.size, EVP_sha256(),
                   nullptr) == 1);
  return digest.ToString();
}

}  // namespace

std::map<std::string, std::string> SignedHeaders(SignableRequest request,
                                                 const Credentials& credentials,
                                                 const std::string& region, int64_t unix_seconds) {
  const std::string time = FormatUtc("%Y%m%dT%H%M%SZ", unix_seconds * 1000);
  const std::string day = time.substr(0, time.find('T'));
  std::map<std::string, std::string> headers = std::move(request.headers);
  headers["x-amz-date"] = time;
  headers["x-amz-content-sha256"] = request.payload_hash;
  if (!credentials.session_token.empty()) {
    headers["x-amz-security-token"] = credentials.session_token;
  }
  std::string names;
  std::string canonical = request.method + "\n" + request.path + "\n" + request.query + "\n";
  for (const auto& [name, value] : headers) {
    names += (names.empty() ? "" : ";") + name;
    canonical += name + ":" + value + "\n";
  }
  canonical += "\n" + names + "\n" + request.payload_hash;

  const std::string scope = day + "/" + region + "/s3/aws4_request";
  std::string key = HmacSha256("AWS4" + credentials.secret_access_key, day);
  for (const char* part : {region.c_str(), "s3", "aws4_request"}) key = HmacSha256(key, part);
  const std::string signature =
      HmacSha256(key, "AWS4-HMAC-SHA256\n" + time + "\n" + scope + "\n" + Hex(Sha256(canonical)));
  headers["authorization"] = "AWS4-HMAC-SHA256 Credential=" + credentials.access_key_id + "/" +
                             scope + ", SignedHeaders=" + names + ", Signature=" + Hex(signature);
  return headers;
}

std::string EncodePath(std::string_view path) {
  std::vector<std::string> parts = SplitAt(path, '/');
  for (std::string& part : parts) part = http::Escape(part);
  return Joined(parts, "/");
}

std::string EncodeQuery(const std::map<std::string, std::string>& parameters) {
  return http::Encode({parameters.begin(), parameters.end()});
}

bool BodyChecksum::IsAvailable() {
  Digest digest;
  return EVP_Digest("", 0, digest.bytes.data(), &digest.size, EVP_md5(), nullptr) == 1;
}

BodyChecksum::BodyChecksum(S3Request::Checksum kind) : md5_(nullptr, EVP_MD_CTX_free) {
  if (kind != S3Request::Checksum::kMd5) return;
  md5_.reset(EVP_MD_CTX_new());
  CHECK(md5_ != nullptr && EVP_DigestInit_ex(md5_.get(), EVP_md5(), nullptr) == 1);
}

void BodyChecksum::Add(std::string_view bytes) {
  if (md5_) {
    CHECK(EVP_DigestUpdate(md5_.get(), bytes.data(), bytes.size()) == 1);
  } else {
    crc_ = ExtendCrc32c(crc_, bytes);
  }
}

std::map<std::string, std::string> BodyChecksum::Finish() {
  if (!md5_) {
    std::string big_endian;
    for (const int shift : {24, 16, 8, 0}) big_endian += static_cast<char>(crc_ >> shift);
    // A bucket with Object Lock wants the second header where Content-MD5 is missing.
    return {{kCrc32cHeader, Base64(big_endian)}, {"x-amz-sdk-checksum-algorithm", "CRC32C"}};
  }
  Digest digest;
  CHECK(EVP_DigestFinal_ex(md5_.get(), digest.bytes.data(), &digest.size) == 1);
  return {{"content-md5", Base64(digest.ToString())}};
}

}  // namespace jangada::storage
