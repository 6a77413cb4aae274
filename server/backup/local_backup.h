// LocalBackup: the backup on one node. It polls its parts, reports on them, and serves
// operators. A node without a bucket has one too, which only says so.
//
// Threads: the BackupAdmin calls and AnswerPeer from any; the rest on the controller's executor.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "base/timer.h"
#include "server/backup/backup_admin.h"
#include "server/backup/missing_bucket.h"
#include "server/broker/local_broker.h"

namespace jangada::server {

namespace bucket {
class Bucket;
}
namespace backup {
struct NodeAnswer;
}

class LocalBackup final : public BackupAdmin {
 public:
  struct NodeParts {         // all outlive the backup
    bucket::Bucket* bucket;  // null: the node has none
    ReplicaManager& replicas;
    LocalBroker& broker;
    Transport& transport;
    const MetadataCache& metadata;
    const ClusterClock& date;
    Workers* workers;
    std::function<bool()> is_current;  // see backup::Context
    std::function<bool()> leads_controller;
    std::function<void(Callback<Result<ClusterMetadataPtr>>)> foresee_metadata;
    bool is_disabled = false;  // the node has no bucket on purpose
  };

  explicit LocalBackup(NodeParts node);
  ~LocalBackup() override;

  /// Once the metadata is current.
  void Start();
  /// Begins nothing more, and answers the operators who wait.
  void Stop();
  void OnMetadata(const ClusterMetadata& before, const ClusterMetadata& now);

  static bool IsCall(const PeerCall& call);
  void AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply);

  // BackupAdmin
  void Describe(Callback<Result<v1::DescribeBackupResponse>> done) override;
  void PlanRestore(v1::PlanRestoreRequest request, Callback<Result<v1::RestorePlan>> done) override;
  void ApplyRestore(v1::ApplyRestoreRequest request, std::string token_key,
                    Callback<Result<v1::ApplyRestoreResponse>> done) override;
  void TakeOver(v1::TakeOverBackupRequest request,
                Callback<Result<v1::TakeOverBackupResponse>> done) override;
  void Erase(Callback<Result<v1::EraseBackupResponse>> done) override;
  void Verify(v1::VerifyBackupRequest request, Callback<Result<v1::Verification>> done) override;
  v1::NodeBackup Report() const override;

 private:
  struct Parts;

  /// Runs `serve(done)` on the executor, if the node has a bucket. Stop answers it if it has not.
  template <class T>
  void Serve(Callback<Result<T>> done, Callback<Callback<Result<T>>> serve);
  void Tick();
  void ArmTimer(int64_t delay_us);
  void MakeReport(Callback<v1::NodeBackup> done);
  void AdvanceWatermark(const Bytes& request, Callback<Result<Bytes>> reply);
  void Repair(const Bytes& request);
  void CallNodes(const PeerCall& call, Callback<std::vector<backup::NodeAnswer>> done);
  void AskNodes(Callback<std::vector<v1::NodeBackup>> done);

  const NodeParts node_;
  Executor& executor_;
  std::unique_ptr<Parts> parts_;  // null without a bucket
  backup::MissingBucket missing_{executor_};

  bool is_started_ = false;
  bool is_stopped_ = false;
  Timer timer_{executor_};
  int64_t round_at_us_ = 0;
  std::map<uint64_t, Callback<>> operators_;  // each answers one that waits with kShuttingDown
  uint64_t last_operator_ = 0;

  mutable std::mutex report_mutex_;
  v1::NodeBackup report_;  // guarded by report_mutex_
};

}  // namespace jangada::server
