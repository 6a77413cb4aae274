// WorkerSession: the state behind a QueueWorker, whose header says what the calls do. A thread of
// its own reads the stream, and opens another at the next node when it breaks or falls silent.
// Settlements leave on the caller's thread; those that meet a write under way share the next one.
// Any thread but the client's loop.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "client/core.h"
#include "client/queues/delivery_ledger.h"
#include "client/queues/receive_stream.h"

namespace jangada::client {

class WorkerSession {
 public:
  /// `core` outlives it. REQUIRES: the options are valid.
  WorkerSession(Core& core, QueueWorkerOptions options);
  ~WorkerSession();
  WorkerSession(const WorkerSession&) = delete;
  WorkerSession& operator=(const WorkerSession&) = delete;

  Result<std::optional<QueueDelivery>> Next(int64_t timeout_ms);
  void Wakeup();
  std::future<Status> Settle(const QueueDelivery& delivery, Settlement settlement);
  Status Renew(const QueueDelivery& delivery);
  std::string trouble() const;
  Status Close(int64_t timeout_ms);

  const ForkGuard& fork_guard() const { return fork_guard_; }

 private:
  enum class Phase : uint8_t { kWorking, kClosing, kEnded };
  using Lock = std::unique_lock<std::mutex>;

  // On `thread_`.
  void Run();
  /// Until the stream ends. nullopt: the node has ended it without an error.
  std::optional<Failure> WorkAt(const std::string& node);
  std::optional<Failure> Listen(ReceiveStream& stream, const std::string& node);

  // With `mutex_` held.
  void OnNews(WorkerNews news);
  void Tick();
  void WriteOn();
  void End(const Error& why);
  /// Unlocks, and then reports the warnings that have gathered.
  void WarnAndUnlock(Lock& lock);

  Core& core_;
  const ForkGuard fork_guard_;
  const QueueWorkerOptions options_;
  std::string worker_id_;                    // of `thread_`
  std::vector<std::string> missing_topics_;  // likewise; at the last subscription

  // Under mutex_.
  mutable std::mutex mutex_;
  std::condition_variable changed_;
  std::thread thread_;  // from the first Next on
  DeliveryLedger ledger_;
  ReceiveStream* stream_ = nullptr;
  bool has_node_spoken_ = false;  // on `stream_`
  Phase phase_ = Phase::kWorking;
  Status refusal_;     // of Next, from kClosing on
  Status unanswered_;  // what a settlement got that was under way at the end
  bool is_woken_ = false;
  int64_t tick_at_us_ = 0;
  std::string trouble_;
  int64_t warn_of_trouble_at_us_ = INT64_MAX;
  std::vector<std::string> warnings_;
};

}  // namespace jangada::client
