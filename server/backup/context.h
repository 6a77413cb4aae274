// What the parts of the backup use of their node. Unless they say otherwise they run on the
// controller's executor, and live until it has stopped.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/posted_to.h"
#include "server/broker/local_broker.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

/// For the controller to confirm that the metadata is current.
inline constexpr int64_t kBarrierUs = 10'000'000;

struct NodeAnswer {
  NodeId node;
  Result<Bytes> bytes;

  /// Into a Protobuf message. False: the node did not answer, or its answer cannot be read.
  bool ParseInto(auto* message) const {
    return bytes.ok() && message->ParseFromArray(bytes->data(), static_cast<int>(bytes->size()));
  }
};

struct Context {  // all outlive the parts
  bucket::Bucket& bucket;
  Executor& executor;
  ReplicaManager& replicas;
  LocalBroker& broker;
  Transport& transport;
  const MetadataCache& metadata;
  const ClusterClock& date;
  Workers* workers = nullptr;
  /// The metadata holds all that was decided before this node started.
  std::function<bool()> is_current = {};
  std::function<bool()> leads_controller = {};
  /// Makes a call at all nodes, also at this one.
  std::function<void(const PeerCall&, Callback<std::vector<NodeAnswer>>)> call_nodes = {};
  /// The metadata as all of this node's log of the controller has it, committed or not.
  std::function<void(Callback<Result<ClusterMetadataPtr>>)> foresee_metadata = {};

  storage::ObjectStore& store() const { return bucket.store(); }
  int64_t NowMs() const { return date.NowMs(executor); }

  /// Status warns of a backup that is further behind.
  int64_t AllowedLagMs() const {
    constexpr int64_t kLeastMs = 60'000;
    constexpr int64_t kRounds = 6;
    return std::max(kLeastMs, kRounds * bucket.config().interval_ms);
  }

  /// Commits a change of the backup's state in the controller's log.
  void Submit(BackupChange change, Callback<Status> done) const {
    broker.Submit(request::ChangeBackup{{}, std::move(change)},
                  PostedTo(executor, std::move(done)));
  }
  /// Ends once this node's metadata holds all that was decided before the call.
  void AwaitCurrentMetadata(Callback<Status> done) const {
    broker.AwaitCurrentMetadata(kBarrierUs, PostedTo(executor, std::move(done)));
  }
};

}  // namespace jangada::server::backup
