// S3Client: carries a request to its end. It waits for a slot, computes the checksum, signs each
// try and repeats it with back-off and jitter. A request keeps its slot while it backs off, so a
// bucket that throttles gets fewer requests. Runs on the loop's thread.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>

#include "base/random.h"
#include "storage/objects/credential_cache.h"
#include "storage/objects/http_loop.h"
#include "storage/objects/request_slots.h"
#include "storage/objects/s3_errors.h"
#include "storage/objects/s3_request.h"

namespace jangada::storage {

/// ObjectStoreCounters, for any thread.
struct S3Counters {
  std::array<std::atomic<uint64_t>, 4> tries{};  // by S3Request::Kind
  std::atomic<uint64_t> failures = 0;
  std::atomic<uint64_t> uploaded_bytes = 0;
  std::atomic<uint64_t> downloaded_bytes = 0;
};

class S3Client {
 public:
  /// REQUIRES: the arguments outlive it, and `loop` has stopped before it is destroyed.
  S3Client(const S3Options& options, const S3Address& address, HttpLoop& loop,
           S3Counters& counters);

  /// `done` gets a reply that is a success, or an error of object_store.h, never inside the call.
  void Send(S3Request request, Callback<Result<HttpReply>> done);

  const S3Address& address() const { return address_; }

  /// What s3_upload.h has learned of the server.
  enum class CrcSupport : uint8_t { kUnknown, kBeingTested, kChecked, kUnchecked };
  CrcSupport crc_support() const { return crc_support_; }
  void set_crc_support(CrcSupport support) { crc_support_ = support; }

 private:
  struct Call;
  using CallPtr = std::unique_ptr<Call>;

  void Hash(CallPtr call);
  void Try(CallPtr call);
  HttpRequest Signed(const S3Request& request, const Credentials& credentials) const;
  void OnReply(CallPtr call, const Credentials& credentials, HttpReply reply);
  bool CorrectClock(const Call& call, const HttpReply& reply, RetryDecision::Remedy remedy);
  void RetryOrFail(CallPtr call, const RetryDecision& decision);
  void Finish(CallPtr call, Result<HttpReply> outcome);

  const S3Options::Timing timing_;
  const S3Address& address_;
  HttpLoop& loop_;
  S3Counters& counters_;
  CredentialCache credentials_;
  RequestSlots slots_;
  Random jitter_;
  CrcSupport crc_support_ = CrcSupport::kUnknown;
  int64_t clock_offset_s_ = 0;                               // the bucket's clock minus ours
  std::array<uint64_t, RequestSlots::kLanes> answers_ = {};  // tries that the bucket has served
};

}  // namespace jangada::storage
