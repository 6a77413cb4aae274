#include "server/controller/controller_leader.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/controller/apply_record.h"
#include "server/controller/membership_driver.h"
#include "server/controller/placement.h"
#include "server/controller/removal.h"
#include "server/controller/upgrade.h"

namespace jangada::server {
namespace {

using TopicPtr = std::shared_ptr<const TopicInfo>;

bool Contains(const std::vector<NodeId>& nodes, NodeId node) {
  return std::find(nodes.begin(), nodes.end(), node) != nodes.end();
}

constexpr int32_t kGroupsReplicas = 3;  // of the shards of consumer groups, where there are so many

std::string Name(NodeId node) { return "node " + std::to_string(node.value()); }

Error Invalid(std::string sentence) { return {ErrorCode::kInvalidArgument, std::move(sentence)}; }

/// What nobody may do to the topic of the consumer groups.
Error OwnTopic(std::string sentence) { return {ErrorCode::kPermissionDenied, std::move(sentence)}; }

Error NotNow(std::string sentence) { return {ErrorCode::kFailedPrecondition, std::move(sentence)}; }

Result<TopicPtr> FindTopic(const ClusterMetadata& metadata, const std::string& name) {
  TopicPtr topic = metadata.FindTopic(name);
  if (topic) return topic;
  return Error{ErrorCode::kUnknownTopic, "there is no topic '" + name + "'"};
}

/// An earlier attempt made the topic of that id, whether it is still there or was deleted since:
/// whatever would speak against it now is no refusal.
bool WasMadeBefore(const ClusterMetadata& metadata, const std::string& name, const Uuid& id) {
  const TopicPtr topic = metadata.FindTopic(name);
  return (topic && topic->id == id) || metadata.WasDeleted(id);
}

/// Changes nothing where it was made before.
record::Body SameAgain(const std::string& name, const Uuid& id) {
  record::CreateTopic body;
  body.name = name;
  body.id = id;
  return body;
}

Assignment NewPartitionsOf(const record::Body& body) {
  if (const auto* create = std::get_if<record::CreateTopic>(&body)) return create->assignment;
  if (const auto* add = std::get_if<record::AddPartitions>(&body)) return add->assignment;
  return {};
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

// ---- requests ----

void ControllerLeader::Handle(const request::Request& request, Callback<request::Answer> done) {
  Handle(request, /*confirmed=*/false, std::move(done));
}

/// What makes a record is decided by the log. What is answered from the metadata alone, such as a
/// refusal, could be of the past where this leader was replaced without knowing it yet: so it is
/// answered only once it is `confirmed` that this replica leads.
void ControllerLeader::Handle(const request::Request& request, bool confirmed, Answered done) {
  if (!group_.IsReadyLeader()) {
    request::Answer answer =
        request::Refusal({ErrorCode::kNotLeader, "this node does not lead the controller"});
    answer.leader = group_.status().leader;
    if (answer.leader == options_.self.id) answer.leader.reset();  // about to lead, not ready
    return done(std::move(answer));
  }
  // The first topic may be asked for before the next round of maintenance.
  if (NeverHeldATopic(metadata())) FinalizeIfDue();
  Result<record::Body> body =
      std::visit([this](const auto& asked) { return Plan(asked); }, request);
  const auto* create = std::get_if<request::CreateTopic>(&request);
  const auto* registration = std::get_if<request::RegisterNode>(&request);
  const NodeInfo* known = registration ? metadata().FindNode(registration->node.id) : nullptr;
  const bool nothing_new =
      body.ok() && known != nullptr && *known == std::get<record::RegisterNode>(*body).node;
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

/// Whether the cluster bears so many partitions more.
Status ControllerLeader::CheckRoomFor(size_t partitions) const {
  size_t present = metadata().groups.size();
  for (const Assignment& assignment : state_->assignments_under_way) present += assignment.size();
  if (present + partitions <= kMaxPartitionsOfCluster) return {};
  return Invalid("a cluster can have at most " + std::to_string(kMaxPartitionsOfCluster) +
                 " partitions; this one has " + std::to_string(present) +
                 ": delete topics, or give new ones fewer partitions");
}

Result<record::Body> ControllerLeader::Plan(const request::CreateTopic& request) const {
  TRY(CheckTopicName(request.name));
  if (WasMadeBefore(metadata(), request.name, request.id))
    return SameAgain(request.name, request.id);
  if (metadata().FindTopic(request.name)) {
    return Error{ErrorCode::kAlreadyExists,
                 "topic '" + request.name +
                     "' already exists; choose another name, or use the one that is there"};
  }
  if (request.name == kGroupsTopic) {
    return OwnTopic("the topic '" + request.name +
                    "' is internal: it is created at the first use of consumer groups");
  }
  const int32_t replication_factor = request.assignment.empty()
                                         ? request.replication_factor
                                         : static_cast<int32_t>(request.assignment.front().size());
  TRY(context_.host.ValidateTopicConfigs(request.configs, replication_factor));
  record::CreateTopic body;
  body.name = request.name;
  body.id = request.id;
  body.replication_factor = replication_factor;
  body.configs = request.configs;
  if (request.assignment.empty()) {
    if (request.partitions > static_cast<int32_t>(kMaxPartitionsPerTopic)) {
      return Invalid("a topic can have at most " + std::to_string(kMaxPartitionsPerTopic) +
                     " partitions");
    }
    TRY(CheckRoomFor(static_cast<size_t>(std::max(request.partitions, 0))));
    TRY_ASSIGN(body.assignment,
               PlacePartitions(metadata(), FitCandidates(), request.partitions,
                               request.replication_factor, state_->assignments_under_way));
    return record::Body(std::move(body));
  }
  TRY(CheckRoomFor(request.assignment.size()));
  for (const std::vector<NodeId>& replicas : request.assignment) {
    TRY(CheckReplicas(metadata(), replicas));
    if (replicas.size() != request.assignment.front().size()) {
      return Invalid("every partition of a topic must have the same number of replicas");
    }
  }
  body.assignment = request.assignment;
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::CreateGroupsTopic& request) const {
  if (WasMadeBefore(metadata(), kGroupsTopic, request.id))
    return SameAgain(kGroupsTopic, request.id);
  if (metadata().FindTopic(kGroupsTopic)) {
    return Error{ErrorCode::kAlreadyExists,
                 std::string("topic '") + kGroupsTopic + "' already exists"};
  }
  record::CreateTopic body;
  body.name = kGroupsTopic;
  body.id = request.id;
  body.kind = TopicKind::kGroups;
  // Seed nodes count from the beginning: whoever asks while they start must wait for them.
  const auto nodes = std::count_if(metadata().nodes.begin(), metadata().nodes.end(),
                                   [](const auto& node) { return !node.second.removing; });
  body.replication_factor = std::clamp(static_cast<int32_t>(nodes), 1, kGroupsReplicas);
  TRY_ASSIGN(body.assignment, PlacePartitions(metadata(), FitCandidates(), request.partitions,
                                              body.replication_factor));
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::DeleteTopic& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.name));
  if (topic->kind == TopicKind::kGroups) {
    return OwnTopic("the topic '" + request.name +
                    "' holds the consumer groups and cannot be deleted; delete single groups");
  }
  return record::Body(record::DeleteTopic{topic->name, topic->id});
}

Result<record::Body> ControllerLeader::Plan(const request::CreatePartitions& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  if (topic->kind == TopicKind::kGroups) {
    return OwnTopic("the partitions of '" + request.topic +
                    "' cannot be increased: consumer groups would lose their place");
  }
  const auto present = static_cast<int32_t>(topic->partitions.size());
  if (request.total <= present) {
    return Invalid("topic '" + request.topic + "' has " + std::to_string(present) +
                   " partitions: the new number must be greater");
  }
  if (request.total > static_cast<int32_t>(kMaxPartitionsPerTopic)) {
    return Invalid("a topic can have at most " + std::to_string(kMaxPartitionsPerTopic) +
                   " partitions");
  }
  TRY(CheckRoomFor(static_cast<size_t>(request.total - present)));
  record::AddPartitions body;
  body.topic = topic->name;
  body.topic_id = topic->id;
  body.first = present;
  if (request.assignment.empty()) {
    TRY_ASSIGN(body.assignment,
               PlacePartitions(metadata(), FitCandidates(), request.total - present,
                               topic->replication_factor, state_->assignments_under_way));
    return record::Body(std::move(body));
  }
  if (request.assignment.size() != static_cast<size_t>(request.total - present)) {
    return Invalid(std::to_string(request.total - present) +
                   " partitions are new, and replicas of " +
                   std::to_string(request.assignment.size()) + " are named: name those of each");
  }
  for (const std::vector<NodeId>& replicas : request.assignment) {
    if (replicas.size() != static_cast<size_t>(topic->replication_factor)) {
      return Invalid("topic '" + request.topic + "' has " +
                     std::to_string(topic->replication_factor) +
                     " replicas of each partition: name as many nodes");
    }
    TRY(CheckReplicas(metadata(), replicas));
    const auto lives = [this](NodeId node) {
      return context_.liveness.IsLive(node, context_.executor.NowUs());
    };
    if (std::none_of(replicas.begin(), replicas.end(), lives)) {
      return Invalid("none of the nodes that are named for a new partition is up: start one");
    }
  }
  body.assignment = request.assignment;
  return record::Body(std::move(body));
}

Result<record::Body> ControllerLeader::Plan(const request::AlterTopicConfigs& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  std::map<std::string, std::string> changed;  // what is taken back needs no check of its value
  for (const auto& [key, value] : request.changes) {
    if (value) changed[key] = *value;
  }
  TRY(context_.host.ValidateTopicConfigs(changed, topic->replication_factor));
  return record::Body(record::AlterTopicConfigs{topic->name, topic->id, request.changes});
}

Result<record::Body> ControllerLeader::Plan(const request::AllotProducerIds& request) const {
  return record::Body(record::AllotProducerIds{request.count});
}

Result<record::Body> ControllerLeader::Plan(const request::MovePartition& request) const {
  TRY_ASSIGN(const TopicPtr topic, FindTopic(metadata(), request.topic));
  const auto number = static_cast<size_t>(request.partition);
  if (request.partition < 0 || number >= topic->partitions.size()) {
    return Error{ErrorCode::kUnknownTopic, "topic '" + request.topic + "' has no partition " +
                                               std::to_string(request.partition)};
  }
  const PartitionInfo& partition = topic->partitions[number];
  if (request.replicas.size() < partition.replicas.size()) {
    TRY(context_.host.ValidateTopicConfigs(topic->configs,
                                           static_cast<int32_t>(request.replicas.size())));
  }
  TRY(CheckReplicas(metadata(), request.replicas, partition.replicas));
  for (const NodeId node : request.replicas) {
    if (Contains(partition.replicas, node) || Contains(partition.leaving, node) ||
        context_.liveness.IsLive(node, context_.executor.NowUs())) {
      continue;
    }
    return NotNow(Name(node) + " is down: start it before replicas move there");
  }
  record::ReplicaChange change = ChangeTo(partition, request.replicas);
  change.by_hand = true;
  return record::Body(record::ChangeReplicas{{std::move(change)}});
}

Result<record::Body> ControllerLeader::Plan(const request::AddNode& request) const {
  return record::Body(record::AdmitNode{request.node});
}

Result<record::Body> ControllerLeader::Plan(const request::RemoveNode& request) const {
  const std::vector<NodeId> live = context_.liveness.LiveNodes(context_.executor.NowUs());
  const raft::Membership& controller = group_.status().membership.membership;
  TRY(CheckRemoval(request.node, {.metadata = metadata(),
                                  .candidates = FitCandidates(),
                                  .live = live,
                                  .controller_voters = controller.voters,
                                  .has_leader = [this](GroupId group) {
                                    return context_.host.HasReadyLeader(group);
                                  }}));
  return record::Body(record::RemoveNode{request.node});
}

Result<record::Body> ControllerLeader::Plan(const request::RegisterNode& request) const {
  record::RegisterNode body{request.node};
  const NodeInfo* known = metadata().FindNode(request.node.id);
  if (known != nullptr) {  // what the node cannot know
    body.node.removing = known->removing;
    body.node.first_group = known->first_group;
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

/// `this` outlives every proposal: the group's replica is stopped, which ends its proposals, before
/// the controller is destroyed.
void ControllerLeader::Propose(record::Body body, Callback<Result<int64_t>> done) {
  const uint64_t id = random_.Next();
  Result<Bytes> command = record::EncodeFor(metadata().feature_level, {id, std::move(body)});
  if (!command.ok()) return done(command.error());
  machine_.Expect(id);
  group_.Propose(*std::move(command), [this, id, done = std::move(done)](Status proposed) mutable {
    std::optional<Result<int64_t>> outcome = machine_.TakeOutcome(id);
    if (outcome) return done(*std::move(outcome));
    if (!proposed.ok()) return done(proposed.error());
    done(Error{
        ErrorCode::kTimeout,
        "the controller applied the request on another node: check whether the change was made"});
  });
}

// ---- maintenance ----

void ControllerLeader::DoMaintenance(bool news) {
  if (!group_.IsReadyLeader()) return;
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
  if (options_.finalize_upgrade_after_us < 0) return false;
  const int64_t now_us = context_.executor.NowUs();
  int64_t quiet_us = now_us - started_us_;
  for (const auto& [id, node] : metadata().nodes) {
    if (id == options_.self.id || node.disk_id.IsZero()) continue;
    quiet_us = std::min(quiet_us, context_.liveness.KnowsLevelForUs(id, upgrade.next, now_us));
  }
  return quiet_us >= options_.finalize_upgrade_after_us;
}

void ControllerLeader::FinalizeIfDue() {
  if (state_->upgrade_under_way || metadata().cluster_id.IsZero()) return;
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

/// In the order of need; the next look finds what is left.
std::optional<record::Body> ControllerLeader::NextTask() {
  if (metadata().cluster_id.IsZero()) {
    if (options_.seed_disks.empty()) return std::nullopt;
    const Uuid cluster_id = Uuid::Make(random_);
    log::Info("bootstrapping cluster={} seed_nodes={}", cluster_id.ToString(),
              options_.seed_disks.size());
    return record::FoundCluster{cluster_id, options_.seed_disks};
  }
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
    if (is_final && !is_member && !HoldsPartitions(metadata(), id)) {
      log::Info("removed node={}", id.value());
      return record::ForgetNode{id};
    }
  }
  std::vector<record::ReplicaChange> changes =
      PlanFillUp(metadata(), candidates, kChangesPerRecord);
  if (changes.empty()) return std::nullopt;
  log::Info("adding missing replicas partitions={}", changes.size());
  return record::ChangeReplicas{std::move(changes)};
}

void ControllerLeader::AdjustMembership() {
  if (state_->membership_change_under_way || metadata().cluster_id.IsZero()) return;
  const int64_t now_us = context_.executor.NowUs();
  const raft::RaftStatus status = group_.status();
  ControllerMembers members = PlaceController(metadata(), status.membership.membership.voters,
                                              context_.liveness.LiveNodes(now_us));
  if (members.voters.empty()) return;
  const auto is_live = [&](NodeId node) { return context_.liveness.IsLive(node, now_us); };
  const MembershipStep step = NextMembershipStep(
      options_.self.id, {std::move(members.voters), std::move(members.learners)}, status, is_live);
  if (const auto* propose = std::get_if<StepPropose>(&step)) {
    state_->membership_change_under_way = true;
    group_.ProposeMembership(propose->target, [state = state_](Status proposed) {
      state->membership_change_under_way = false;
      if (!proposed.ok()) {
        log::Info("controller membership change postponed reason=\"{}\"", proposed.error().message);
      }
    });
  } else if (const auto* transfer = std::get_if<StepTransfer>(&step)) {
    const Status handed_over = group_.TransferLeadership(transfer->to);
    if (!handed_over.ok()) {
      log::Info("controller handover postponed reason=\"{}\"", handed_over.error().message);
    }
  }
}

}  // namespace jangada::server
