#include "server/controller/reconciler.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/log.h"
#include "server/cluster/fields.h"
#include "server/controller/membership_driver.h"
#include "server/controller/nodes.h"
#include "server/controller/transfer_backoff.h"

namespace jangada::server {
namespace {

using TopicPtr = std::shared_ptr<const TopicInfo>;

constexpr const char* kExcludedMethod = "reconciler.excluded";
constexpr int64_t kExcludedTimeoutUs = 2'000'000;
/// Replicas that are no longer wanted here are looked at in every so many rounds.
constexpr uint64_t kRetiredEveryRounds = 4;
/// A preferred leader whose disk was full must have had space for this long: what it leads fills
/// it.
constexpr int64_t kHadRoomUs = 60'000'000;
/// Producers wait during a transfer until its target has everything, so a preferred leader takes
/// over when it is no more than this behind the majority. Each miss allows a little more, so that
/// one on a slow line gets its turn, too.
constexpr int64_t kReturnLagUs = 20'000;
constexpr int64_t kReturnLagStepUs = 5'000;
/// A leadership is not given back before clients have seen it. Readers leave a dead follower only
/// when the leader changes. And if librdkafka hears of the return while it still moves to the new
/// leader, it stays there for good.
constexpr int64_t kShortestLeadershipUs = 5'000'000;

/// A round grows with the node's replicas, so that thousands of leaderships are back in seconds.
constexpr size_t kReplicasPerTransfer = 64;
constexpr size_t kMostTransfersPerRound = 256;
constexpr size_t kReplicasPerStep = 16;
/// Of a throttled copy: renewed in each round, and soon over once the throttle is lifted.
constexpr int64_t kThrottleLeaseUs = 3'000'000;

}  // namespace

struct Reconciler::Impl : std::enable_shared_from_this<Reconciler::Impl> {
  Impl(const Options& options, const Context& context, std::vector<GroupId> on_disk)
      : options(options), context(context), on_disk(on_disk.begin(), on_disk.end()) {}

  // Constant after construction.
  const Options options;
  const Context context;

  // Owned by the executor.
  ClusterMetadataPtr metadata = std::make_shared<const ClusterMetadata>();
  bool acted = false;           // on some metadata
  std::set<GroupId> on_disk;    // data here, not running: no metadata has told its topic yet
  std::set<GroupId> running;    // commanded to start
  std::set<GroupId> led;        // led here
  std::set<GroupId> unsettled;  // led here, perhaps not with the desired members
  std::set<GroupId> to_return;  // led here, preferred leader elsewhere
  std::set<GroupId> retired;    // running here, not desired here
  std::set<GroupId> dropped;    // erased here, or about to be, and partitions still
  std::set<GroupId> busy;       // a question or a step of the group is under way
  GroupId last_looked_at;       // unsettled groups take turns
  GroupId last_returned;        // leaderships of other nodes, too
  GroupId last_given_away;      // led groups, too, while there is no space
  std::map<NodeId, int64_t> last_full_us;   // of preferred leaders
  std::map<GroupId, int64_t> misses;        // of to_return: see kReturnLagUs
  std::map<GroupId, int64_t> led_since_us;  // of led
  TransferBackoff transfers;
  uint64_t rounds = 0;
  Executor::TimerId timer = 0;
  bool stopped = false;

  void ArmTimer();
  void Round();
  void ThrottleCopies();

  // metadata -> replicas
  void OnMetadata(ClusterMetadataPtr next);
  void ReconcileTopic(const TopicPtr& before, const TopicPtr& topic);
  void ReconcilePartition(const PartitionInfo& partition, const TopicPtr& topic);
  bool MayFound(const PartitionInfo& partition) const;
  void DropGroup(GroupId group);
  void SortLed(GroupId group);

  // steps of groups led here
  using OnStatus = void (Impl::*)(GroupId, const std::optional<raft::RaftStatus>&);
  void AskInTurns(const std::set<GroupId>& groups, GroupId* last, OnStatus on_status);
  void OnUnsettledStatus(GroupId group, const std::optional<raft::RaftStatus>& status);
  void OnSettled(GroupId group, const PartitionInfo& partition);
  void ReturnLeaderships();
  void ReturnIfClose(GroupId group, NodeId preferred, std::optional<raft::Index> goal,
                     const std::optional<raft::RaftStatus>& status);
  void OnStatusWithoutRoom(GroupId group, const std::optional<raft::RaftStatus>& status);
  void HandOver(GroupId group, const std::vector<NodeId>& candidates,
                const std::optional<raft::RaftStatus>& status);
  void Transfer(GroupId group, NodeId to);

