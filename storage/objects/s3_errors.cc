#include "storage/objects/s3_errors.h"

#include <algorithm>
#include <initializer_list>
#include <string_view>
#include <utility>

#include "base/cut_text.h"
#include "base/printable.h"

namespace jangada::storage {
namespace {

using Remedy = RetryDecision::Remedy;
using RequestKind = S3Request::Kind;

constexpr size_t kMaxQuotedBytes = 300;

/// A reply that is no success.
struct Refusal {
  const TryContext& context;
  int status = 0;
  ErrorDocument error;
  std::string bucket;  // "the bucket NAME at URL"
  std::string answer;  // " (HTTP 403 AccessDenied)"

  bool Is(std::initializer_list<std::string_view> codes) const {
    return std::ranges::count(codes, error.code) > 0;
  }
};

std::string Quote(const std::string& text) { return Printable(CutText(text, kMaxQuotedBytes)); }

std::vector<std::string> SecretsOf(const Credentials& credentials) {
  return {credentials.session_token, credentials.secret_access_key, credentials.access_key_id};
}

const char* RightFor(RequestKind kind) {
  if (kind == RequestKind::kGet) return "s3:GetObject and s3:ListBucket";
  if (kind == RequestKind::kList) return "s3:ListBucket";
  return kind == RequestKind::kPut ? "s3:PutObject" : "s3:DeleteObject";
}

/// A 200 alone proves nothing: it may hold an error, or come from a web server that is no S3. An
/// object's contents may look like an error, so the ETag decides.
bool IsSuccess(const HttpReply& reply, RequestKind kind) {
  if (reply.status < 200 || reply.status > 299) return false;
  const bool has_etag = reply.headers.contains("etag");
  if (kind == RequestKind::kGet) return has_etag;
  if (kind == RequestKind::kList) return ReadListingPage(reply.body).has_value();
  if (kind == RequestKind::kDelete)
    return reply.body.find_first_not_of(" \r\n") == std::string::npos;
  return has_etag && !ReadErrorDocument(reply.body);
}

std::optional<RetryDecision> AsAnswer(const Refusal& refusal) {
  const S3Request& request = refusal.context.request;
  const std::string object = "the object '" + Quote(request.key) + "'";
  if (refusal.Is({"NoSuchKey"}) && request.kind != RequestKind::kPut &&
      request.kind != RequestKind::kList) {
    return RetryDecision{Remedy::kAnswer, {ErrorCode::kNotFound, object + " is not in the bucket"}};
  }
  if (refusal.status == 412 && request.headers.contains("if-none-match")) {
    return RetryDecision{Remedy::kAnswer, {ErrorCode::kAlreadyExists, object + " exists already"}};
  }
  if (refusal.status == 416) {
    return RetryDecision{
        Remedy::kAnswer,
        {ErrorCode::kDataCorrupt, object + " ends before the bytes that are needed"}};
  }
  if (request.has_wrong_checksum &&
      refusal.Is({"BadDigest", "InvalidDigest", "XAmzContentChecksumMismatch"})) {
    return RetryDecision{Remedy::kAnswer,
                         {ErrorCode::kDataCorrupt, object + " fails its checksum"}};
  }
  return std::nullopt;
}

std::optional<RetryDecision> AsWrongAddress(const Refusal& refusal) {
  const auto wrong = [](std::string sentence) {
    return RetryDecision{Remedy::kGiveUp, {ErrorCode::kInvalidArgument, std::move(sentence)}};
  };
  if (refusal.Is({"NoSuchBucket", "InvalidBucketName"})) {
    return wrong(refusal.bucket + " does not exist; create it, or correct object_storage.url");
  }
  const std::string& ours = refusal.context.address.region;
  const std::string& theirs = refusal.error.region;
  const bool is_about_region =
      refusal.Is({"PermanentRedirect", "TemporaryRedirect", "AuthorizationHeaderMalformed",
                  "IllegalLocationConstraintException", "InvalidRegion"});
  if (is_about_region && !theirs.empty() && theirs != ours) {
    return wrong(refusal.bucket + " is in the region " + Quote(theirs) + ", not " + ours +
                 "; set object_storage.region to that");
  }
  if (is_about_region || (refusal.status >= 300 && refusal.status <= 399)) {
    return wrong(refusal.bucket + " is not served there for the region " + ours + refusal.answer +
                 "; check object_storage.region and object_storage.endpoint");
  }
  return std::nullopt;
}

/// Refusals that follow from the bucket's settings. They look like a missing right of S3, or like a
/// fault of the server.
std::optional<RetryDecision> AsBucketSetting(const Refusal& refusal) {
  const auto give_up = [&refusal](ErrorCode code, const std::string& what,
                                  const std::string& advice) {
    return RetryDecision{Remedy::kGiveUp,
                         {code, refusal.bucket + what + refusal.answer + "; " + advice}};
  };
  const ErrorDocument& error = refusal.error;
  if (refusal.Is({"InvalidObjectState"})) {
    return give_up(ErrorCode::kPermissionDenied,
                   " has archived the object '" + Quote(refusal.context.request.key) + "'",
                   "restore it to a storage class that can be read at once, and remove the "
                   "lifecycle rule that moved it");
  }
  if (refusal.status == 507 || refusal.Is({"QuotaExceeded", "XMinioAdminBucketQuotaExceeded"})) {
    return give_up(ErrorCode::kDiskFull, " is full",
                   "give it more space, or purge topics and run `jangada bucket erase`, which then "
                   "deletes their chunks without an upload and leaves the other topics restorable");
  }
  const bool names_kms =
      error.code.starts_with("KMS.") || error.message.find("kms:") != std::string::npos;
  if (names_kms && refusal.status < 500 && error.code != "KMS.ThrottlingException") {
    return give_up(ErrorCode::kPermissionDenied, " cannot use its KMS key",
                   "enable the key, and allow kms:GenerateDataKey and kms:Decrypt on it for the "
                   "credentials of " +
                       refusal.context.credentials_source);
  }
  return std::nullopt;
}

std::optional<RetryDecision> AsDenial(const Refusal& refusal) {
  const std::string& source = refusal.context.credentials_source;
  const auto denied = [&refusal](Remedy remedy, const std::string& rest) {
    return RetryDecision{remedy, {ErrorCode::kPermissionDenied, refusal.bucket + rest}};
  };
  if (refusal.Is({"RequestTimeTooSkewed"})) {
    return denied(Remedy::kCorrectClock, " refuses this node's time; set the clocks of both right");
  }
  if (refusal.Is({"ExpiredToken", "TokenRefreshRequired"})) {
    return denied(Remedy::kRenewCredentials,
                  " says that the credentials have expired; renew those of " + source);
  }
  if (refusal.Is({"InvalidAccessKeyId"})) {
    return denied(Remedy::kRenewCredentials, " does not know the access key; check " + source);
  }
  if (refusal.Is({"SignatureDoesNotMatch"})) {
    return denied(Remedy::kRenewCredentials,
                  " refuses the signature; check the secret key of " + source);
  }
  if (refusal.Is({"InvalidToken", "InvalidTokenId"})) {
    return denied(Remedy::kRenewCredentials, " refuses the session token; check " + source);
  }
  if (refusal.status != 401 && refusal.status != 403) return std::nullopt;
  return denied(Remedy::kGiveUp, " denies access" + refusal.answer + "; allow " +
                                     RightFor(refusal.context.request.kind) +
                                     " on object_storage.url for the credentials of " + source);
}

std::optional<RetryDecision> AsPassing(const Refusal& refusal) {
  const int status = refusal.status;
  if (status == 429 ||
      refusal.Is({"SlowDown", "SlowDownRead", "SlowDownWrite", "KMS.ThrottlingException"})) {
    return RetryDecision{
        Remedy::kSlowDown,
        {ErrorCode::kUnavailable,
         refusal.bucket + " throttles requests" + refusal.answer + "; check its load and limits"}};
  }
  // A 409 says that another write to the key was under way; a bad digest, that bytes changed on
  // their way. A 200 holds an error, or a listing that is cut off.
  const bool may_pass = (status >= 500 && status != 501) || status == 408 || status == 409 ||
                        refusal.Is({"RequestTimeout", "IncompleteBody", "BadDigest",
                                    "XAmzContentChecksumMismatch"}) ||
                        (status <= 299 && !refusal.error.code.empty());
  if (may_pass) {
    return RetryDecision{Remedy::kRetry,
                         {ErrorCode::kUnavailable, refusal.bucket + " fails" + refusal.answer +
                                                       "; check the server's state"}};
  }
  if (status > 299) return std::nullopt;
  return RetryDecision{
      Remedy::kRetryBriefly,
      {ErrorCode::kUnavailable, refusal.bucket + " does not answer as S3 does" + refusal.answer +
                                    "; check object_storage.endpoint"}};
}

RetryDecision JudgeFailure(const HttpReply& reply, const std::string& bucket,
                           const S3Request& request) {
  if (reply.failure == HttpReply::Failure::kTooLarge && request.kind == RequestKind::kGet) {
    return {Remedy::kAnswer,
            {ErrorCode::kDataCorrupt,
             "the object '" + Quote(request.key) + "' is larger than any that a node writes"}};
  }
  Error error = TransferError(reply, bucket, "object_storage.endpoint");
  if (error.code != ErrorCode::kUnavailable) return {Remedy::kGiveUp, std::move(error)};
  const bool was_under_way = reply.failure == HttpReply::Failure::kBroken;
  return {was_under_way ? Remedy::kRetry : Remedy::kRetryBriefly, std::move(error)};
}

}  // namespace

std::optional<RetryDecision> JudgeReply(const HttpReply& reply, const TryContext& context) {
  if (IsSuccess(reply, context.request.kind)) return std::nullopt;
  const std::string bucket =
      "the bucket " + context.address.bucket + " at " + context.address.origin;
  if (reply.failure != HttpReply::Failure::kNone) {
    return JudgeFailure(reply, bucket, context.request);
  }
  ErrorDocument error = ReadErrorDocument(reply.body).value_or(ErrorDocument());
  if (error.region.empty()) error.region = reply.Header("x-amz-bucket-region");
  const std::string answer =
      " (" + DescribeAnswer(reply.status, error, SecretsOf(context.credentials)) + ")";
  const Refusal refusal{context, reply.status, std::move(error), bucket, answer};
  for (const auto judge : {AsAnswer, AsWrongAddress, AsBucketSetting, AsDenial, AsPassing}) {
    if (std::optional<RetryDecision> decision = judge(refusal)) return decision;
  }
  return RetryDecision{Remedy::kGiveUp,
                       {ErrorCode::kInvalidArgument,
                        bucket + " refuses a request" + answer +
                            "; check object_storage.endpoint and object_storage.addressing"}};
}

Error TransferError(const HttpReply& reply, const std::string& service, const std::string& option) {
  if (reply.failure == HttpReply::Failure::kUntrusted) {
    return {ErrorCode::kInvalidArgument,
            service + " is not trusted (" + reply.cause +
                "); give its authority's certificate as object_storage.ca_file"};
  }
  return {ErrorCode::kUnavailable, service + " cannot be reached (" + reply.cause + "); check " +
                                       option + ", the proxy and the network"};
}

std::string DescribeAnswer(int status, const ErrorDocument& error,
                           const std::vector<std::string>& secrets) {
  constexpr std::string_view kHidden = "[hidden]";
  std::string text = "HTTP " + std::to_string(status);
  if (!error.code.empty()) text += " " + error.code;
  if (!error.message.empty()) text += ": " + error.message;
  for (const std::string& secret : secrets) {
    if (secret.empty()) continue;
    for (size_t at = 0; (at = text.find(secret, at)) != std::string::npos; at += kHidden.size()) {
      text.replace(at, secret.size(), kHidden);
    }
  }
  if (text.ends_with('.')) text.pop_back();
  return Quote(text);
}

}  // namespace jangada::storage
