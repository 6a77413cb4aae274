// PartitionFinder: finds the partitions of one ProduceStream's requests. A request for a topic or
// a partition that this node does not know waits here for a moment, since another node may just
// have created it. Other requests pass it, but never one for the same partition.
// One thread at a time calls Find; a timer answers the requests that wait.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>

#include "base/callback.h"
#include "base/result.h"
#include "jangada/v1/log.pb.h"
#include "server/broker/broker.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {

class PartitionFinder : public std::enable_shared_from_this<PartitionFinder> {
 public:
  /// Must not call the finder.
  using Done = Callback<v1::ProduceRequest&, const Result<int32_t>&>;

  /// Both must live until the last `done` has run.
  PartitionFinder(const Broker& broker, const CallScope& scope) : broker_(broker), scope_(scope) {}

  /// As PartitionFor. Before it returns, it answers the waiting requests whose partitions are known
  /// by now, so the caller may append this one without overtaking them.
  Result<int32_t> Find(const v1::ProduceRequest& request, uint64_t turn);
  static bool IsUnknown(const Result<int32_t>& found) {
    return !found.ok() && found.error().code == ErrorCode::kUnknownTopic;
  }
  /// For a request whose partition IsUnknown. The caller bounds how many wait.
  void Await(v1::ProduceRequest request, uint64_t turn, Done done);

 private:
  struct Waiting {
    v1::ProduceRequest request;
    uint64_t turn = 0;
    TimePoint since;
    Done done;
  };

  // These REQUIRE: mutex_ is held.
  void AnswerKnown(const ClusterMetadataPtr& metadata);
  void AnswerOrKeep(Waiting one, const ClusterMetadata& metadata);
  void StartTimer();

  void OnTimer();

  const Broker& broker_;
  const CallScope& scope_;

  std::mutex mutex_;             // held while a `done` runs, which keeps the order
  std::deque<Waiting> waiting_;  // oldest first
  ClusterMetadataPtr tried_;     // null, or metadata that knows none of them
  bool timer_runs_ = false;
};

}  // namespace jangada::server::grpc_api
