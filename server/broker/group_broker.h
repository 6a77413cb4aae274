// GroupBroker: the part of the Broker that serves consumer groups (Broker::groups()), and the words
// in which APIs and coordinators speak. A group's coordinator is the leader of one partition of
// the topic `__consumer_offsets`; only its node answers, every other says kNotCoordinator.
//
// Every call may come from any thread, returns at once, and ends in one call of `done`, on an
// unspecified thread, which must not block. Join and Sync are parked until the group is ready.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "server/broker/broker.h"
#include "server/groups/consumer_requests.h"
#include "server/groups/requests.h"

namespace jangada::server {

class GroupBroker {
 public:
  virtual ~GroupBroker() = default;

  /// On any node. The first call of all makes the topic `__consumer_offsets`.
  virtual void FindCoordinator(std::string group, Callback<FoundCoordinator> done) = 0;

  virtual void Join(JoinGroup request, Callback<JoinedGroup> done) = 0;
  virtual void Sync(SyncGroup request, Callback<SyncedGroup> done) = 0;
  virtual void Heartbeat(GroupMembership member, Callback<GroupError> done) = 0;
  virtual void Leave(LeaveGroup request, Callback<LeftGroup> done) = 0;
  /// The one call of a member whose partitions the server assigns. It waits for no other member.
  virtual void Reconcile(ConsumerHeartbeat request, Callback<ConsumerAnswer> done) = 0;

  /// Answered when the offsets are committed to the log and applied.
  virtual void Commit(CommitOffsets request, Callback<OffsetErrors> done) = 0;
  /// The same inside a transaction. An Error is the transaction's: see TransactionBroker.
  virtual void Stage(StageOffsets request, Callback<Result<OffsetErrors>> done) = 0;
  /// Linearizable: everything that was answered before is seen.
  virtual void Fetch(FetchOffsets request, Callback<FetchedOffsets> done) = 0;
  virtual void Delete(DeleteOffsets request, Callback<OffsetErrors> done) = 0;

  virtual void Describe(std::string group, Callback<GroupDescription> done) = 0;
  /// The groups whose coordinator is this node.
  virtual void List(Callback<GroupList> done) = 0;
  virtual void DeleteGroup(std::string group, Callback<GroupError> done) = 0;
};

}  // namespace jangada::server
