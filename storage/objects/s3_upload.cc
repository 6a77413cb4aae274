#include "storage/objects/s3_upload.h"

#include <utility>

namespace jangada::storage::s3 {
namespace {

using CrcSupport = S3Client::CrcSupport;

constexpr size_t kLargeUploadBytes = 256 << 10;

/// A signed MD5 also protects the body from an attacker on the network; a CRC does not.
bool MayUseCrc(const S3Client& client, const S3Request& put) {
  size_t size = 0;
  for (const Bytes& part : put.body) size += part.size();
  const std::string& origin = client.address().origin;
  return size >= kLargeUploadBytes && (origin.starts_with("https:") || NamesLoopback(origin));
}

void UploadWithMd5(S3Client& client, S3Request put, Callback<Status> done) {
  client.Send(std::move(put), [done = std::move(done)](const Result<HttpReply>& reply) mutable {
    done(reply.ok() ? Status() : reply.error());
  });
}

void UploadWithCrc(S3Client& client, S3Request put, Callback<Status> done) {
  S3Request with_crc = put;
  with_crc.checksum = S3Request::Checksum::kCrc32c;
  client.Send(std::move(with_crc), [&client, put = std::move(put), done = std::move(done)](
                                       const Result<HttpReply>& reply) mutable {
    // A server that has checked the sum repeats it. Another may have taken over the address.
    const bool is_unsupported = reply.ok() ? !reply->headers.contains(kCrc32cHeader)
                                           : reply.error().code == ErrorCode::kInvalidArgument;
    if (is_unsupported) {
      client.set_crc_support(CrcSupport::kUnchecked);
      return UploadWithMd5(client, std::move(put), std::move(done));
    }
    put.body.clear();  // before the caller counts its memory as free
    done(reply.ok() ? Status() : reply.error());
  });
}

/// The test has the upload's own key and bytes, so that a server which accepts it keeps no stray
/// object: the real upload replaces it.
void TestCrcThenUpload(S3Client& client, S3Request put, Callback<Status> done) {
  client.set_crc_support(CrcSupport::kBeingTested);
  S3Request test = put;
  test.checksum = S3Request::Checksum::kCrc32c;
  test.has_wrong_checksum = true;
  client.Send(std::move(test), [&client, put = std::move(put),
                                done = std::move(done)](const Result<HttpReply>& reply) mutable {
    if (reply.ok() || reply.error().code == ErrorCode::kInvalidArgument) {
      client.set_crc_support(CrcSupport::kUnchecked);
    } else if (reply.error().code == ErrorCode::kDataCorrupt) {
      client.set_crc_support(CrcSupport::kChecked);
    } else {
      // The bucket fails, or the header makes it fail. An upload without the header tells which.
      return UploadWithMd5(
          client, std::move(put), [&client, done = std::move(done)](Status status) mutable {
            client.set_crc_support(status.ok() ? CrcSupport::kUnchecked : CrcSupport::kUnknown);
            done(std::move(status));
          });
    }
    Upload(client, std::move(put), std::move(done));
  });
}

}  // namespace

void Upload(S3Client& client, S3Request put, Callback<Status> done) {
  const CrcSupport support = MayUseCrc(client, put) ? client.crc_support() : CrcSupport::kUnchecked;
  if (support == CrcSupport::kChecked)
    return UploadWithCrc(client, std::move(put), std::move(done));
  if (support == CrcSupport::kUnknown && !put.headers.contains("if-none-match")) {
    return TestCrcThenUpload(client, std::move(put), std::move(done));
  }
  UploadWithMd5(client, std::move(put), std::move(done));
}

}  // namespace jangada::storage::s3
