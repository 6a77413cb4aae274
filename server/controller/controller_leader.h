// ControllerLeader: what a node does while it leads group 0. It turns requests into records
// (checked against its metadata, which is current there; Apply checks again) and does the
// maintenance: bootstraps the cluster, adds nodes to group 0, empties removed nodes and forgets
// them, fills up partitions, purges the trash. But for Newcomers, all that it knows is in the
// metadata, in group 0's status and in liveness, so that a new leader just goes on. Runs on group
// 0's shard.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "base/random.h"
#include "server/controller/controller.h"
#include "server/controller/controller_members.h"
#include "server/controller/newcomers.h"
#include "server/controller/placement.h"
#include "server/controller/records.h"
#include "server/controller/requests.h"
#include "server/controller/transfer_backoff.h"

namespace jangada::server {

class ControllerLeader {
 public:
  /// Partitions changed by one record of a maintenance task.
  static constexpr size_t kChangesPerRecord = 100;

  ControllerLeader(const Controller::Options& options, const Controller::Context& context,
                   ControllerGroup& group, ControllerMachine& machine);

  /// Answers once the request's record is applied here; kNotLeader where group 0 is not led.
  void Handle(const request::Request& request, Callback<request::Answer> done);

  /// Answers the metadata's version once it is confirmed that this replica leads. Writes nothing.
  void ReadBarrier(Callback<request::Answer> done);

  /// One look at what is to do; starts at most one record and one step of group 0's membership.
  /// `news`: something changed. Otherwise it is time to look again, also at what failed before.
  void DoMaintenance(bool news);

 private:
  struct State {
    bool task_under_way = false;
    bool task_failed = false;
    bool membership_change_under_way = false;
    bool upgrade_under_way = false;
    std::list<Assignment> assignments_under_way;  // proposed and not applied
    raft::Position overdue;  // the end of the log when a proposal last timed out
  };

  // topic_requests.cc
  Status CheckRoomFor(size_t partitions) const;
  Result<record::Body> Plan(const request::CreateTopic& request) const;
  Result<record::Body> Plan(const request::CreateGroupsTopic& request) const;
  Result<record::Body> Plan(const request::CreateTransactionsTopic& request) const;
  Result<record::Body> PlanInternalTopic(const char* name, TopicKind kind, const Uuid& id,
                                         int32_t partitions) const;
  Result<record::Body> Plan(const request::DeleteTopic& request) const;
  Result<record::Body> Plan(const request::EraseTopic& request) const;
  Result<record::Body> Plan(const request::UndeleteTopic& request) const;
  Result<record::Body> Plan(const request::PurgeTopic& request) const;
  Result<record::Body> Plan(const request::CreatePartitions& request) const;
  Result<record::Body> PlanPartitions(const TopicInfo& topic,
                                      const request::CreatePartitions& request) const;
  Result<record::Body> Plan(const request::AlterTopicConfigs& request) const;
  Result<record::Body> Plan(const request::StartCompaction& request) const;
  Result<record::Body> Plan(const request::MovePartition& request) const;

  // mirror_requests.cc
  Result<record::Body> Plan(const request::ChangeMirror& request) const;
  Result<record::Body> PlanFollow(const MirrorChange& follow) const;

  // controller_leader.cc
  std::optional<request::Answer> RefusalUnlessServing() const;
  Status CheckKnowsWhoIsUp() const;
  Result<record::Body> Plan(const request::AllotProducerIds& request) const;
  Result<record::Body> Plan(const request::AddNode& request) const;
  Result<record::Body> Plan(const request::RemoveNode& request) const;
  Result<record::Body> Plan(const request::AlterClusterConfigs& request) const;
  Result<record::Body> Plan(const request::AlterUser& request) const;
  Result<record::Body> Plan(const request::AlterAcls& request) const;
  Result<record::Body> Plan(const request::AlterQuotas& request) const;
  Result<record::Body> Plan(const request::AlterQueue& request) const;
  Result<record::Body> Plan(const request::ChangeBackup& request) const;
  Result<record::Body> Plan(const request::RegisterNode& request) const;
  Result<record::Body> Plan(const request::SettleReplicas& request) const;
  Result<record::Body> Plan(const request::FinalizeUpgrade& request) const;

  using Answered = Callback<request::Answer>;
  void Handle(const request::Request& request, bool confirmed, Answered done);
  Status CheckLogKeepsUp() const;
  void Propose(record::Body body, Callback<Result<int64_t>> done);
  /// The cluster is new, or its data is from an older release. The level is raised before anything
  /// else and without waiting for any node, since nodes refuse peers that do not know it.
  bool MustRaiseLevel() const { return metadata().feature_level < options_.feature_level; }
  bool IsUpgradeDue(const UpgradeView& upgrade) const;
  void FinalizeIfDue();
  std::optional<record::Body> NextPurge();
  std::optional<record::Body> NextTask();
  VoterView LookAtVoters(const raft::RaftStatus& status);
  void AdjustMembership();

  const ClusterMetadata& metadata() const { return *machine_.metadata(); }
  std::vector<Candidate> FitCandidates() const;

  const Controller::Options& options_;
  const Controller::Context context_;
  ControllerGroup& group_;
  ControllerMachine& machine_;
  const int64_t started_us_;  // before that this node could not see whether others live
  std::map<NodeId, int64_t> registered_us_;  // when each member last registered something new
  Random random_;
  int64_t reclaiming_until_us_ = 0;  // see PlanPurge
  Newcomers newcomers_;
  VoterAbsences absences_;
  TransferBackoff transfers_;
  std::shared_ptr<State> state_ = std::make_shared<State>();  // callbacks may outlive this
};

}  // namespace jangada::server
