// Checks a QueueWorker's arguments, and keeps a copy in the child of a fork away from its state.
#include "jangada/queue_worker.h"

#include <utility>

#include "base/cut_text.h"
#include "base/invalid.h"
#include "base/utf8.h"
#include "client/queues/worker_session.h"
#include "client/waits.h"
#include "jangada/client.h"

namespace jangada::client {
namespace {

// The bounds of queue.proto.
constexpr size_t kMostQueueBytes = 1'024;
constexpr size_t kMostQueueTopics = 100;
constexpr size_t kMostReasonBytes = 500;
constexpr int64_t kMostInFlight = 10'000;
constexpr int64_t kLongestWorkMs = 86'400'000;
constexpr int64_t kLongestDelayMs = 366 * kLongestWorkMs;

Status CheckWorkerNumber(const std::string& name, int64_t value, int64_t least, int64_t most) {
  if (value >= least && value <= most) return {};
  return Invalid(name + " is " + std::to_string(value) + "; it must be from " +
                 std::to_string(least) + " to " + std::to_string(most));
}

Status CheckWorkerOptions(const QueueWorkerOptions& options) {
  if (options.queue.empty() || options.queue.size() > kMostQueueBytes || !IsUtf8(options.queue)) {
    return Invalid("a queue's name must have 1 to 1,024 bytes of UTF-8");
  }
  if (options.topics.empty() || options.topics.size() > kMostQueueTopics) {
    return Invalid("a queue's worker needs 1 to 100 topics");
  }
  for (const std::string& topic : options.topics) {
    if (!IsUtf8(topic)) return Invalid("a topic's name must be UTF-8");
  }
  TRY(CheckWorkerNumber("max_in_flight", options.max_in_flight, 1, kMostInFlight));
  TRY(CheckWorkerNumber("max_work_ms", options.max_work_ms, 1, kLongestWorkMs));
  return CheckWorkerNumber("settle_timeout_ms", options.settle_timeout_ms, 1, kLongestWaitMs);
}

std::future<Status> SettleIn(WorkerSession& session, const QueueDelivery& delivery,
                             Settlement::Outcome outcome,
                             std::optional<int64_t> delay_ms = std::nullopt,
                             const std::string& reason = {}) {
  Status valid = session.fork_guard().Check();
  if (valid.ok() && delay_ms) valid = CheckWorkerNumber("delay_ms", *delay_ms, 0, kLongestDelayMs);
  if (!valid.ok()) return SettledAtOnce(valid);
  return session.Settle(delivery, {.place = {},
                                   .outcome = outcome,
                                   .delay_ms = delay_ms,
                                   .reason = CutText(ToUtf8(reason), kMostReasonBytes)});
}

}  // namespace

Result<std::unique_ptr<QueueWorker>> QueueWorker::Make(Client& client, QueueWorkerOptions options) {
  TRY(client.core().fork_guard.Check());
  TRY(CheckWorkerOptions(options));
  return std::unique_ptr<QueueWorker>(
      new QueueWorker(std::make_unique<WorkerSession>(client.core(), std::move(options))));
}

QueueWorker::QueueWorker(std::unique_ptr<WorkerSession> session) : session_(std::move(session)) {}

QueueWorker::~QueueWorker() {
  if (session_->fork_guard().inherited()) Leak(std::move(session_));
}

Result<std::optional<QueueDelivery>> QueueWorker::Next(int64_t timeout_ms) {
  TRY(session_->fork_guard().Check());
  return session_->Next(timeout_ms);
}

void QueueWorker::Wakeup() {
  if (!session_->fork_guard().inherited()) session_->Wakeup();
}

std::future<Status> QueueWorker::Ack(const QueueDelivery& delivery) {
  return SettleIn(*session_, delivery, Settlement::Outcome::kAccept);
}

std::future<Status> QueueWorker::Retry(const QueueDelivery& delivery,
                                       std::optional<int64_t> delay_ms, const std::string& reason) {
  return SettleIn(*session_, delivery, Settlement::Outcome::kRetry, delay_ms, reason);
}

std::future<Status> QueueWorker::Reject(const QueueDelivery& delivery, const std::string& reason) {
  return SettleIn(*session_, delivery, Settlement::Outcome::kReject, std::nullopt, reason);
}

std::future<Status> QueueWorker::Return(const QueueDelivery& delivery) {
  return SettleIn(*session_, delivery, Settlement::Outcome::kReturn);
}

std::future<Status> QueueWorker::Postpone(const QueueDelivery& delivery, int64_t delay_ms) {
  return SettleIn(*session_, delivery, Settlement::Outcome::kReturn, delay_ms);
}

Status QueueWorker::Renew(const QueueDelivery& delivery) {
  TRY(session_->fork_guard().Check());
  return session_->Renew(delivery);
}

std::string QueueWorker::trouble() const {
  const Status usable = session_->fork_guard().Check();
  return usable.ok() ? session_->trouble() : usable.error().message;
}

Status QueueWorker::Close(int64_t timeout_ms) {
  TRY(session_->fork_guard().Check());
  return session_->Close(timeout_ms);
}

}  // namespace jangada::client
