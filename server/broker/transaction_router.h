// TransactionRouter: carries the calls between the coordinators of transactions and their
// participants, to the shard of this node that leads the other side, or as a PeerCall to the node
// that does. What a shard has to say in one turn about one transaction leaves in one call a node.
#pragma once

#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/broker/broker.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"
#include "server/transactions/coordinator.h"

namespace jangada::server {

/// The Raft group that keeps a transactional id; nullopt while there is no such topic.
std::optional<GroupId> ShardOfTransactionalId(const ClusterMetadata& metadata, std::string_view id);
Error NotCoordinator();

class TransactionRouter final : public transactions::CoordinatorHost {
 public:
  struct Context {  // all outlive the router
    Broker& broker;
    ReplicaManager& replicas;
    const PartitionLeaders& leaders;
    const MetadataCache& metadata;
    Transport& transport;
  };

  explicit TransactionRouter(const Context& context);

  // On the shard of the group `from`.
  void Ask(GroupId from, TransactionQuestion question, Callback<Result<Admission>> done) override;
  void End(GroupId from, GroupId participant, const TransactionEnd& end,
           Callback<bool> done) override;
  void AllotProducerId(GroupId from, Callback<Result<int64_t>> done) override;

  // Any thread; `done` on an unspecified one.
  ClusterMetadataPtr metadata() const override { return context_.metadata.Get(); }
  static bool IsCall(const PeerCall& call);
  void AnswerPeer(const PeerCall& call, Callback<Result<Bytes>> reply);
  /// Of a coordinator on this node.
  void AskHere(TransactionQuestion question, std::vector<GroupId> participants,
               Callback<Result<Admission>> done);

 private:
  template <class Answer>
  struct Gathered {
    std::vector<GroupId> participants;
    std::vector<Callback<Answer>> dones;  // in the same order
  };
  /// What one shard has gathered in its present turn. Owned by that shard.
  struct Outbox {
    std::map<TransactionQuestion, Gathered<Result<Admission>>> questions;
    std::map<std::pair<NodeId, TransactionEnd>, Gathered<bool>> ends;
  };
  /// The places, among the participants of a call, of those where the marker is committed.
  using Ended = std::vector<size_t>;

  Executor& ShardOf(GroupId group) const { return context_.replicas.HostOf(group).shard(); }
  /// It leaves at the end of the turn.
  Outbox& OpenOutbox(GroupId from);
  void SendQuestion(const TransactionQuestion& question, std::vector<GroupId> participants,
                    Callback<Result<Admission>> done);
  void SendEnd(NodeId node, const TransactionEnd& end, std::vector<GroupId> participants,
               Callback<Ended> done);
  void EndHere(const TransactionEnd& end, const std::vector<GroupId>& participants,
               Callback<Ended> done);

  const Context context_;
  std::map<const Executor*, Outbox> outboxes_;  // its keys are constant after construction
};

}  // namespace jangada::server