  // the end of replicas that are not wanted here
  void LookAtRetired();
  void OnRetiredStatus(GroupId group, const std::optional<raft::RaftStatus>& status);
  void AskIfExcluded(GroupId group, NodeId whom);
  void OnExcludedAnswer(GroupId group, const Result<Bytes>& reply);
  bool MayErase(GroupId group) const;

  bool IsPartition(GroupId group) const { return metadata->FindGroup(group) != nullptr; }
  int64_t Now() const { return context.executor.NowUs(); }

  /// A callback that runs `method` on this Impl with `args`, unless it is gone or stopped.
  template <class... Bound, class... Args>
  auto Then(void (Impl::*method)(Bound...), Args... args) {
    return [weak = weak_from_this(), method, args...](auto&& result) {
      auto self = weak.lock();
      if (self && !self->stopped) ((*self).*method)(args..., result);
    };
  }
  /// The end of a step of `group`: errors are logged, the next round looks again.
  void OnStepDone(GroupId group, const char* step, const Status& status);
};

void Reconciler::Impl::ArmTimer() {
  timer = context.executor.After(options.round_us, [weak = weak_from_this()] {
    if (auto self = weak.lock(); self && !self->stopped) self->Round();
  });
}

void Reconciler::Impl::Round() {
  ++rounds;
  ThrottleCopies();
  const bool has_room = context.host.HasRoom();
  if (has_room || rounds % 2 == 0) {  // what is led and unsettled must be asked for both
    AskInTurns(unsettled, &last_looked_at, &Impl::OnUnsettledStatus);
  } else {
    AskInTurns(led, &last_given_away, &Impl::OnStatusWithoutRoom);
  }
  if (has_room) ReturnLeaderships();
  if (rounds % kRetiredEveryRounds == 0) LookAtRetired();
  ArmTimer();
}

void Reconciler::Impl::ThrottleCopies() {
  for (const auto& [group, rate] : ThrottledCopyRates(*metadata, options.self, led))
    context.host.LimitCopyRate(group, rate, kThrottleLeaseUs);
}

// ---- metadata -> replicas ----

void Reconciler::Impl::OnMetadata(ClusterMetadataPtr next) {
  const NodeInfo* self = next->FindNode(options.self);
  if (self == nullptr || self->disk_id != context.settle.disk_id()) return;
  if (next->version < context.settle.replay_until()) return;
  const ClusterMetadataPtr before = std::exchange(metadata, std::move(next));

  // A topic is recognised by its first group: in and out of the trash its name does not tell.
  std::vector<TopicPtr> changed;
  const auto on_change = [&](const TopicPtr* old, const TopicPtr* now) {
    if (now != nullptr) changed.push_back(*now);
    if (old == nullptr || IsPartition((*old)->partitions.front().group)) return;
    for (const PartitionInfo& partition : (*old)->partitions) DropGroup(partition.group);
  };
  metadata->topics.VisitChangesSince(before->topics, on_change);
  metadata->trash.VisitChangesSince(before->trash, on_change);
  for (const TopicPtr& topic : changed) {
    ReconcileTopic(before->FindTopicOfGroup(topic->partitions.front().group), topic);
  }
  // What is on disk and in no topic was deleted, unless this metadata is too old to know of it.
  const auto unknown = on_disk.lower_bound(GroupId(metadata->next_group));
  for (const GroupId group : std::vector<GroupId>(on_disk.begin(), unknown)) {
    if (!IsPartition(group)) DropGroup(group);
  }
  if (!std::exchange(acted, true)) ThrottleCopies();  // a replica may lead before the next round
}

void Reconciler::Impl::ReconcileTopic(const TopicPtr& before, const TopicPtr& topic) {
  const bool same_topic = before && before->id == topic->id;
  const bool new_configs =
      same_topic && (before->configs != topic->configs || before->name != topic->name ||
                     before->deleted_at_ms != topic->deleted_at_ms ||
                     before->compacts != topic->compacts || before->mirror != topic->mirror);
  for (const PartitionInfo& partition : topic->partitions) {
    const auto number = static_cast<size_t>(partition.partition);
    const bool known = same_topic && number < before->partitions.size();
    if (!known || before->partitions[number] != partition) ReconcilePartition(partition, topic);
    if (new_configs && running.contains(partition.group)) {
      context.host.UpdateConfig(partition.group, topic);
    }
  }
}

void Reconciler::Impl::ReconcilePartition(const PartitionInfo& partition, const TopicPtr& topic) {
  const GroupId group = partition.group;
  const bool wanted = Contains(partition.replicas, options.self);
  if (!running.contains(group)) {
    const bool exists = on_disk.erase(group) > 0;
    const bool bootstraps = !exists && MayFound(partition);
    if (!exists && !wanted && !bootstraps) return;
    running.insert(group);
    context.host.StartPartition(partition, topic, bootstraps);
  }
  if (wanted) {
    retired.erase(group);
  } else {
    retired.insert(group);
  }
  if (led.contains(group)) SortLed(group);
}

/// Whoever was to be among its first voters and never heard of it has voted for nobody yet, and the
/// others may need its vote, however often the replicas were changed meanwhile: without it, the
/// group may never have a leader that could carry out the change. What voted and was erased
/// bootstraps nothing, nor does a disk that came in place of one that may have voted.
bool Reconciler::Impl::MayFound(const PartitionInfo& partition) const {
  const bool may_be_member =
      Contains(partition.replicas, options.self) || Contains(partition.leaving, options.self);
  return may_be_member && Contains(partition.first_voters, options.self) &&
         !dropped.contains(partition.group) &&
         partition.group >= metadata->FindNode(options.self)->first_group;
}

void Reconciler::Impl::DropGroup(GroupId group) {
  led.erase(group);
  unsettled.erase(group);
  to_return.erase(group);
  misses.erase(group);
  led_since_us.erase(group);
  transfers.Forget(group);
  retired.erase(group);
  const bool here = running.erase(group) + on_disk.erase(group) > 0;
  if (here) context.host.ErasePartition(group);
  if (here && IsPartition(group)) {
    dropped.insert(group);
  } else {
    dropped.erase(group);
  }
}

/// Where a group that is led here has to be looked at.
void Reconciler::Impl::SortLed(GroupId group) {
  unsettled.insert(group);
  const PartitionInfo* partition = metadata->FindGroup(group);
  if (partition != nullptr && partition->replicas.front() != options.self) {
    to_return.insert(group);
  } else {
    to_return.erase(group);
  }
}

// ---- groups led here ----

/// Some of `groups`, which take turns: `last` is the one asked last.
void Reconciler::Impl::AskInTurns(const std::set<GroupId>& groups, GroupId* last,
                                  OnStatus on_status) {
  const size_t most = std::max(options.steps_per_round, running.size() / kReplicasPerStep);
  size_t left = std::min(most, groups.size());
  auto it = groups.upper_bound(*last);
  for (; left > 0; --left, ++it) {
    if (it == groups.end()) it = groups.begin();
    *last = *it;
    if (!busy.insert(*it).second) continue;
    context.host.QueryStatus(*it, Then(on_status, *it));
  }
}

void Reconciler::Impl::OnUnsettledStatus(GroupId group,
                                         const std::optional<raft::RaftStatus>& status) {
  busy.erase(group);
  const PartitionInfo* partition = metadata->FindGroup(group);
  if (partition == nullptr || !status || !led.contains(group)) return;
  const auto is_live = [this](NodeId node) { return context.liveness.CanVote(node, Now()); };
  MembershipStep step =
      NextMembershipStep(options.self, {partition->replicas, {}}, *status, is_live);
  if (std::holds_alternative<StepNone>(step)) return OnSettled(group, *partition);
  if (auto* propose = std::get_if<StepPropose>(&step)) {
    busy.insert(group);
    context.host.ProposeMembership(group, std::move(propose->target),
                                   Then(&Impl::OnStepDone, group, "change members"));
  } else if (auto* transfer = std::get_if<StepTransfer>(&step)) {
    Transfer(group, transfer->to);
  }
}

void Reconciler::Impl::OnSettled(GroupId group, const PartitionInfo& partition) {
  ClusterConfigChanges marks = UnmarkSettledMoves(*metadata, partition);
  if (partition.leaving.empty() && marks.empty()) {
    unsettled.erase(group);
    return;
  }
  busy.insert(group);  // it stays unsettled until metadata shows that the move has ended
  const auto done = Then(&Impl::OnStepDone, group, "report settled");
  if (partition.leaving.empty()) return context.settle.UnmarkMoves(std::move(marks), done);
  context.settle.ReportSettled(group, partition.revision, done);
}

void Reconciler::Impl::ReturnLeaderships() {
  const size_t most =
      std::max(options.transfers_per_round,
               std::min(running.size() / kReplicasPerTransfer, kMostTransfersPerRound));
  size_t started = 0;
  auto next = to_return.upper_bound(last_returned);
  for (size_t left = to_return.size(); left > 0; --left, ++next) {
    if (started == most) return;
    if (next == to_return.end()) next = to_return.begin();
    const GroupId group = *next;
    const PartitionInfo* partition = metadata->FindGroup(group);
    if (partition == nullptr || unsettled.contains(group) || busy.contains(group)) continue;
    if (Now() - led_since_us[group] <= kShortestLeadershipUs) continue;
    const NodeId preferred = partition->replicas.front();
    // It would hand the partition on again: see Drain::HandOverIfUnfit.
    if (context.liveness.HasBadLink(preferred)) continue;
    if (options.has_bucket && metadata->backup && context.liveness.HasBucket(preferred) == false) {
      continue;
    }
    const bool fit = context.liveness.IsFit(preferred, Now());
    if (fit && !context.liveness.MayLead(preferred, Now())) last_full_us[preferred] = Now();
    const auto full = last_full_us.find(preferred);
    if (!fit || (full != last_full_us.end() && Now() - full->second < kHadRoomUs) ||
        context.liveness.LiveForUs(preferred, Now()) < options.preferred_live_us) {
      continue;
    }
    ++started;
    last_returned = group;
    busy.insert(group);
    context.host.QueryStatus(group, Then(&Impl::ReturnIfClose, group, preferred, std::nullopt));
  }
}

/// Looks twice if need be; `goal` is what was committed at the first look.
void Reconciler::Impl::ReturnIfClose(GroupId group, NodeId preferred,
                                     std::optional<raft::Index> goal,
                                     const std::optional<raft::RaftStatus>& status) {
  busy.erase(group);
  if (!status || !to_return.contains(group) || !IsCaughtUp(*status, preferred)) return;
  const auto peer = std::ranges::find(status->peers, preferred, &raft::PeerStatus::node);
  if (peer->match >= goal.value_or(status->commit)) return HandOver(group, {preferred}, status);
  if (goal) return;
  busy.insert(group);
  const int64_t lag_us =
      std::min(kReturnLagUs + misses[group]++ * kReturnLagStepUs, 2 * options.round_us);
  context.executor.After(lag_us,
                         [weak = weak_from_this(), group, preferred, commit = status->commit] {
                           const auto self = weak.lock();
                           if (!self || self->stopped) return;
                           self->context.host.QueryStatus(
                               group, self->Then(&Impl::ReturnIfClose, group, preferred, commit));
                         });
}

/// A leader whose disk is full refuses every record, though the other replicas may have space.
void Reconciler::Impl::OnStatusWithoutRoom(GroupId group,
                                           const std::optional<raft::RaftStatus>& status) {
  std::vector<NodeId> voters;
  if (status) voters = status->membership.membership.voters;
  if (!voters.empty()) {  // not all groups to the same node
    std::rotate(voters.begin(), voters.begin() + group.value() % voters.size(), voters.end());
  }
  HandOver(group, voters, status);
}

/// To the first of the candidates that can take it now.
void Reconciler::Impl::HandOver(GroupId group, const std::vector<NodeId>& candidates,
                                const std::optional<raft::RaftStatus>& status) {
  busy.erase(group);
  if (!status || status->role != raft::Role::kLeader || !IsFinal(*status)) return;
  const auto can_take = [&](NodeId node) {
    return node != options.self && context.liveness.MayLead(node, Now()) &&
           Contains(status->membership.membership.voters, node) && IsCaughtUp(*status, node);
  };
  const auto to = std::find_if(candidates.begin(), candidates.end(), can_take);
  if (to != candidates.end()) Transfer(group, *to);
}

void Reconciler::Impl::Transfer(GroupId group, NodeId to) {
  if (!transfers.TryBegin(group, to, Now())) return;
  busy.insert(group);
  context.host.TransferLeadership(group, to, Then(&Impl::OnStepDone, group, "hand over"));
}

void Reconciler::Impl::OnStepDone(GroupId group, const char* step, const Status& status) {
  busy.erase(group);
  if (status.ok()) return;
  log::Debug("step refused group={} step=\"{}\" error=\"{}\"", group.value(), step,
             status.error().message);
}

// ---- replicas that are not wanted here ----

void Reconciler::Impl::LookAtRetired() {
  for (const GroupId group : retired) {
    if (!busy.insert(group).second) continue;
    context.host.QueryStatus(group, Then(&Impl::OnRetiredStatus, group));
  }
}

void Reconciler::Impl::OnRetiredStatus(GroupId group,
                                       const std::optional<raft::RaftStatus>& status) {
  busy.erase(group);
  if (!status || !MayErase(group)) return;
  // A damaged log may end in a membership of long ago: then others know better.
  const bool knows = !status->repairing && IsFinal(*status);
  if (knows && !HasMember(status->membership.membership, options.self)) {
    return DropGroup(group);
  }
  // A removed member often never hears that it was: nobody sends to it any more. It asks.
  const PartitionInfo* partition = metadata->FindGroup(group);
  const auto& replicas = partition->replicas;
  const NodeId whom =
      status->leader.value_or(replicas[rounds / kRetiredEveryRounds % replicas.size()]);
  if (whom != options.self) AskIfExcluded(group, whom);
}

void Reconciler::Impl::AskIfExcluded(GroupId group, NodeId whom) {
  busy.insert(group);
  context.transport.Call(
      whom, {kExcludedMethod, fields::Encode(ExcludedQuestion{group})}, kExcludedTimeoutUs,
      [weak = weak_from_this(), &executor = context.executor, group](Result<Bytes> reply) {
        executor.Post([weak, group, reply = std::move(reply)] {
          auto self = weak.lock();
          if (self && !self->stopped) self->OnExcludedAnswer(group, reply);
        });
      });
}

void Reconciler::Impl::OnExcludedAnswer(GroupId group, const Result<Bytes>& reply) {
  busy.erase(group);
  if (!reply.ok() || !MayErase(group)) return;
  const Result<ExcludedAnswer> answer = fields::Decode<ExcludedAnswer>(reply->view());
  if (!answer.ok() || !answer->excluded) return;
  // It may have been added again since: then it has met a later leader or a later membership.
  busy.insert(group);
  context.host.QueryStatus(group, [weak = weak_from_this(), group, said = *answer](auto&& status) {
    auto self = weak.lock();
    if (!self || self->stopped) return;
    self->busy.erase(group);
    if (!status || status->term > said.term) return;
    if (status->membership.index > said.membership_index) return;
    if (self->MayErase(group)) self->DropGroup(group);
  });
}

bool Reconciler::Impl::MayErase(GroupId group) const {
  return retired.contains(group) && IsPartition(group);
}

// ---- the outside ----

Reconciler::Reconciler(const Options& options, const Context& context, std::vector<GroupId> on_disk)
    : impl_(std::make_shared<Impl>(options, context, std::move(on_disk))) {
  impl_->ArmTimer();
}

Reconciler::~Reconciler() { Stop(); }

void Reconciler::Stop() {
  if (impl_->stopped) return;
  impl_->stopped = true;
  impl_->context.executor.Cancel(impl_->timer);
}

void Reconciler::OnMetadata(ClusterMetadataPtr metadata) {
  if (!impl_->stopped) impl_->OnMetadata(std::move(metadata));
}

void Reconciler::OnLeadership(GroupId group, bool leading) {
  if (leading) {
    impl_->led.insert(group);
    impl_->led_since_us.try_emplace(group, impl_->Now());
    impl_->SortLed(group);
  } else {
    impl_->led.erase(group);
    impl_->unsettled.erase(group);
    impl_->to_return.erase(group);
    impl_->misses.erase(group);
    impl_->led_since_us.erase(group);
  }
}

void Reconciler::OnRoleChange(GroupId group, const raft::RoleChange& change) {
  impl_->transfers.OnRoleChange(group, change, impl_->Now());
}

void Reconciler::OnPeerCall(NodeId from, const PeerCall& call, Callback<Result<Bytes>> reply) {
  if (call.method != kExcludedMethod) {
    return reply(Error{ErrorCode::kUnsupportedVersion,
                       "this node knows no call '" + call.method + "': run one version on all"});
  }
  const Result<ExcludedQuestion> question = fields::Decode<ExcludedQuestion>(call.payload.view());
  if (!question.ok()) return reply(question.error());
  impl_->context.host.QueryStatus(question->group, [from, reply = std::move(reply)](
                                                       auto&& status) mutable {
    if (!status || status->role != raft::Role::kLeader) {
      return reply(Error{ErrorCode::kNotLeader, "this node does not lead the group"});
    }
    const raft::MembershipAt& membership = status->membership;
    reply(fields::Encode(ExcludedAnswer{IsFinal(*status) && !HasMember(membership.membership, from),
                                        status->term, membership.index}));
  });
}

}  // namespace jangada::server
