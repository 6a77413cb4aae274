#include "storage/objects/s3_client.h"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/clock.h"
#include "storage/objects/object_store.h"
#include "storage/objects/s3_signer.h"

namespace jangada::storage {
namespace {

constexpr size_t kHashSliceBytes =
    256 << 10;  // half a millisecond of MD5, then other transfers advance
constexpr size_t kMaxListingBytes = 8 << 20;  // 1,000 keys of 1,024 bytes, percent-encoded
constexpr int64_t kLongestBackoff = 50;       // times the first
constexpr int64_t kSlowDownFactor = 5;
constexpr int64_t kNotableSkewSeconds = 240;  // Amazon allows 15 minutes, others 5

/// A call ends at this many decisions of one remedy.
int MostTries(RetryDecision::Remedy remedy) {
  switch (remedy) {
    case RetryDecision::Remedy::kRetry:
    case RetryDecision::Remedy::kSlowDown: return 8;
    case RetryDecision::Remedy::kRetryBriefly: return 5;
    case RetryDecision::Remedy::kRenewCredentials:
    case RetryDecision::Remedy::kCorrectClock: return 3;
    default: return 1;
  }
}

RequestSlots::Lane LaneOf(S3Request::Kind kind) {
  if (kind == S3Request::Kind::kPut) return RequestSlots::kUploads;
  return kind == S3Request::Kind::kDelete ? RequestSlots::kDeletions : RequestSlots::kReads;
}

}  // namespace

struct S3Client::Call {
  S3Request request;
  Callback<Result<HttpReply>> done;
  RequestSlots::Lane lane = RequestSlots::kReads;

  std::optional<BodyChecksum> checksum;
  size_t hashed_parts = 0;
  size_t hashed_of_part = 0;

