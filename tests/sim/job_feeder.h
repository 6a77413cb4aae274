// JobFeeder: the producer and the operator of the run's queue. It makes the queue, and then writes
// jobs, of which some are due later. The first job of each partition is due after the run, and must
// hold up no other. By its world's plan it adds a partition, trims, and redrives. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "tests/sim/cluster.h"
#include "tests/sim/queue_watch.h"
#include "tests/sim/routes.h"

namespace jangada::sim {

class JobFeeder {
 public:
  JobFeeder(ClientContext& context, Cluster& cluster, QueueWatch& watch, Random random);

  void Start() { Configure(); }
  /// It only writes from now on.
  void Calm() { is_calm_ = true; }
  void Finish() { is_finished_ = true; }

 private:
  template <class T>
  void AskAnyNode(std::function<void(server::Broker&, Callback<Result<T>>)> ask, Done<T> done);
  /// Unless it has finished by then.
  void After(int64_t most_us, std::function<void()> task);

  void Configure();
  void Bind();
  void AwaitOpen();
  void Feed();
  Bytes MakeBatch(int32_t partition);
  void Operate();
  void Order(server::QueueOrder::Kind kind, Done<Unit> done);

  ClientContext& context_;
  Cluster& cluster_;
  QueueWatch& watch_;
  const QueuePlan& plan_;
  Random random_;
  Routes routes_;
  std::map<int32_t, int64_t> ends_;  // of the partitions that have acknowledged a batch
  int eager_tries_ = 0;
  bool is_calm_ = false;
  bool is_finished_ = false;
};

}  // namespace jangada::sim
