// The warnings about a producer's failed records, and their pace.
#include "client/producer/failure_reporter.h"

#include <utility>

namespace jangada::client {
namespace {

constexpr int64_t kFailureWarningEveryUs = 10'000'000;

}  // namespace

void FailureReporter::Note(const Error& error, bool has_callback) {
  const std::lock_guard lock(mutex_);
  if (first_.ok()) first_ = error;
  if (!has_callback) has_unreported_ = has_unreported_since_flush_ = true;
}

Status FailureReporter::TakeFirst() {
  const std::lock_guard lock(mutex_);
  has_unreported_ = has_unreported_since_flush_ = false;
  return std::exchange(first_, {});
}

bool FailureReporter::HasUnreported() {
  const std::lock_guard lock(mutex_);
  return has_unreported_;
}

bool FailureReporter::TakeUnreportedSinceFlush() {
  const std::lock_guard lock(mutex_);
  return std::exchange(has_unreported_since_flush_, false);
}

void FailureReporter::Warn(const std::string& topic, const Error& error) {
  if (unwarned_++ == 0) example_ = "for topic '" + topic + "': " + error.message;
  if (!is_paused_) FlushAndPause();
}

void FailureReporter::Flush() {
  const int64_t count = std::exchange(unwarned_, 0);
  if (count == 1) core_.Warn("a record without a callback has failed " + example_);
  if (count <= 1) return;
  core_.Warn(std::to_string(count) + " more records without a callback have failed, the first " +
             example_);
}

void FailureReporter::FlushAndPause() {
  is_paused_ = unwarned_ > 0;
  if (!is_paused_) return;
  Flush();
  core_.loop.After(kFailureWarningEveryUs, [weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->FlushAndPause();
  });
}

void FailureReporter::WarnOfClose(Callback<> fail_all) {
  Flush();
  const bool was_paused = std::exchange(is_paused_, true);
  fail_all();
  is_paused_ = was_paused;
  if (unwarned_ == 0) return;
  core_.Warn("a producer was closed before " + std::to_string(std::exchange(unwarned_, 0)) +
             " of its records were acknowledged, and they may be lost");
}

}  // namespace jangada::client
