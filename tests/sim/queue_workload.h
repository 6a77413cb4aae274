// QueueWorkload: the clients of a run's queue, and what must hold of it when they are done. In a
// world without one it does nothing, and every question is answered with yes. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/job_feeder.h"
#include "tests/sim/job_worker.h"
#include "tests/sim/progress_counter.h"
#include "tests/sim/remade_jobs.h"

namespace jangada::sim {

class QueueWorkload {
 public:
  QueueWorkload(ClientContext& context, Cluster& cluster);

  // In this order.
  void Start();
  /// All is mended.
  void Settle();
  /// Whether a job was accepted since then.
  bool IsServed() const { return !plan_.IsOn() || watch_.acceptances() > accepted_when_settled_; }
  /// For the judge of an outage.
  void AddProgressCounters(std::vector<ProgressCounter>* counters) const;
  void Finish();
  /// Reads the jobs, waits until all that are due are finished, reads the dead letters, and judges.
  void BeginEnd();
  /// Empty: that is done.
  const std::string& WhyNotEnded() const { return why_not_ended_; }

 private:
  using Records = std::vector<storage::Record>;

  /// Appends what the partition holds from `offset` on; -1: from its beginning.
  void Read(const server::TopicPartition& where, int64_t offset, Records* records,
            const std::function<void()>& then);
  void ReadJobs(size_t partition);
  void AwaitRest();
  std::string WhyNotAtRest(const std::vector<server::QueueBacklog>& backlogs) const;
  void AwaitRemadeJobs();
  void Judge();

  ClientContext& context_;
  Cluster& cluster_;
  const QueuePlan& plan_;
  Random random_;
  Routes routes_;
  QueueWatch watch_;
  JobFeeder feeder_;
  RemadeJobs remade_;
  std::vector<std::unique_ptr<JobWorker>> workers_;
  uint64_t accepted_when_settled_ = 0;
  std::vector<Records> jobs_;  // of each partition
  Records letters_;
  Records remade_jobs_;
  std::string why_not_ended_;
};

}  // namespace jangada::sim
