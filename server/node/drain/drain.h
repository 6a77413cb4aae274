// Drain: while a node is drained, by an operator or because it stops, each group that it leads is
// handed to the voter that is furthest, so that clients notice a redirect instead of an outage. The
// node may still be elected, since it may be the only one that can win; it then hands over again.
// Runs on group 0's shard.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "server/broker/broker.h"
#include "server/broker/maintenance.h"
#include "server/node/controller_services.h"
#include "server/node/peers/status_publisher.h"

namespace jangada::server {

class Drain {
 public:
  struct Context {  // all outlive the drain
    Executor& executor;
    ReplicaManager& replicas;
    Broker& broker;
    StatusPublisher& publisher;
    /// nullptr: the node has not found its cluster yet, or is closed.
    std::function<ControllerServices*()> controller_services;
  };
  /// Of a stop. To stop earlier is safe, only slower for clients.
  static constexpr int64_t kPatienceUs = 5'000'000;

  explicit Drain(Context context) : context_(std::move(context)) {}

  /// A node that stops stays drained.
  void Set(bool drained);
  /// A leader without a bucket uploads nothing, and cannot serve tiered records. So such a node
  /// hands its groups to nodes that have one, if the cluster has a backup. A node with a bad link
  /// hands them to nodes with a good one. Call it about once a second.
  void HandOverIfUnfit();
  /// May the node stop now?
  void Check(Callback<Result<StopVerdict>> done);
  /// Drains for good. `done` once the other nodes can go on alone, as far as waiting helps, or
  /// patience has ended.
  void BeforeStop(Callback<> done);

 private:
  /// The live nodes that are to get no leadership.
  std::vector<NodeId> UnfitNodes(bool avoid_bad_links) const;
  /// `done` gets the number of groups that are still led here though another node could.
  void HandOver(bool try_now, std::vector<NodeId> unfit, Callback<size_t> done);
  void KeepHandingOver(uint64_t attempt);
  void AwaitHandOver(int64_t deadline_us, Callback<> done);
  void RunCheck(int64_t patience_us, int64_t limit_us, Callback<StopVerdict> done);

  const Context context_;
  bool drained_ = false;
  bool stopping_ = false;
  Executor::TimerId timer_ = 0;
};

}  // namespace jangada::server
