// What the parts of the backup use of their node. Unless they say otherwise they run on `home`, the
// controller's executor, and live until it has stopped.
#pragma once

#include <cstdint>
#include <functional>

#include "server/broker/local_broker.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

/// For the controller to confirm that the metadata is current.
inline constexpr int64_t kBarrierUs = 10'000'000;

struct Context {  // all outlive the parts
  bucket::Bucket& bucket;
  Executor& home;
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
  int64_t NowMs() const { return date.NowMs(home); }

  /// `done`, called from any thread, runs on `home`.
  template <class T>
  Callback<T> AtHome(Callback<T> done) const {
    return [&executor = home, done = std::move(done)](T value) mutable {
      executor.Post(
          [value = std::move(value), done = std::move(done)]() mutable { done(std::move(value)); });
    };
  }
  void Submit(BackupChange change, Callback<Status> done) const {
    broker.Submit(request::ChangeBackup{{}, std::move(change)}, AtHome(std::move(done)));
  }
};

}  // namespace jangada::server::backup
