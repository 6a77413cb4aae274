// QueueWatch: the promises of a queue, held against what its partitions' leaders answer. It hears
// of each answer where the node gives it. A call must reflect all that was answered before it
// arrived, also at a leader that was replaced meanwhile. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/partition/queues/requests.h"
#include "tests/sim/clients.h"
#include "tests/sim/queue_progress.h"

namespace jangada::sim {

/// A job that is due so much later outlasts every run.
inline constexpr int64_t kFarDelayMs = 86'400'000;

class QueueWatch {
 public:
  /// When a call came to a node, and the term of the partition there.
  struct Arrival {
    int64_t at_us = 0;
    uint64_t term = 0;
    bool is_at_leader = false;  // the one with the highest term
    int64_t log_start_offset = 0;
  };
  /// What workers make of a job, by its value.
  enum class Kind : uint8_t { kOrdinary, kAlwaysFails, kLong };

  QueueWatch(ClientContext& context, Cluster& cluster);

  QueueProgress& progress() { return progress_; }
  void OnWritten(const server::TopicPartition& where, const std::vector<storage::Record>& jobs);
  /// REQUIRES: the job was delivered.
  Kind KindOf(int32_t partition, int64_t offset) { return jobs_[partition][offset].kind; }
  void OnAcquired(const server::TopicPartition& where, Arrival arrival,
                  const server::AcquiredRecords& acquired);
  void OnAcknowledging(const server::AcknowledgeRecords& request);
  void OnAcknowledged(const server::AcknowledgeRecords& request, Arrival arrival,
                      const server::Acknowledged& answer);
  /// From then on the delays of releases are not judged: a redrive ends that of a last delivery.
  void OnRedriving();
  uint64_t acceptances() const { return acceptances_; }

  /// Whether a job's date lies beyond the run.
  bool IsFar(const storage::Record& job) const;
  // Once the queue has finished all that is due, in this order.
  void AddLetter(const storage::Record& letter);
  void JudgeJob(const server::TopicPartition& where, const storage::Record& job);

 private:
  struct Job {
    Kind kind = Kind::kOrdinary;
    bool may_be_accepted = false;
    std::optional<Arrival> accepted = {};  // when that was answered
    std::optional<Arrival> released = {};  // the same of its last release with a delay
    int64_t retry_ms = 0;                  // the end of that delay
    int letters = 0;
    std::optional<std::string> copy = {};  // in its last letter
  };

  void OnDelivery(const server::TopicPartition& where, Arrival arrival,
                  const storage::Record& record);
  void NoteProgress(int32_t partition, int64_t offset, const server::Acknowledgement& settled,
                    Arrival arrival);
  void Fail(const char* rule, const server::TopicPartition& where, int64_t offset,
            const std::string& what);

  ClientContext& context_;
  KeyOrderWatch order_;
  QueueProgress progress_{context_, order_};
  int64_t slack_ms_ = 0;  // by which a job may be early
  std::map<int32_t, std::map<int64_t, Job>> jobs_;
  uint64_t acceptances_ = 0;
  int redrives_ = 0;
};

}  // namespace jangada::sim
