#include "server/controller/controller_leader.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/controller/apply_record.h"
#include "server/controller/backup_changes.h"
#include "server/controller/membership_driver.h"
#include "server/controller/nodes.h"
#include "server/controller/placement.h"
#include "server/controller/queue_changes.h"
#include "server/controller/removal.h"
#include "server/controller/restored_cluster.h"
#include "server/controller/upgrade.h"
#include "server/security/security_state.h"

namespace jangada::server {
namespace {

/// A new cluster waits for so long for its last seed node, which answered a moment ago, so that
/// the first topics are spread over all nodes.
constexpr int64_t kFoundingPatienceUs = 10'000'000;

/// False for what nodes ask while they start, and for what no node's absence changes.
bool DependsOnWhoIsUp(const request::Request& request) {
  return !std::holds_alternative<request::RegisterNode>(request) &&
         !std::holds_alternative<request::SettleReplicas>(request) &&
         !std::holds_alternative<request::AllotProducerIds>(request) &&
         !std::holds_alternative<request::AddNode>(request);
}

Error MayBeStarting(NodeId node) {
  return {ErrorCode::kUnavailable, Name(node) + " may still be starting"};
}

Assignment NewPartitionsOf(const record::Body& body) {
  if (const auto* create = std::get_if<record::CreateTopic>(&body)) return create->assignment;
  if (const auto* add = std::get_if<record::AddPartitions>(&body)) return add->assignment;
  return {};
}

void LogPurge(const ClusterMetadata& metadata, const std::vector<Uuid>& ids, const char* reason) {
  for (const Uuid& id : ids) {
    log::Info("purging a deleted topic topic={} id={} reason=\"{}\"", metadata.trash.at(id)->name,
              id.ToString(), reason);
  }
}

}  // namespace

ControllerLeader::ControllerLeader(const Controller::Options& options,
                                   const Controller::Context& context, ControllerGroup& group,
                                   ControllerMachine& machine)
    : options_(options),
      context_(context),
      group_(group),
      machine_(machine),
      started_us_(context.executor.NowUs()),
      random_(options.seed + 1) {}

std::vector<Candidate> ControllerLeader::FitCandidates() const {
  std::vector<NodeId> fit = context_.liveness.LiveNodes(context_.executor.NowUs());
  std::erase_if(fit, [this](NodeId node) {
    return !context_.liveness.IsFit(node, context_.executor.NowUs());
  });
  return Candidates(metadata(), fit);
}

/// Just after its own start a leader cannot tell a node that is down from one that it has not heard
/// yet. It would refuse replicas, crowd them on few nodes, or purge topics with a removal. The same
/// holds for a node that has just registered: its first status may wait for its metadata.
Status ControllerLeader::CheckKnowsWhoIsUp() const {
  if (metadata().cluster_id.IsZero()) {
    return Error{ErrorCode::kUnavailable, "the cluster is still being bootstrapped"};
  }
  const int64_t now_us = context_.executor.NowUs();
  for (const auto& [id, at_us] : registered_us_) {
    if (now_us - at_us >= Liveness::kWindowUs || context_.liveness.IsLive(id, now_us)) continue;
    if (context_.liveness.LastContactUs(id) < at_us) return MayBeStarting(id);
  }
  const int64_t patience_us =
      NeverHeldATopic(metadata()) ? kFoundingPatienceUs : Liveness::kWindowUs;
  if (now_us - started_us_ >= patience_us) return {};
  for (const auto& [id, node] : metadata().nodes) {
    if (node.disk_id.IsZero() || node.removing) continue;
    // Its rack is known from then on.
    const bool has_registered = node.grpc.port != 0 || node.http.port != 0;
    if (has_registered && context_.liveness.WasHeard(id)) continue;
    return MayBeStarting(id);
  }
  return {};
}

// ---- requests; those about topics are planned in topic_requests.cc ----

std::optional<request::Answer> ControllerLeader::RefusalUnlessServing() const {
  if (!group_.IsReadyLeader()) {
    request::Answer answer =
        request::Refusal({ErrorCode::kNotLeader, "this node does not lead the controller"});
    answer.leader = group_.status().leader;
    if (answer.leader == options_.self.id) answer.leader.reset();  // about to lead, not ready
    return answer;
  }
  if (MustRaiseLevel()) {
    return request::Refusal(
        {ErrorCode::kUnavailable, metadata().cluster_id.IsZero()
                                      ? "the cluster is still being bootstrapped"
                                      : "the cluster is raising its feature level"});
  }
  if (PredatesRestore(metadata(), options_.cluster_id)) {
    return request::Refusal({ErrorCode::kUnavailable, "the cluster is being restored"});
  }
  return std::nullopt;
}

void ControllerLeader::ReadBarrier(Callback<request::Answer> done) {
  if (auto refusal = RefusalUnlessServing()) return done(*std::move(refusal));
  group_.ConfirmLeads([this, done = std::move(done)](const Status& leads) mutable {
    if (!leads.ok()) return done(request::Refusal({ErrorCode::kNotLeader, leads.error().message}));
    request::Answer answer;
    answer.version = metadata().version;
    done(std::move(answer));
  });
}

void ControllerLeader::Handle(const request::Request& request, Callback<request::Answer> done) {
  Handle(request, /*confirmed=*/false, std::move(done));
}

/// What makes a record is decided by the log. What is answered from the metadata alone, such as a
/// refusal, could be of the past where this leader was replaced without knowing it yet: so it is
/// answered only once it is `confirmed` that this replica leads.
void ControllerLeader::Handle(const request::Request& request, bool confirmed, Answered done) {
  if (auto refusal = RefusalUnlessServing()) return done(*std::move(refusal));
  if (DependsOnWhoIsUp(request)) {
    const Status knows = CheckKnowsWhoIsUp();
    if (!knows.ok()) return done(request::Refusal(knows.error()));
  }
  Result<record::Body> body =
      std::visit([this](const auto& asked) { return Plan(asked); }, request);
  const auto* create = std::get_if<request::CreateTopic>(&request);
  const auto* registration = std::get_if<request::RegisterNode>(&request);
  const NodeInfo* known = registration ? metadata().FindNode(registration->node.id) : nullptr;
  const bool nothing_new =
      body.ok() && known != nullptr && *known == std::get<record::RegisterNode>(*body).node;
  // A node that hears nobody repeats its registration for as long as that lasts.
  if (known != nullptr && body.ok() && !nothing_new) {
    registered_us_[known->id] = context_.executor.NowUs();
  }
  const auto* level = body.ok() ? std::get_if<record::SetFeatureLevel>(&*body) : nullptr;
  const bool has_level = level != nullptr && level->level == metadata().feature_level;
  const bool by_metadata =
      !body.ok() || nothing_new || has_level || (create != nullptr && create->validate_only);
  if (by_metadata && !confirmed) {
    return group_.ConfirmLeads(
        [this, request, done = std::move(done)](const Status& leads) mutable {
          if (leads.ok()) return Handle(request, /*confirmed=*/true, std::move(done));
          done(request::Refusal({ErrorCode::kNotLeader, leads.error().message}));
        });
  }
  if (by_metadata) {
    request::Answer answer = body.ok() ? request::Answer() : request::Refusal(body.error());
    if (body.ok()) answer.version = metadata().version;
    return done(std::move(answer));
  }
  if (known != nullptr && known->disk_id.IsZero()) newcomers_.Add(known->id);
  std::list<Assignment>& under_way = state_->assignments_under_way;
  const auto mine = under_way.insert(under_way.end(), NewPartitionsOf(*body));
  Propose(*std::move(body),
          [this, state = state_, mine, done = std::move(done)](Result<int64_t> outcome) mutable {
            state->assignments_under_way.erase(mine);
            if (!outcome.ok()) return done(request::Refusal(outcome.error()));
            request::Answer answer;
            answer.value = *outcome;
            answer.version = metadata().version;
            done(std::move(answer));
          });
}

Result<record::Body> ControllerLeader::Plan(const request::AllotProducerIds& request) const {
  return record::Body(record::AllotProducerIds{request.count});
}

Result<record::Body> ControllerLeader::Plan(const request::AddNode& request) const {
  return record::Body(record::AdmitNode{request.node});
}

Result<record::Body> ControllerLeader::Plan(const request::RemoveNode& request) const {
  const std::vector<NodeId> live = context_.liveness.LiveNodes(context_.executor.NowUs());
  const raft::Membership& controller = group_.status().membership.membership;
  const std::vector<Candidate> candidates = FitCandidates();
  const RemovalView view{
      .metadata = metadata(),
      .candidates = candidates,
      .live = live,
      .controller_voters = controller.voters,
      .has_leader = [this](GroupId group) { return context_.host.HasReadyLeader(group); }};
  if (const Status possible = CheckRemoval(request.node, view); !possible.ok()) {
    const NodeInfo* known = metadata().FindNode(request.node);
    if (known == nullptr || !known->removing) return possible.error();
    return NotNow("the removal of " + Name(request.node) +
                  " has begun, and goes on as soon as it can, but " + possible.error().message);
  }
  std::vector<Uuid> purge = TrashBlockingRemoval(request.node, view);
  // With the node itself up, what is in the way is another node's outage, which may pass.
  if (!purge.empty() && std::ranges::find(live, request.node) != live.end()) {
    const std::string& name = metadata().trash.at(purge.front())->name;
    return Error{
        ErrorCode::kFailedPrecondition,
        "the deleted topic '" + name + "' cannot move off node " +
            std::to_string(request.node.value()) +
            " now: start or undrain the other nodes, or erase it with `jangada topic purge " +
            name + " --id " + purge.front().ToString() + "`"};
  }
  LogPurge(metadata(), purge, "it has no majority without a node that is removed");
  return record::Body(record::RemoveNode{request.node, std::move(purge)});
}

Result<record::Body> ControllerLeader::Plan(const request::AlterClusterConfigs& request) const {
  return record::Body(record::AlterClusterConfigs{request.changes});
}

Result<record::Body> ControllerLeader::Plan(const request::AlterUser& request) const {
  return record::Body(record::AlterUser{
      OrEmpty(metadata().security).EndingOldPassword(request.change), request.token_key});
}

Result<record::Body> ControllerLeader::Plan(const request::AlterAcls& request) const {
  record::AlterAcls body{request.add, request.remove};
  for (security::Acl& acl : body.add) {
    acl.set_as_range = security::AddressRange::Parse(acl.host).has_value();
  }
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::AlterQuotas& request) const {
  return record::Body(record::AlterQuotas{request.changes});
}

Result<record::Body> ControllerLeader::Plan(const request::AlterQueue& request) const {
  TRY(CheckQueueName(request.change.name));
  TRY(Configured(metadata(), request.change));
  TRY(CheckQueueLimits(metadata(), request.change));
  const auto order = request.change.configs.find(kKeyOrderKey);
  const bool sets_order = order != request.change.configs.end() && order->second;
  if (sets_order && metadata().feature_level < kKeyOrderFeatureLevel) {
    return NeedsFeatureLevel(kKeyOrderFeatureLevel, metadata().feature_level);
  }
  return record::Body(record::AlterQueue{request.change});
}

Result<record::Body> ControllerLeader::Plan(const request::ChangeBackup& request) const {
  TRY_ASSIGN(BackupChange change, PlanBackupChange(metadata(), FitCandidates(), request.change,
                                                   context_.host.ShardCount()));
  return record::Body(record::ChangeBackup{std::move(change)});
}

Result<record::Body> ControllerLeader::Plan(const request::RegisterNode& request) const {
  record::RegisterNode body{request.node};
  const NodeInfo* known = metadata().FindNode(request.node.id);
  if (known != nullptr) {  // what the node cannot know
    body.node.removing = known->removing;
    body.node.first_group = known->first_group;
    body.node.replacing = known->disk_id.IsZero() ? HasStandIns(metadata()) : known->replacing;
  }
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::SettleReplicas& request) const {
  return record::Body(record::SettleReplicas{request.group, request.revision});
}

Result<record::Body> ControllerLeader::Plan(const request::FinalizeUpgrade&) const {
  const UpgradeView upgrade = ExamineUpgrade(
      metadata(), KnownNodes(context_.liveness, options_.self.id, context_.executor.NowUs()));
  if (!upgrade.hindrance.empty()) return CannotFinalize(upgrade);
  return record::Body(record::SetFeatureLevel{std::max(upgrade.next, upgrade.feature_level)});
}

/// A proposal that has timed out is still in the log, and its sender tries again. If each try were
/// appended, the log would fall further behind, and no proposal would be answered in time again.
Status ControllerLeader::CheckLogKeepsUp() const {
  if (state_->overdue.index == 0) return {};
  const raft::RaftStatus status = group_.status();
  if (status.term != state_->overdue.term || status.commit >= state_->overdue.index) return {};
  return Error{ErrorCode::kUnavailable, "the controller is still committing earlier changes"};
}

/// `this` outlives every proposal: the group's replica is stopped, which ends its proposals, before
/// the controller is destroyed.
void ControllerLeader::Propose(record::Body body, Callback<Result<int64_t>> done) {
  if (const Status keeps_up = CheckLogKeepsUp(); !keeps_up.ok()) return done(keeps_up.error());
  const uint64_t id = random_.Next();
  if (auto* raise = std::get_if<record::SetFeatureLevel>(&body)) {
    raise->date_ms = context_.executor.WallNowMs();
  }
  Result<Bytes> command = record::EncodeFor(metadata().feature_level, {id, std::move(body)});
  if (!command.ok()) return done(command.error());
  machine_.Expect(id);
  group_.Propose(*std::move(command), [this, id, done = std::move(done)](Status proposed) mutable {
    std::optional<Result<int64_t>> outcome = machine_.TakeOutcome(id);
    if (outcome) return done(*std::move(outcome));
    if (!proposed.ok()) {
      if (proposed.error().code == ErrorCode::kTimeout) state_->overdue = group_.status().last;
      return done(proposed.error());
    }
    done(Error{
        ErrorCode::kTimeout,
        "the controller applied the request on another node: check whether the change was made"});
  });
}

// ---- maintenance ----

void ControllerLeader::DoMaintenance(bool news) {
  if (!group_.IsReadyLeader()) {
    absences_.Clear();
    return newcomers_.Clear();
  }
  AdjustMembership();
  FinalizeIfDue();
  // A refused record makes a metadata version too: it must not be tried again at once because of
  // that.
  if (state_->task_under_way || (news && state_->task_failed)) return;
  std::optional<record::Body> task = NextTask();
  if (!task) return;
  state_->task_under_way = true;
  Propose(*std::move(task), [state = state_](Result<int64_t> outcome) {
    state->task_under_way = false;
    state->task_failed = !outcome.ok();
    if (!outcome.ok()) {
      log::Info("controller maintenance postponed reason=\"{}\"", outcome.error().message);
    }
  });
}

/// All nodes have lived and known the level for long enough; or there is nothing that could make
/// anybody want to go back.
bool ControllerLeader::IsUpgradeDue(const UpgradeView& upgrade) const {
  if (upgrade.next == 0 || !upgrade.hindrance.empty()) return false;
  if (NeverHeldATopic(metadata())) return true;
  const int64_t after_us = context_.host.FinalizeUpgradeAfterUs();
  if (after_us < 0) return false;
  const int64_t now_us = context_.executor.NowUs();
  int64_t quiet_us = now_us - started_us_;
  for (const auto& [id, node] : metadata().nodes) {
    if (id == options_.self.id || node.disk_id.IsZero()) continue;
    quiet_us = std::min(quiet_us, context_.liveness.KnowsLevelForUs(id, upgrade.next, now_us));
  }
  return quiet_us >= after_us;
}

void ControllerLeader::FinalizeIfDue() {
  if (state_->upgrade_under_way || MustRaiseLevel()) return;
  const UpgradeView upgrade = ExamineUpgrade(
      metadata(), KnownNodes(context_.liveness, options_.self.id, context_.executor.NowUs()));
  if (!IsUpgradeDue(upgrade)) return;
  log::Info("finalizing an upgrade feature_level={}", upgrade.next);
  state_->upgrade_under_way = true;
  Propose(record::SetFeatureLevel{upgrade.next}, [state = state_](const Result<int64_t>& outcome) {
    state->upgrade_under_way = false;
    if (!outcome.ok()) {
      log::Info("finalizing postponed reason=\"{}\"", outcome.error().message);
    }
  });
}

std::optional<record::Body> ControllerLeader::NextPurge() {
  if (metadata().trash.empty()) return std::nullopt;
  const int64_t now_us = context_.executor.NowUs();
  Purge purge =
      PlanPurge(metadata(), context_.host.CurrentTrashPolicy(), now_us < reclaiming_until_us_);
  if (purge.topics.empty()) return std::nullopt;
  if (purge.reason == PurgeReason::kDiskShort) reclaiming_until_us_ = now_us + kReclaimUs;
  LogPurge(metadata(), purge.topics, Describe(purge.reason));
  return record::PurgeTopics{std::move(purge.topics)};
}

/// In the order of need; the next look finds what is left.
std::optional<record::Body> ControllerLeader::NextTask() {
  if (metadata().cluster_id.IsZero()) {
    if (options_.seed_disks.empty()) return std::nullopt;
    const Uuid cluster_id = Uuid::Make(random_);
    log::Info("bootstrapping cluster={} seed_nodes={}", cluster_id.ToString(),
              options_.seed_disks.size());
    return record::FoundCluster{cluster_id, options_.seed_disks};
  }
  if (MustRaiseLevel()) return record::SetFeatureLevel{options_.feature_level};
  if (PredatesRestore(metadata(), options_.cluster_id)) {
    return record::RestoreCluster{options_.cluster_id};
  }
  if (std::optional<record::Body> purge = NextPurge()) return purge;
  if (!CheckKnowsWhoIsUp().ok()) return std::nullopt;
  const std::vector<Candidate> candidates = FitCandidates();
  const raft::RaftStatus status = group_.status();
  const raft::Membership& membership = status.membership.membership;
  const bool is_final = status.membership_committed && membership.outgoing.empty();
  for (const auto& [id, node] : metadata().nodes) {
    if (!node.removing) continue;
    std::vector<record::ReplicaChange> changes =
        PlanRemoval(metadata(), candidates, id, kChangesPerRecord);
    if (!changes.empty()) {
      log::Info("moving replicas off a removed node node={} partitions={}", id.value(),
                changes.size());
      return record::ChangeReplicas{std::move(changes)};
    }
    const bool is_member = Contains(membership.voters, id) || Contains(membership.learners, id);
    // Nobody talks to a node that is forgotten. So it should hear first that it holds nothing:
    // only then can it say that its data may go. The group keeps it as a peer for a limited time.
    const bool is_being_told = context_.liveness.IsLive(id, context_.executor.NowUs()) &&
                               std::ranges::count(status.peers, id, &raft::PeerStatus::node) > 0;
    if (is_final && !is_member && !is_being_told && !HoldsPartitions(metadata(), id)) {
      log::Info("removed node={}", id.value());
      return record::ForgetNode{id};
    }
  }
  std::vector<record::ReplicaChange> changes =
      PlanFillUp(metadata(), candidates, kChangesPerRecord);
  if (changes.empty()) return newcomers_.NextTask(metadata(), candidates);
  log::Info("adding missing replicas partitions={}", changes.size());
  return record::ChangeReplicas{std::move(changes)};
}

VoterView ControllerLeader::LookAtVoters(const raft::RaftStatus& status) {
  const int64_t now_us = context_.executor.NowUs();
  const Liveness& liveness = context_.liveness;
  VoterView view{.voters = status.membership.membership.voters,
                 .live = liveness.LiveNodes(now_us),
                 .leader = options_.self.id};
  std::vector<NodeId> absent = view.voters;
  std::erase_if(absent, [&](NodeId id) { return liveness.CanVote(id, now_us); });
  for (const NodeId id : view.live) {
    if (liveness.MayLead(id, now_us) && IsCaughtUp(status, id)) view.ready.push_back(id);
  }
  view.dead = absences_.Update(absent, now_us);
  return view;
}

void ControllerLeader::AdjustMembership() {
  if (state_->membership_change_under_way || metadata().cluster_id.IsZero()) return;
  const int64_t now_us = context_.executor.NowUs();
  const raft::RaftStatus status = group_.status();
  ControllerMembers members = PlaceController(metadata(), LookAtVoters(status));
  if (members.voters.empty()) return;
  const auto is_live = [&](NodeId node) { return context_.liveness.CanVote(node, now_us); };
  const MembershipStep step = NextMembershipStep(
      options_.self.id, {std::move(members.voters), std::move(members.learners)}, status, is_live);
  if (std::holds_alternative<StepNone>(step)) {
    transfers_.Forget(kControllerGroup);
  } else if (const auto* propose = std::get_if<StepPropose>(&step)) {
    state_->membership_change_under_way = true;
    group_.ProposeMembership(propose->target, [state = state_](Status proposed) {
      state->membership_change_under_way = false;
      if (!proposed.ok()) {
        log::Info("controller membership change postponed reason=\"{}\"", proposed.error().message);
      }
    });
  } else if (const auto* transfer = std::get_if<StepTransfer>(&step)) {
    if (!transfers_.TryBegin(kControllerGroup, transfer->to, now_us)) return;
    const Status handed_over = group_.TransferLeadership(transfer->to);
    if (!handed_over.ok()) {
      log::Info("controller handover postponed reason=\"{}\"", handed_over.error().message);
    }
  }
}

}  // namespace jangada::server
