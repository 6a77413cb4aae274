#include "server/groups/coordinator.h"

#include <algorithm>

#include "base/log.h"
#include "server/cluster/backup_state.h"
#include "server/groups/group_troubles.h"

namespace jangada::server::groups {
namespace {

GroupError ErrorOf(const Error& error) {
  switch (error.code) {
    case ErrorCode::kNotLeader: return GroupError::kNotCoordinator;
    case ErrorCode::kTimeout:
    case ErrorCode::kShuttingDown: return GroupError::kTimeout;  // its fate is unknown
    default: return GroupError::kNotAvailable;
  }
}

}  // namespace

// ---- the state machine ----

class Coordinator::Machine final : public StateMachine {
 public:
  explicit Machine(Coordinator& coordinator) : coordinator_(coordinator) {}

  void Apply(const raft::Entry& entry) override { coordinator_.Apply(entry); }
  Bytes EncodeState() const override { return coordinator_.state_.Encode(); }
  bool AppliedEverything() const override { return !coordinator_.stuck_; }
  Status RestoreState(std::string_view state, int64_t, int64_t) override {
    coordinator_.used_us_.clear();
    return coordinator_.state_.Restore(state);
  }
  void OnLeaderReady(raft::Term) override { coordinator_.OnLeaderReady(); }
  void OnLeadershipLost() override { coordinator_.OnLeadershipLost(); }

 private:
  Coordinator& coordinator_;
};

Coordinator::Coordinator(const CoordinatorOptions& options, const ReplicaContext& context,
                         ReplicaObserver& observer)
    : options_(options),
      context_(context),
      observer_(observer),
      random_(options.seed),
      participant_(ParticipantOptionsOf(options), context_, &replica_),
      replica_(options.replica, context, std::make_unique<Machine>(*this), observer) {}

Coordinator::~Coordinator() {
  context_.executor.Cancel(timer_);
  context_.executor.Cancel(housekeeping_timer_);
  for (const auto& [id, read] : stable_reads_) context_.executor.Cancel(read.timer);
}

ReplicaCounters Coordinator::counters() const {
  ReplicaCounters counters = replica_.counters();
  counters.orphans_aborted = participant_.orphans_aborted();
  counters.group_rebalances = counts_.rebalances;
  counters.group_members_expired = counts_.members_expired;
  return counters;
}

ReplicaVitals Coordinator::vitals() const {
  ReplicaVitals vitals = replica_.vitals();
  vitals.classic_groups = totals_.classic_groups;
  vitals.consumer_groups = totals_.consumer_groups;
  vitals.group_members = totals_.members;
  return vitals;
}

Status Coordinator::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  replayed_until_ = state.last.index;
  ArmHousekeeping();
  return replica_.Start(state, bootstrap);
}

void Coordinator::Apply(const raft::Entry& entry) {
  if (stuck_ || entry.type != raft::EntryType::kCommand) return;
  const Result<Command> command = DecodeCommand(entry.payload.view());
  if (!command.ok()) {
    stuck_ = true;
    return observer_.OnFatal(options_.replica.group, command.error());
  }
  state_.Apply(*command);
  if (entry.index > replayed_until_) NoteUse(*command);
  if (std::holds_alternative<EndTransactionCommand>(*command) ||
      std::holds_alternative<StampedEndCommand>(*command)) {
    AnswerStableReads();
  }
}

void Coordinator::NoteUse(const Command& command) {
  if (const auto* set = std::get_if<SetGroup>(&command)) {
    used_us_[set->group] = context_.executor.NowUs();
  } else if (const auto* assigned = std::get_if<SetGroupAndTopics>(&command)) {
    used_us_[assigned->set.group] = context_.executor.NowUs();
  } else if (const auto* change = std::get_if<ChangeConsumerGroup>(&command)) {
    used_us_[change->group] = context_.executor.NowUs();
  } else if (const auto* commit = std::get_if<CommitCommand>(&command)) {
    used_us_[commit->group] = context_.executor.NowUs();
  } else if (const auto* stage = std::get_if<StageCommand>(&command)) {
    used_us_[stage->commit.group] = context_.executor.NowUs();
  } else if (const auto* deleted = std::get_if<DeleteGroupCommand>(&command)) {
    used_us_.erase(deleted->group);
  } else if (const auto* expired = std::get_if<ExpireGroups>(&command)) {
    for (const ExpireGroups::Idle& idle : expired->groups) {
      if (state_.Find(idle.group) == nullptr) used_us_.erase(idle.group);
    }
  }
}

void Coordinator::UpdateOptions(const GroupOptions& group, int64_t offsets_retention_ms) {
  options_.group = group;
  options_.offsets_retention_ms = offsets_retention_ms;
  for (const auto& [id, live] : live_) live.With([&group](auto& one) { one.set_options(group); });
}

