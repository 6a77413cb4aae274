// LocalRecovery: the real Recovery: asks the controller's services and all shards of this node.
#pragma once

#include <functional>

#include "server/broker/recovery.h"
#include "server/broker/replica_manager.h"
#include "server/node/controller_services.h"
#include "server/node/identity/saved_identity.h"
#include "server/node/upkeep/copy_checker.h"

namespace jangada::server {

class LocalRecovery final : public Recovery {
 public:
  struct Context {  // all outlive it
    NodeId self;
    const SavedIdentity& identity;
    ReplicaManager& replicas;
    std::function<ClusterMetadataPtr()> metadata;  // any thread
    const storage::DamageTable& damage;
    CopyChecker& checker;
    /// nullptr: this node has not found its cluster, or stops. On the controller's executor.
    std::function<ControllerServices*()> controller_services;
  };

  explicit LocalRecovery(Context context) : context_(std::move(context)) {}

  void Survey(Callback<Result<NodeSurvey>> done) override;
  void ContinueAlone(const server::ContinueAlone& order, Callback<Status> done) override;
  void AbortTransactions(GroupId coordinator, std::vector<GroupId> participants,
                         Callback<Result<size_t>> done) override;
  void CheckReplica(GroupId group, uint64_t first, uint64_t last,
                    Callback<Result<uint64_t>> done) override;
  void GiveUpLost(GroupId group, const LostRange& range, Callback<Status> done) override;
  void PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                     Callback<Status> done) override;

 private:
  Executor& executor() { return context_.replicas.controller_host().shard(); }

  const Context context_;
};

}  // namespace jangada::server
