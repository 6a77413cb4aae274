// JobWorker: a worker of the run's queue. It takes jobs from any partition, and accepts, releases,
// rejects, renews, returns or forgets them, some just as their locks run out and some twice. One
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
  /// From now on it accepts all that it gets, at once.
  void Calm() { is_calm_ = true; }

 private:
  template <class T>
  using AtLeader =
      std::function<void(server::QueueBroker&, QueueWatch::Arrival, Callback<Result<T>>)>;
  template <class T>
  void Ask(const server::TopicPartition& where, AtLeader<T> ask, Done<T> done);

  void Think();
  void Acquire(const server::QueueWorkerRef& worker);
  void Watch(const server::QueueWorkerRef& worker);
  void Work(const server::QueueWorkerRef& worker, server::OffsetRange offsets);
  void Settle(const server::QueueWorkerRef& worker, server::OffsetRange offsets);

  ClientContext& context_;
  Cluster& cluster_;
  QueueWatch& watch_;
  const QueuePlan& plan_;
  Random random_;
  Routes routes_;
  const std::string member_;
  bool is_calm_ = false;
};

}  // namespace jangada::sim
