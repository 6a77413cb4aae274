#include "client/queues/worker_session.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/monotonic_wait.h"
#include "client/routing/ask.h"
#include "client/waits.h"

namespace jangada::client {
namespace {

constexpr int64_t kWorkerTickMs = 250;
static_assert(kWorkerTickMs <= CallToken::kCheckEveryMs);
/// A node speaks at least every two seconds.
constexpr int64_t kWorkerSilenceUs = 3'000'000;
/// A large record may be on its way for so long, while its node answers other calls.
constexpr int64_t kLongestMessageUs = 120'000'000;
constexpr int64_t kWorkerTroubleUs = 3'000'000;
constexpr size_t kSettlementsOfWrite = 1'000;

std::chrono::steady_clock::time_point DeadlineIn(int64_t ms) {
  return std::chrono::steady_clock::now() + std::chrono::milliseconds(BoundedMs(ms));
}

Error WorkerIsClosed() { return {ErrorCode::kShuttingDown, "the worker is closed"}; }

}  // namespace

WorkerSession::WorkerSession(Core& core, QueueWorkerOptions options)
    : core_(core),
      options_(std::move(options)),
      ledger_(BoundedMs(options_.settle_timeout_ms) * 1000) {}

WorkerSession::~WorkerSession() {
  (void)Close(core_.options.try_timeout_ms);  // which warns of what it gives up
  if (thread_.joinable()) thread_.join();
}

// ---- the program's calls ----

Result<std::optional<QueueDelivery>> WorkerSession::Next(int64_t timeout_ms) {
  const auto deadline = DeadlineIn(timeout_ms);
  Lock lock(mutex_);
  if (phase_ == Phase::kWorking && !thread_.joinable()) thread_ = std::thread([this] { Run(); });
  std::optional<QueueDelivery> delivery;
  MonotonicWaitUntil(changed_, lock, deadline, [&] {
    if (!refusal_.ok() || std::exchange(is_woken_, false)) return true;
    delivery = ledger_.HandOut();
    WriteOn();
    return delivery.has_value();
  });
  TRY(refusal_);
  return delivery;
}

void WorkerSession::Wakeup() {
  const std::lock_guard lock(mutex_);
  is_woken_ = true;
  changed_.notify_all();
}

std::future<Status> WorkerSession::Settle(const QueueDelivery& delivery, Settlement settlement) {
  const std::lock_guard lock(mutex_);
  if (!refusal_.ok()) return SettledAtOnce(refusal_);
  std::future<Status> settled = ledger_.Settle(delivery, std::move(settlement));
  WriteOn();
  return settled;
}

Status WorkerSession::Renew(const QueueDelivery& delivery) {
  const std::lock_guard lock(mutex_);
  TRY(refusal_);
  TRY(ledger_.Renew(delivery));
  WriteOn();
  return {};
}

std::string WorkerSession::trouble() const {
  const std::lock_guard lock(mutex_);
  return trouble_;
}

Status WorkerSession::Close(int64_t timeout_ms) {
  const auto deadline = DeadlineIn(timeout_ms);
  Lock lock(mutex_);
  if (phase_ == Phase::kWorking) {
    phase_ = Phase::kClosing;
    refusal_ = WorkerIsClosed();
    ledger_.RetrySeen();
    WriteOn();
    changed_.notify_all();
  }
  MonotonicWaitUntil(changed_, lock, deadline, [this] {
    return phase_ == Phase::kEnded || (stream_ == nullptr && !ledger_.has_unanswered());
  });
  End({ErrorCode::kUnavailable,
       "the worker was closed before a node answered" + (trouble_.empty() ? "" : ": " + trouble_)});
  Status unanswered = unanswered_;
  WarnAndUnlock(lock);
  return unanswered;
}

// ---- on `thread_` ----

void WorkerSession::Run() {
  for (;;) {
    const std::string node = core_.nodes.Next();
    const std::optional<Failure> failure = WorkAt(node);
    Lock lock(mutex_);
    if (phase_ == Phase::kEnded) return;
    if (failure) {
      if (trouble_.empty()) warn_of_trouble_at_us_ = core_.loop.NowUs() + kWorkerTroubleUs;
      trouble_ = failure->error.message;
      // A cluster knows no queues in its first moments, and until its upgrade is finalized.
      const bool may_pass =
          failure->retriable || failure->error.code == ErrorCode::kUnsupportedVersion;
      may_pass ? core_.nodes.Failed(node) : End(failure->error);
    }
    Tick();
    if (phase_ == Phase::kClosing && !ledger_.has_unanswered()) End(WorkerIsClosed());
    WarnAndUnlock(lock);
    lock.lock();
    const auto again = DeadlineIn(core_.options.max_retry_backoff_ms);
    if (MonotonicWaitUntil(changed_, lock, again, [this] { return phase_ == Phase::kEnded; }))
      return;
  }
}

std::optional<Failure> WorkerSession::WorkAt(const std::string& node) {
  const auto opened = ReceiveStream::Open(core_, node, options_, worker_id_);
  if (!opened.ok()) return opened.failure();
  ReceiveStream& stream = *opened.value();
  {
    const std::lock_guard lock(mutex_);
    if (phase_ == Phase::kEnded) return std::nullopt;
    stream_ = &stream;
    has_node_spoken_ = false;
  }
  std::optional<Failure> failure = Listen(stream, node);
  const std::lock_guard lock(mutex_);
  stream_ = nullptr;
  ledger_.OnStreamEnded(/*has_returned_unseen=*/!failure);
  changed_.notify_all();
  return failure;
}

std::optional<Failure> WorkerSession::Listen(ReceiveStream& stream, const std::string& node) {
  int64_t heard_at_us = core_.loop.NowUs();
  int64_t alive_at_us = heard_at_us;
  for (;;) {
    std::optional<WorkerNews> news = stream.Await(kWorkerTickMs);
    if (stream.ended()) return stream.Outcome();
    const int64_t now_us = core_.loop.NowUs();
    Lock lock(mutex_);
    if (news && phase_ != Phase::kEnded) {
      heard_at_us = alive_at_us = now_us;
      OnNews(*std::move(news));
    }
    Tick();
    WriteOn();
    WarnAndUnlock(lock);
    if (now_us - alive_at_us < kWorkerSilenceUs) continue;
    if (now_us - heard_at_us > kLongestMessageUs ||
        !ConfirmNode(core_, {node, core_.options.try_timeout_ms}).ok()) {
      return Failure{.error = {ErrorCode::kUnavailable, "node " + node + " has fallen silent"},
                     .retriable = true};
    }
    alive_at_us = core_.loop.NowUs();
  }
}

// ---- with `mutex_` held ----

/// The order matters where one response names a record twice: a loss is older than a delivery, and
/// an answer decides whether the program may see that delivery.
void WorkerSession::OnNews(WorkerNews news) {
  has_node_spoken_ = true;
  if (!news.worker_id.empty()) {
    worker_id_ = news.worker_id;
    trouble_.clear();
    warn_of_trouble_at_us_ = INT64_MAX;
    for (const std::string& topic : news.missing_topics) {
      if (std::ranges::count(missing_topics_, topic) > 0) continue;
      warnings_.push_back("there is no topic '" + topic + "'; queue '" + options_.queue +
                          "' reads it once it is created");
    }
    missing_topics_ = std::move(news.missing_topics);
  }
  for (const auto& [place, why] : news.losses) ledger_.OnLost(place, why);
  for (QueueDelivery& delivery : news.deliveries) ledger_.OnDelivery(std::move(delivery));
  for (const auto& [place, failure] : news.answers) ledger_.OnAnswer(place, failure);
  changed_.notify_all();
}

void WorkerSession::Tick() {
  const int64_t now_us = core_.loop.NowUs();
  if (now_us < tick_at_us_ || phase_ == Phase::kEnded) return;
  tick_at_us_ = now_us + kWorkerTickMs * 1000;
  ledger_.OnTick(now_us, trouble_);
  changed_.notify_all();
  if (now_us < warn_of_trouble_at_us_) return;
  warn_of_trouble_at_us_ = INT64_MAX;
  warnings_.push_back("the worker of queue '" + options_.queue + "' goes on trying: " + trouble_);
}

void WorkerSession::WriteOn() {
  if (stream_ == nullptr || !stream_->is_writable()) return;
  const std::vector<Settlement> outgoing = ledger_.TakeOutgoing(kSettlementsOfWrite);
  if (!outgoing.empty() || stream_->has_renewal()) return stream_->Write(outgoing);
  // Not sooner, or the worker's leave might overtake its subscription at the coordinator.
  if (phase_ == Phase::kClosing && has_node_spoken_) stream_->HalfClose();
}

void WorkerSession::End(const Error& why) {
  if (std::exchange(phase_, Phase::kEnded) == Phase::kEnded) return;
  if (refusal_.ok()) refusal_ = why;
  unanswered_ = ledger_.Abandon(why);
  if (stream_ != nullptr) stream_->Cancel();
  changed_.notify_all();
}

void WorkerSession::WarnAndUnlock(Lock& lock) {
  if (const std::string mishap = ledger_.TakeWarning(); !mishap.empty()) {
    warnings_.push_back("in queue '" + options_.queue + "', " + mishap);
  }
  const std::vector<std::string> warnings = std::exchange(warnings_, {});
  lock.unlock();
  for (const std::string& warning : warnings) core_.Warn(warning);
}

}  // namespace jangada::client
