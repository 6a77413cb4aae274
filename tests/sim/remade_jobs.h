// RemadeJobs: a second queue, whose topic is deleted and created again while its worker holds jobs.
// The worker accepts the former topic's offsets before it asks for more. Each job of the last topic
// must reach it all the same, with no delivery of its predecessor counted. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class RemadeJobs {
 public:
  RemadeJobs(ClientContext& context, Cluster& cluster, Random random);

  void Start() { Step(); }
  /// It deletes the topic no more.
  void Calm() { is_calm_ = true; }
  /// It only asks for jobs from now on.
  void Finish() { is_finished_ = true; }
  const server::TopicPartition& where() const { return where_; }
  /// Transactions write to the topic too; their records and markers are no jobs.
  bool IsUndeliveredJob(const storage::Record& record) const {
    const std::string value = record.value.value_or("");
    return sent_.contains(value) && !delivered_.contains(value);
  }

 private:
  template <class T>
  void AskAnyNode(std::function<void(server::Broker&, Callback<Result<T>>)> ask);
  void Step();
  void StepLater();
  void Bind();
  void Write();
  void AcceptFormerJobs();
  void Acquire();
  void OnAcquired(const server::AcquiredRecords& acquired);

  ClientContext& context_;
  Cluster& cluster_;
  Random random_;
  Routes routes_;
  const server::TopicPartition where_;
  std::set<std::string> sent_;  // values
  std::set<std::string> delivered_;
  // Of the present topic.
  Uuid topic_id_;
  bool has_written_ = false;
  bool has_accepted_former_ = false;
  bool holds_jobs_ = false;
  bool is_calm_ = false;
  bool is_finished_ = false;
};

}  // namespace jangada::sim