void Coordinator::OnLeaderReady() {
  size_t members = 0;
  for (const auto& [id, kept] : state_.groups()) {
    if (kept.size() == 0) continue;
    members += kept.size();
    if (kept.consumers) {
      live_[id].incarnation = ++last_incarnation_;
      live_[id].consumers = std::make_unique<ConsumerGroup>(
          options_.group, random_, *kept.consumers, context_.executor.NowUs());
    } else {
      Bring(id);
    }
    live_[id].owner = kept.owner;
    SettleMembers(id);
  }
  if (!state_.groups().empty()) {
    log::Info("coordinates consumer groups group={} partition={} groups={} members={}",
              options_.replica.group.value(), options_.where.partition, state_.groups().size(),
              members);
  }
  metadata_looked_at_ = 0;
  participant_.OnLeaderReady(state_.transactions());
  in_service_.NoteServing(context_.executor.NowUs(), context_.DateMs());
  ArmHousekeeping();
}

void Coordinator::OnLeadershipLost() {
  context_.executor.Cancel(std::exchange(timer_, 0));
  timer_at_us_ = kNever;
  dues_.clear();
  totals_ = {};
  live_bytes_ = live_groups_ = {};
  for (auto& [id, live] : std::exchange(live_, {})) {
    live.With([](auto& group) { group.Kill(GroupError::kNotCoordinator); });
  }
  participant_.OnLeadershipLost();
  while (!stable_reads_.empty()) {
    AnswerStableRead(stable_reads_.begin()->first,
                     {.error = GroupError::kNotCoordinator, .offsets = {}});
  }
}

// ---- who may be served ----

GroupError Coordinator::CheckServing() const {
  const Status ready = replica_.CheckReadyLeader();
  if (ready.ok() && options_.awaits_restore) {
    const std::shared_ptr<const BackupState> backup = options_.metadata()->backup;
    if (backup && backup->restore && !backup->restore->has_offsets) return GroupError::kLoading;
  }
  if (ready.ok()) return GroupError::kNone;
  // Nothing was begun yet, so another node may be asked at once, also where this one shuts down.
  return ready.error().code == ErrorCode::kUnavailable ? GroupError::kLoading
                                                       : GroupError::kNotCoordinator;
}

GroupError Coordinator::CheckGroup(const std::string& group) const {
  if (const GroupError error = CheckServing(); error != GroupError::kNone) return error;
  return group.size() > kMaxGroupIdBytes ? GroupError::kInvalidGroupId : GroupError::kNone;
}

// ---- live groups ----

Group* Coordinator::FindLive(const std::string& group) {
  const auto found = live_.find(group);
  return found == live_.end() ? nullptr : found->second.group.get();
}

/// The live group, made of what the log says of it if it was none yet. REQUIRES: no live group of
/// that id is assigned by the server.
Group& Coordinator::Bring(const std::string& id) {
  Live& live = live_[id];
  if (live.group) return *live.group;
  live.incarnation = ++last_incarnation_;
  const KeptGroup* kept = state_.Find(id);
  live.group = kept == nullptr ? std::make_unique<Group>(id, options_.group, random_)
                               : std::make_unique<Group>(id, options_.group, random_, kept->record,
                                                         context_.executor.NowUs());
  if (kept != nullptr) {
    live.owner = kept->owner;
    live.topics = AssignedTopics(kept->assigned_topics);
    live.topics.Follow(kept->record, *options_.metadata());
  }
  return *live.group;
}

/// Runs before each call of a classic group's member. A rebalance would not do: members commit
/// before they rejoin, and cooperative ones keep their positions through it.
void Coordinator::FenceReadersOfReplacedTopics(const std::string& id) {
  const auto found = live_.find(id);
  if (found == live_.end() || !found->second.group) return;
  const ClusterMetadataPtr metadata = options_.metadata();
  if (metadata->version < state_.metadata_version()) return;  // its topics may be the former ones
  const std::set<std::string> replaced = found->second.topics.TakeReplaced(*metadata);
  if (replaced.empty()) return;
  Group& group = *found->second.group;
  for (const std::string& member_id : MembersHolding(group.Record(), replaced)) {
    log::Info("fenced a member whose topic was deleted and created again id=\"{}\" member=\"{}\"",
              ForLog(id), ForLog(member_id));
    group.Fence(member_id, RebalanceCause::kTopicsChanged, context_.executor.NowUs());
  }
  SettleMembers(id);
}

