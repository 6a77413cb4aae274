// JobWorker: a worker of the run's queue. It takes jobs from any partition, and accepts, releases,
// rejects, renews, returns or forgets them, some just as their locks run out and some twice. It
// works on many at once. Some jobs always fail, and some take longer than a restart. Half of the
// workers stand for gRPC's: they name their deliveries, and their locks move with the leader. One
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "tests/sim/cluster.h"
#include "tests/sim/queue_watch.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class JobWorker {
 public:
  JobWorker(ClientContext& context, Cluster& cluster, QueueWatch& watch, Random random);

  void Start() { Think(); }
  /// From now on it accepts all jobs that can succeed, at once.
  void Calm() { is_calm_ = true; }

 private:
  /// Neighbouring jobs of one kind.
  struct Task {
    server::QueueWorkerRef worker;
    server::AcquiredRange range;
    QueueWatch::Kind kind = QueueWatch::Kind::kOrdinary;
    int64_t began_us = 0;
  };
  template <class T>
  using AtLeader =
      std::function<void(server::QueueBroker&, QueueWatch::Arrival, Callback<Result<T>>)>;
  template <class T>
  void Ask(const server::TopicPartition& where, AtLeader<T> ask, Done<T> done);

  void Think();
  void Acquire(const server::QueueWorkerRef& worker);
  void Watch(const server::QueueWorkerRef& worker);
  void Begin(const server::QueueWorkerRef& worker, const server::AcquiredRange& range);
  void Work(const Task& task);
  server::Acknowledgement Decide(const Task& task);
  void Settle(const Task& task);

  ClientContext& context_;
  Cluster& cluster_;
  QueueWatch& watch_;
  const QueuePlan& plan_;
  Random random_;
  Routes routes_;
  const std::string member_;
  const int64_t stream_ = random_.Chance(1, 2) ? 1 : 0;
  bool is_calm_ = false;
};

}  // namespace jangada::sim
