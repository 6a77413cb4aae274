// LocalGroups: consumer groups on this node. Finds the shard of `__consumer_offsets` that keeps a
// group, posts the call to it, and answers kNotCoordinator where the group is coordinated
// elsewhere. Makes that topic when a coordinator is asked for and there is none. Any thread.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "server/broker/group_broker.h"
#include "server/broker/internal_topic.h"
#include "server/broker/replica_manager.h"
#include "server/cluster/metadata_cache.h"
#include "server/cluster/partition_leaders.h"

namespace jangada::server {

/// The Raft group that keeps a consumer group; nullopt while there is no such topic.
std::optional<GroupId> OffsetsShardOf(const ClusterMetadata& metadata, const std::string& group);

class LocalGroups final : public GroupBroker {
 public:
  struct Context {  // all outlive the groups
    Broker& broker;
    ReplicaManager& replicas;
    const PartitionLeaders& leaders;
    const MetadataCache& metadata;
    /// See Controller::AwaitCurrentMetadata.
    std::function<void(int64_t timeout_us, Callback<Status> done)> await_current_metadata;
    int32_t partitions = 16;  // of the topic, if it is to be made
  };

  explicit LocalGroups(const Context& context);

  void FindCoordinator(std::string group, Callback<FoundCoordinator> done) override;
  void Join(JoinGroup request, Callback<JoinedGroup> done) override;
  void Sync(SyncGroup request, Callback<SyncedGroup> done) override;
  void Heartbeat(GroupMembership member, Callback<GroupError> done) override;
  void Leave(LeaveGroup request, Callback<LeftGroup> done) override;
  void Reconcile(ConsumerHeartbeat request, Callback<ConsumerAnswer> done) override;
  void Commit(CommitOffsets request, Callback<OffsetErrors> done) override;
  void Stage(StageOffsets request, Callback<Result<OffsetErrors>> done) override;
  void Fetch(FetchOffsets request, Callback<FetchedOffsets> done) override;
  void Delete(DeleteOffsets request, Callback<OffsetErrors> done) override;
  void Describe(std::string group, Callback<GroupDescription> done) override;
  void List(Callback<GroupList> done) override;
  void DeleteGroup(std::string group, Callback<GroupError> done) override;

 private:
  /// Runs `call(coordinator, done)` on the shard that owns it, or answers why it cannot.
  template <class Answer, class Call>
  void OnCoordinator(const std::string& group, Callback<Answer> done, Call call);
  FoundCoordinator KnownCoordinator(const std::string& group) const;

  const Context context_;
  InternalTopic topic_;
};

}  // namespace jangada::server
