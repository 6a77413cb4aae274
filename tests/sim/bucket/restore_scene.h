// RestoreScene: the last part of a run with a bucket. A new cluster of any size is restored from
// it, while its nodes are killed and the bucket fails, and is then judged (restored_state.h). By
// BucketPlan::Restore:
//
//   kAfterDisaster  from the bucket as it was at some moment of the faults, when all disks were
//   lost kAfterShutdown  the original is switched off, and starts again later; it must write
//   nothing kRehearsal      beside the running original; the new cluster must write nothing
//
// The programs of chain.h then run to their end. A cluster that has taken the backup over must
// complete it, sweep it, and find it sound. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "jangada/v1/backup.pb.h"
#include "tests/sim/bucket/chain.h"
#include "tests/sim/bucket/director.h"
#include "tests/sim/bucket/point_watch.h"

namespace jangada::sim {

class RestoreScene {
 public:
  /// The bucket knows the new cluster's nodes by their ids plus this.
  static constexpr int kFirstNewClient = 100;

  struct Original {  // all outlive the scene
    ClientContext& context;
    Cluster& cluster;
    Nemesis& nemesis;
    BackupModel& model;
    PointWatch& points;
    LostObjects& lost;
  };

  RestoreScene(const Original& original, Random random) : original_(original), random_(random) {}

  /// The bucket holds a restore point now. The disaster strikes at one of these moments.
  void OfferDisaster();
  void OnWrite(int client, const std::string& key);
  Status Play();

 private:
  void EndOriginal();
  Status FoundCluster();
  /// Of the newest moment, or after a disaster perhaps of an earlier one.
  Result<v1::RestorePlan> Plan();
  Status Restore(const v1::RestorePlan& plan);
  void Disturb(int times);
  Status RunChain(const v1::RestorePlan& plan);
  Status GoOnAsOwner();
  Status AwaitWholeTransactions();

  const Original original_;
  World& world_ = original_.cluster.world();
  SimBucket& bucket_ = original_.cluster.bucket();
  const BucketPlan::Restore kind_ = original_.context.swarm.bucket.restore;
  Random random_;

  Objects at_disaster_;
  int64_t disaster_ms_ = 0;  // 0: there was none
  uint64_t offers_ = 0;
  bool is_disturbed_ = false;
  bool has_new_owner_ = false;

  Swarm swarm_;  // of the new cluster
  std::unique_ptr<Cluster> cluster_;
  std::unique_ptr<Director> director_;
  std::optional<ClientContext> clients_;
  std::optional<Chain> chain_;
};

}  // namespace jangada::sim
