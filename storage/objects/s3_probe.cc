#include "storage/objects/s3_probe.h"

#include <array>
#include <utility>

#include "storage/objects/s3_operations.h"

namespace jangada::storage::s3 {
namespace {

constexpr std::string_view kProbeText = "Jangada tests this bucket, and deletes this object.\n";

Status Unfit(const std::string& lack, ErrorCode code = ErrorCode::kInvalidArgument) {
  return Error{code, "the bucket's server " + lack +
                         "; update it, or name another in object_storage.endpoint"};
}

/// Takes a result that must be the error `expected`.
template <class T>
Callback<Result<T>> Expecting(ErrorCode expected, const char* lack, Callback<Status> done) {
  return [expected, lack, done = std::move(done)](const Result<T>& result) mutable {
    if (result.ok()) return done(Unfit(lack));
    done(result.error().code == expected ? Status() : result.error());
  };
}

void Writes(S3Client& client, const std::string& key, Callback<Status> done) {
  Put(client, {key, {Bytes::Copy(kProbeText)}}, std::move(done));
}

/// The server has just taken the same request without the header, so a refusal is about that.
void KeepsTakenKey(S3Client& client, const std::string& key, Callback<Status> done) {
  Put(client, {key, {Bytes::Copy(kProbeText)}, /*if_absent=*/true},
      [done = std::move(done)](const Status& put) mutable {
        if (!put.ok() && put.error().code == ErrorCode::kAlreadyExists) return done({});
        if (!put.ok() && put.error().code != ErrorCode::kInvalidArgument) return done(put);
        done(Unfit(std::string(put.ok() ? "ignores" : "refuses") +
                       " If-None-Match, and without conditional PUT two clusters could both own "
                       "the backup",
                   ErrorCode::kFailedPrecondition));
      });
}

void ChecksChecksum(S3Client& client, const std::string& key, Callback<Status> done) {
  client.Send({.kind = S3Request::Kind::kPut,
               .key = key,
               .body = {Bytes::Copy(kProbeText)},
               .has_wrong_checksum = true},
              Expecting<HttpReply>(ErrorCode::kDataCorrupt,
                                   "accepts a wrong Content-MD5, so it could store damaged uploads",
                                   std::move(done)));
}

void ReadsRange(S3Client& client, const std::string& key, Callback<Status> done) {
  client.Send({.kind = S3Request::Kind::kGet, .key = key, .headers = {{"range", "bytes=8-12"}}},
              [done = std::move(done)](const Result<HttpReply>& reply) mutable {
                if (!reply.ok() && reply.error().code != ErrorCode::kNotFound) {
                  return done(reply.error());
                }
                const bool is_right = reply.ok() && reply->body == kProbeText.substr(8, 5);
                done(is_right ? Status() : Unfit("does not return a range of what was written"));
              });
}

void Lists(S3Client& client, const std::string& key, Callback<Status> done) {
  List(client, {.prefix = key, .limit = 1},
       [key, done = std::move(done)](const Result<ObjectListing>& listing) mutable {
         if (!listing.ok()) return done(listing.error());
         const bool is_listed = !listing->objects.empty() && listing->objects[0].key == key;
         done(is_listed ? Status() : Unfit("does not list an object that was just written"));
       });
}

void Deletes(S3Client& client, const std::string& key, Callback<Status> done) {
  Delete(client, key, std::move(done));
}

void ReportsMissingKey(S3Client& client, const std::string& key, Callback<Status> done) {
  Get(client, {key},
      Expecting<Bytes>(ErrorCode::kNotFound, "still returns an object that was deleted",
                       std::move(done)));
}

constexpr std::array kProbeSteps = {Writes, KeepsTakenKey, ChecksChecksum,   ReadsRange,
                                    Lists,  Deletes,       ReportsMissingKey};

/// A store without conditional PUT can still serve a restore, so the probe goes on with that
/// `verdict`, and any other failure takes its place.
void ProbeFrom(size_t step, S3Client& client, const std::string& key, const Status& verdict,
               Callback<Status> done) {
  if (step == kProbeSteps.size()) return done(verdict);
  kProbeSteps[step](
      client, key, [step, &client, key, verdict, done = std::move(done)](Status status) mutable {
        if (status.ok() || status.error().code == ErrorCode::kFailedPrecondition) {
          return ProbeFrom(step + 1, client, key, status.ok() ? verdict : status, std::move(done));
        }
        const bool wrote_nothing = step == 0 && status.error().code != ErrorCode::kUnavailable;
        if (wrote_nothing) return done(std::move(status));
        Delete(client, key,
               [status, done = std::move(done)](const Status&) mutable { done(status); });
      });
}

}  // namespace

void Probe(S3Client& client, std::string key, Callback<Status> done) {
  ProbeFrom(0, client, key, {}, std::move(done));
}

}  // namespace jangada::storage::s3