/// After every call of a group: what it wants written is proposed, and its next deadline noted. One
/// about which the log says all there is to say is let go.
void Coordinator::Settle(const std::string& id) {
  const auto found = live_.find(id);
  if (found == live_.end() || found->second.settling) return;
  Live& live = found->second;
  live.settling = true;
  if (live.consumers) MatchAgain(id, live);
  CountRebalances(id, live);
  live.group ? WriteRecords(id, &live) : WriteChanges(id, &live);
  live.settling = false;
  if (live.With([](const auto& group) { return group.IsIdle(); })) {
    Reschedule(found, kNever);
    Count(&live, {});
    live_.erase(found);
  } else {
    Reschedule(found, live.With([](auto& group) { return group.next_due_us(); }).value_or(kNever));
  }
}

void Coordinator::WriteRecords(const std::string& id, Live* live) {
  while (auto pending = live->group->TakeRecord()) {
    const GroupRecord& record = pending->record;
    log::Info("consumer group changed id=\"{}\" generation={} members={} protocol={}", ForLog(id),
              record.generation, record.members.size(), ForLog(record.protocol));
    const ClusterMetadataPtr metadata = options_.metadata();
    live->topics.Follow(record, *metadata);
    WriteOwner(id, live->owner);
    SetGroup set{id, context_.DateMs(), record};
    const bool names_topics = !live->topics.ids().empty();
    Propose(names_topics
                ? Command(SetGroupAndTopics{std::move(set), metadata->version, live->topics.ids()})
                : Command(std::move(set)),
            [this, id, incarnation = live->incarnation, number = pending->number](GroupError fate) {
              OnRecorded(id, incarnation, number, fate);
            });
  }
}

void Coordinator::CountRebalances(const std::string& id, const Live& live) {
  RebalanceNotes& notes = live.group ? live.group->notes() : live.consumers->notes();
  const RebalanceNotes::Counts counts = notes.Take(context_.DateMs());
  counts_.rebalances += counts.rebalances;
  counts_.members_expired += counts.members_expired;
  if (counts.rebalances == 0) return;
  log::Info("consumer group rebalances id=\"{}\" cause={} member=\"{}\"", ForLog(id),
            WordsOf(notes.last().cause).name, ForLog(notes.last().member_id));
}

void Coordinator::Totals::Replace(const Totals& before, const Totals& now) {
  bytes += now.bytes - before.bytes;
  groups += now.groups - before.groups;
  members += now.members - before.members;
  classic_groups += now.classic_groups - before.classic_groups;
  consumer_groups += now.consumer_groups - before.consumer_groups;
}

void Coordinator::SettleMembers(const std::string& id) {
  const auto found = live_.find(id);
  if (found == live_.end()) return;
  Live& live = found->second;
  if (live.consumers && !live.settling) MaybeBecomeClassic(id, &live);
  Totals now = live.With([](const auto& group) {
    return Totals{.bytes = group.bytes(), .groups = 1, .members = group.size()};
  });
  if (now.members > 0) ++(live.group ? now.classic_groups : now.consumer_groups);
  Count(&live, now);
  Settle(id);
}

void Coordinator::OnRecorded(const std::string& id, uint64_t incarnation, uint64_t number,
                             GroupError fate) {
  const auto found = live_.find(id);
  if (found == live_.end() || found->second.incarnation != incarnation) return;
  if (fate != GroupError::kNone) {
    log::Warn("a change of a consumer group was not written id=\"{}\"", ForLog(id));
  }
  if (found->second.group) {
    found->second.group->OnRecorded(number, fate, context_.executor.NowUs());
  } else {
    found->second.consumers->OnRecorded(fate, context_.executor.NowUs());
  }
  SettleMembers(id);
}

void Coordinator::Propose(const Command& command, Callback<GroupError> done) {
  Bytes payload = EncodeCommand(command);
  if (payload.size() > kMaxCommandBytes + kMaxGroupBytes) return done(GroupError::kTooLarge);
  replica_.Append(
      raft::EntryType::kCommand, std::move(payload), 0,
      lifetime_.Guard([done = std::move(done)](const Result<Proposed>& proposed) mutable {
        done(proposed.ok() ? GroupError::kNone : ErrorOf(proposed.error()));
      }));
}

// ---- time ----

void Coordinator::Reschedule(std::map<std::string, Live>::iterator live, int64_t due_us) {
  const int64_t was_us = std::exchange(live->second.due_us, due_us);
  if (was_us == due_us) return;
  if (was_us != kNever) dues_.erase({was_us, live->first});
  if (due_us != kNever) dues_.emplace(due_us, live->first);
  ArmTimer();
}

/// One timer, lazily armed: deadlines mostly move on, and then it fires for nothing.
void Coordinator::ArmTimer() {
  if (dues_.empty() || dues_.begin()->first >= timer_at_us_) return;
  context_.executor.Cancel(timer_);
  timer_at_us_ = dues_.begin()->first;
  const int64_t delay_us = std::max<int64_t>(0, timer_at_us_ - context_.executor.NowUs());
  timer_ = context_.executor.After(delay_us, [this] { OnTimer(); });
}

