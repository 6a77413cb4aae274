// What the parts of the backup use of their node. Unless they say otherwise they run on the
// controller's executor, and live until it has stopped.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/posted_to.h"
#include "server/broker/local_broker.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

/// For the controller to confirm that the metadata is current.
inline constexpr int64_t kBarrierUs = 10'000'000;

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

  storage::ObjectStore& store() const { return bucket.store(); }
  int64_t NowMs() const { return date.NowMs(executor); }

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
