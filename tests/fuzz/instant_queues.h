// InstantQueues: the queues of an InstantBroker. Every call is answered before it returns, with a
// little of everything that an answer can hold, or with one error. One thread.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/queue_broker.h"

namespace jangada::fuzz {

class InstantQueues final : public server::QueueBroker {
 public:
  /// `batch`: what every partition holds, with two records.
  explicit InstantQueues(Bytes batch) : batch_(std::move(batch)) {}

  /// What every call fails with from now on; nullopt: none does.
  void FailWith(std::optional<ErrorCode> code) { fail_ = code; }

  void Acquire(server::AcquireRecords, Callback<Result<server::AcquiredRecords>> done) override {
    done(Answer(server::AcquiredRecords{{{.bytes = batch_}}, {{{0, 2}, 1}}, kLockMs}));
  }
  void Watch(server::WatchQueue, Callback<Result<bool>> done) override { done(Answer(true)); }
  void Acknowledge(server::AcknowledgeRecords,
                   Callback<Result<server::Acknowledged>> done) override {
    done(Answer(server::Acknowledged{.lock_ms = kLockMs}));
  }
  void Heartbeat(server::QueueHeartbeat, Callback<server::QueueAssignment> done) override {
    if (fail_) return done({server::GroupError::kNotAvailable});
    done({.epoch = 1, .interval_ms = 5'000, .partitions = Assignment()});
  }
  void Survey(std::string queue, Callback<server::QueueSurvey> done) override {
    if (queue.empty()) return done({});
    done({.backlogs = {{.queue = queue, .topic = "t", .partition = 0, .start_offset = 0}},
          .members = {{"m", "client", "/h", 1, {"t"}, Assignment()}},
          .member_counts = {{queue, 1}}});
  }
  void SurveyHere(std::string queue, Callback<server::QueueSurvey> done) override {
    Survey(std::move(queue), std::move(done));
  }
  void Change(server::QueueChange, Callback<Status> done) override { done(Answer()); }
  void Order(std::vector<server::QueueOrder> orders,
             Callback<Result<std::vector<Result<server::QueueOutcome>>>> done) override {
    done(Answer(std::vector<Result<server::QueueOutcome>>(orders.size(), server::QueueOutcome())));
  }
  void Pause(int64_t, Callback<> done) override { done(); }

 private:
  static constexpr int64_t kLockMs = 30'000;

  static std::vector<server::AssignedPartitions> Assignment() { return {{{}, "t", {0, 1}}}; }

  Status Answer() const { return fail_ ? Error{*fail_, "as the target chose"} : Status(); }
  template <class T>
  Result<T> Answer(T value) const {
    TRY(Answer());
    return value;
  }

  Bytes batch_;
  std::optional<ErrorCode> fail_;
};

}  // namespace jangada::fuzz