void Coordinator::OnTimer() {
  timer_ = 0;
  timer_at_us_ = kNever;
  const int64_t now_us = context_.executor.NowUs();
  std::vector<std::string> due;
  for (const auto& [due_us, id] : dues_) {
    if (due_us > now_us) break;
    due.push_back(id);
  }
  for (const std::string& id : due) {
    const auto found = live_.find(id);
    if (found == live_.end()) continue;
    found->second.With([now_us](auto& group) { group.OnTime(now_us); });
    SettleMembers(id);
  }
  ArmTimer();
}

// ---- members ----

void Coordinator::Join(JoinGroup request, Callback<JoinedGroup> done) {
  FenceReadersOfReplacedTopics(request.group);
  GroupError error = CheckAssigning(request.group);
  if (error == GroupError::kNone && request.group.empty()) error = GroupError::kInvalidGroupId;
  const bool known = live_.contains(request.group) || state_.Find(request.group) != nullptr;
  if (error == GroupError::kNone && !known && !request.member_id.empty()) {
    error = GroupError::kUnknownMember;
  }
  if (error == GroupError::kNone && !HasRoomFor(request.group, request.owner))
    error = GroupError::kGroupFull;
  if (error != GroupError::kNone) {
    return done({.error = error, .member_id = request.member_id, .members = {}});
  }
  const std::string id = request.group;
  const std::string owner = request.owner;
  const Moment now = Now(owner);
  const auto was_refused = std::make_shared<bool>(false);
  auto noting = [this, was_refused, done = std::move(done)](JoinedGroup joined) mutable {
    *was_refused = joined.error != GroupError::kNone;
    if (joined.error == GroupError::kGroupFull) NoteMemberRefused();
    done(std::move(joined));
  };
  if (ConsumerGroup* consumers = FindConsumers(id)) {
    consumers->Join(std::move(request), now, std::move(noting));
  } else {
    Bring(id).Join(std::move(request), now.us, std::move(noting), now.room);
  }
  NoteJoin(id, owner, *was_refused);
  SettleMembers(id);
}

void Coordinator::Sync(SyncGroup request, Callback<SyncedGroup> done) {
  FenceReadersOfReplacedTopics(request.group);
  GroupError error = CheckAssigning(request.group);
  ConsumerGroup* consumers = FindConsumers(request.group);
  if (error == GroupError::kNone && consumers != nullptr) {
    return consumers->Sync(request, Now(), std::move(done));
  }
  Group* group = FindLive(request.group);
  if (error == GroupError::kNone && group == nullptr) error = GroupError::kUnknownMember;
  if (error != GroupError::kNone) return done({.error = error});
  const std::string id = request.group;
  auto noting = [this, done = std::move(done)](SyncedGroup synced) mutable {
    if (synced.error == GroupError::kTooLarge) NoteMemberRefused();
    done(std::move(synced));
  };
  size_t assigned = 0;
  for (const SyncGroup::Assignment& one : request.assignments) assigned += one.assignment.size();
  // The former assignments are among the group's bytes.
  if (assigned > group->bytes() + Now(live_.at(id).owner).room && assigned <= kMaxGroupBytes) {
    return noting({.error = GroupError::kTooLarge});
  }
  group->Sync(std::move(request), context_.executor.NowUs(), std::move(noting));
  SettleMembers(id);
}

void Coordinator::Heartbeat(const GroupMembership& member, Callback<GroupError> done) {
  if (const GroupError error = CheckAssigning(member.group); error != GroupError::kNone) {
    return done(error);
  }
  if (ConsumerGroup* consumers = FindConsumers(member.group)) {
    done(consumers->Heartbeat(member, Now()));
    return SettleMembers(member.group);
  }
  FenceReadersOfReplacedTopics(member.group);
  Group* group = FindLive(member.group);
  if (group == nullptr) return done(GroupError::kUnknownMember);
  done(group->Heartbeat(member, context_.executor.NowUs()));
  Settle(member.group);
}

void Coordinator::Leave(const LeaveGroup& request, Callback<LeftGroup> done) {
  if (const GroupError error = CheckGroup(request.group); error != GroupError::kNone) {
    return done({.error = error, .members = {}});
  }
  if (ConsumerGroup* consumers = FindConsumers(request.group)) {
    done(consumers->Leave(request));
    return SettleMembers(request.group);
  }
  Group* group = FindLive(request.group);
  if (group == nullptr) {
    return done({.members = std::vector(request.members.size(), GroupError::kUnknownMember)});
  }
  done(group->Leave(request, context_.executor.NowUs()));
  SettleMembers(request.group);
}

}  // namespace jangada::server::groups
