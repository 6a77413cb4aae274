#include "server/bucket/failed_reads.h"

#include <algorithm>
#include <iterator>

namespace jangada::server::bucket {
namespace {

constexpr int64_t kSecondUs = 1'000'000;
/// With many failed ranges each pauses longer, so that all together are tried 20 times a second.
constexpr int64_t kPausePerRangeUs = 50'000;
constexpr int64_t kLongestPauseUs = 60 * kSecondUs;
/// A range that nobody has asked for since its pause ended so long ago is forgotten.
constexpr int64_t kForgetUs = 10 * kSecondUs;

bool IsDamage(const Error& error) { return error.code == ErrorCode::kDataCorrupt; }

/// Damage seldom passes, and each try downloads the whole range.
Backoff BackoffAfter(const Error& error) {
  return IsDamage(error) ? Backoff(kSecondUs, 16 * kSecondUs)
                         : Backoff(kSecondUs / 4, 2 * kSecondUs);
}

}  // namespace

Status FailedReads::Check(const RangeName& name, int64_t now_us) const {
  const auto found = failures_.find(name);
  if (found == failures_.end() || now_us >= found->second.retry_at_us) return {};
  return found->second.error;
}

void FailedReads::NoteFailure(const RangeName& name, const Error& error, int64_t now_us) {
  if (now_us >= weed_at_us_) {
    weed_at_us_ = now_us + kSecondUs;
    std::erase_if(failures_, [&](const auto& one) {
      return one.first != name && one.second.retry_at_us + kForgetUs < now_us;
    });
  }
  Failure& failure = failures_.try_emplace(name, Failure{error, BackoffAfter(error)}).first->second;
  if (IsDamage(error) != IsDamage(failure.error)) failure.backoff = BackoffAfter(error);
  failure.error = error;
  const int64_t share_us = std::min(std::ssize(failures_) * kPausePerRangeUs, kLongestPauseUs);
  failure.retry_at_us = now_us + std::max(failure.backoff.NextUs(), share_us);
}

void FailedReads::NoteSuccess(const RangeName& name) {
  if (failures_.erase(name) == 0) return;
  // The outage is probably over for the others too.
  std::erase_if(failures_, [](const auto& one) { return !IsDamage(one.second.error); });
}

}  // namespace jangada::server::bucket