  int64_t first_try_ms = 0;
  uint64_t answers_before = 0;  // of its lane, at its first try
  int64_t signed_with_offset_s = 0;
  int tries = 0;
  std::map<RetryDecision::Remedy, int> decisions;
};

S3Client::S3Client(const S3Options& options, const S3Address& address, HttpLoop& loop,
                   S3Counters& counters)
    : timing_(options.timing),
      address_(address),
      loop_(loop),
      counters_(counters),
      credentials_(ChooseCredentialSource(options, address, loop), loop),
      jitter_(static_cast<uint64_t>(ClockUs(CLOCK_REALTIME) ^ getpid())) {}

void S3Client::Send(S3Request request, Callback<Result<HttpReply>> done) {
  auto call = std::make_unique<Call>();
  const RequestSlots::Lane lane = call->lane = LaneOf(request.kind);
  call->request = std::move(request);
  call->done = std::move(done);
  slots_.Acquire(lane, [this, call = std::move(call)](Status granted) mutable {
    loop_.Post([this, call = std::move(call), granted = std::move(granted)]() mutable {
      if (!granted.ok()) return call->done(granted.error());
      if (call->request.kind == S3Request::Kind::kPut) return Hash(std::move(call));
      Try(std::move(call));
    });
  });
}

void S3Client::Hash(CallPtr call) {
  BodyChecksum& checksum =
      call->checksum ? *call->checksum : call->checksum.emplace(call->request.checksum);
  const std::vector<Bytes>& parts = call->request.body;
  for (size_t room = kHashSliceBytes; call->hashed_parts < parts.size();) {
    if (room == 0) {
      return loop_.Post([this, call = std::move(call)]() mutable { Hash(std::move(call)); });
    }
    const std::string_view part = parts[call->hashed_parts].view();
    const std::string_view slice = part.substr(call->hashed_of_part, room);
    checksum.Add(slice);
    room -= slice.size();
    call->hashed_of_part += slice.size();
    if (call->hashed_of_part < part.size()) continue;
    ++call->hashed_parts;
    call->hashed_of_part = 0;
  }
  if (call->request.has_wrong_checksum) checksum.Add("more");
  call->request.headers.merge(checksum.Finish());
  Try(std::move(call));
}

void S3Client::Try(CallPtr call) {
  if (call->tries++ == 0) {
    call->first_try_ms = HttpLoop::NowMs();
    call->answers_before = answers_[call->lane];
  }
  credentials_.Get([this, call = std::move(call)](Result<Credentials> credentials) mutable {
    if (!credentials.ok()) {
      ++counters_.failures;
      const bool may_pass = credentials.error().code == ErrorCode::kUnavailable;
      const Error& error = credentials.error();
      if (may_pass)
        return RetryOrFail(std::move(call), {RetryDecision::Remedy::kRetryBriefly, error});
      slots_.FailWaiting(call->lane, error);
      return Finish(std::move(call), error);
    }
    ++counters_.tries[static_cast<size_t>(call->request.kind)];
    call->signed_with_offset_s = clock_offset_s_;
    HttpRequest request = Signed(call->request, *credentials);
    loop_.Send(std::move(request),
               [this, call = std::move(call), used = *std::move(credentials)](
                   HttpReply reply) mutable { OnReply(std::move(call), used, std::move(reply)); });
  });
}

HttpRequest S3Client::Signed(const S3Request& request, const Credentials& credentials) const {
  using Kind = S3Request::Kind;
  SignableRequest signable{.method = "GET",
                           .path = address_.bucket_path,
                           .query = EncodeQuery(request.query),
                           .headers = request.headers};
  signable.headers["host"] = address_.host;
  if (request.kind != Kind::kList) signable.path += "/" + EncodePath(address_.prefix + request.key);
  if (signable.path.empty()) signable.path = "/";
  if (request.kind == Kind::kDelete) signable.method = "DELETE";
  if (request.kind == Kind::kPut) {
    signable.method = "PUT";
    signable.payload_hash = kUnsignedPayload;
    signable.headers["content-type"] = "application/octet-stream";
  }
  HttpRequest http{
      .method = signable.method,
      .url = address_.origin + signable.path + (signable.query.empty() ? "" : "?") + signable.query,
      .body = request.body};
  if (request.kind == Kind::kGet) http.max_reply_bytes = ObjectStore::kMaxObjectBytes;
  if (request.kind == Kind::kList) http.max_reply_bytes = kMaxListingBytes;
  http.headers = SignedHeaders(std::move(signable), credentials, address_.region,
                               HttpLoop::WallNowS() + clock_offset_s_);
  return http;
}

void S3Client::OnReply(CallPtr call, const Credentials& credentials, HttpReply reply) {
  std::optional<RetryDecision> decision =
      JudgeReply(reply, {call->request, address_, credentials, credentials_.source_name()});
  if (!decision) {
    ++answers_[call->lane];
    for (const Bytes& part : call->request.body) counters_.uploaded_bytes += part.size();
    if (call->request.kind == S3Request::Kind::kGet)
      counters_.downloaded_bytes += reply.body.size();
    return Finish(std::move(call), std::move(reply));
  }
  if (decision->remedy == RetryDecision::Remedy::kAnswer) {
    ++answers_[call->lane];
    return Finish(std::move(call), decision->error);
  }
  ++counters_.failures;
  if (decision->remedy == RetryDecision::Remedy::kRenewCredentials)
    credentials_.Forget(credentials);
  if (CorrectClock(*call, reply, decision->remedy))
    decision->remedy = RetryDecision::Remedy::kCorrectClock;
  RetryOrFail(std::move(call), *decision);
}

/// True: the try was refused for its date, and the next has the bucket's. Not every server says
/// RequestTimeTooSkewed, so any denial from a clock that is far off counts.
bool S3Client::CorrectClock(const Call& call, const HttpReply& reply,
                            RetryDecision::Remedy remedy) {
  if (!reply.date_s || (reply.status != 400 && reply.status != 403)) return false;
  const int64_t offset_s = *reply.date_s - HttpLoop::WallNowS();
  const bool is_far_off = std::abs(offset_s - call.signed_with_offset_s) >= kNotableSkewSeconds;
  if (!is_far_off && remedy != RetryDecision::Remedy::kCorrectClock) return false;
  clock_offset_s_ = offset_s;
  return true;
}

void S3Client::RetryOrFail(CallPtr call, const RetryDecision& decision) {
  const int64_t factor = decision.remedy == RetryDecision::Remedy::kSlowDown ? kSlowDownFactor : 1;
  const auto ceiling_ms = static_cast<uint64_t>(
      timing_.first_backoff_ms * std::min(factor << (call->tries - 1), kLongestBackoff));
  const auto wait_ms = static_cast<int64_t>(jitter_.Between(ceiling_ms / 2, ceiling_ms));
  if (++call->decisions[decision.remedy] < MostTries(decision.remedy) &&
      HttpLoop::NowMs() + wait_ms <= call->first_try_ms + timing_.retry_window_ms) {
    return loop_.After(wait_ms, [this, call = std::move(call)]() mutable { Try(std::move(call)); });
  }
  // The bucket has served nothing in this lane during all these tries. The calls that wait for a
  // slot would fail in the same way, one batch after the other, and the last only after hours.
  const bool may_be_about_key =
      call->tries == 1 && decision.remedy == RetryDecision::Remedy::kGiveUp;
  if (!may_be_about_key && answers_[call->lane] == call->answers_before) {
    slots_.FailWaiting(call->lane, decision.error);
  }
  Finish(std::move(call), decision.error);
}

void S3Client::Finish(CallPtr call, Result<HttpReply> outcome) {
  slots_.Release(call->lane);
  call->request.body.clear();  // before the caller counts its memory as free
  call->done(std::move(outcome));
}

}  // namespace jangada::storage
