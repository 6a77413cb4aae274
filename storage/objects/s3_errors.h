// Judges the outcome of one try: success, worth another try, or final, and the sentence for the
// operator. The codes are those of "Error responses" in Amazon S3's API reference. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/objects/credentials.h"
#include "storage/objects/http_loop.h"
#include "storage/objects/s3_address.h"
#include "storage/objects/s3_documents.h"
#include "storage/objects/s3_request.h"

namespace jangada::storage {

struct RetryDecision {
  enum class Remedy : uint8_t {
    kAnswer,  // the bucket works: the key is missing or taken, or the range lies outside
    kGiveUp,
    kRetry,
    kRetryBriefly,  // nothing listens
    kSlowDown,
    kRenewCredentials,
    kCorrectClock,
  };
  Remedy remedy = Remedy::kGiveUp;
  Error error;  // the call's, if this try is the last
};

struct TryContext {
  const S3Request& request;
  const S3Address& address;
  const Credentials& credentials;
  const std::string& credentials_source;
};

/// nullopt: the request has succeeded.
std::optional<RetryDecision> JudgeReply(const HttpReply& reply, const TryContext& context);

/// For a reply with a failure. `service`: "the bucket at URL". `option` gives its address.
Error TransferError(const HttpReply& reply, const std::string& service, const std::string& option);

/// "HTTP 403 AccessDenied: the server's message": short, printable, and without the `secrets`.
std::string DescribeAnswer(int status, const ErrorDocument& error,
                           const std::vector<std::string>& secrets);

}  // namespace jangada::storage
