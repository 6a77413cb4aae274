#include "server/partition/partition.h"

#include <utility>

#include "server/partition/compactor.h"
#include "storage/markers.h"

namespace jangada::server {

// ---- the state machine ----

class Partition::Machine final : public StateMachine {
 public:
  Machine(Partition& partition, ReplicaObserver& observer)
      : partition_(partition), observer_(observer) {}

  void Apply(const raft::Entry& entry) override {
    if (stuck_) return;
    const bool is_command = entry.type == raft::EntryType::kCommand;
    const auto command = is_command ? DecodeCommand(entry.payload.view()) : std::nullopt;
    if (is_command && !command) {
      stuck_ = true;
      return observer_.OnFatal(partition_.options_.replica.group,
                               {ErrorCode::kUnsupportedVersion,
                                "a partition's log has a command that this program does not know; "
                                "run the version that wrote it"});
    }
    const int64_t old_log_start = partition_.state_.log_start_offset();
    const int64_t old_stable_offset = partition_.state_.last_stable_offset();
    partition_.state_.Apply(entry);
    if (const auto* give_up = command ? std::get_if<GiveUpCommand>(&*command) : nullptr) {
      partition_.OnGivenUp(*give_up);
    }
    partition_.OnApplied(entry, old_log_start, old_stable_offset);
  }
  Bytes EncodeState() const override { return partition_.state_.Encode(); }
  bool AppliedEverything() const override { return !stuck_; }
  int64_t log_start_offset() const override { return partition_.state_.log_start_offset(); }
  CleanPoints clean_points() const override { return partition_.state_.compaction().points(); }
  Result<CleanPoints> CleanPointsIn(std::string_view state, int64_t next_offset) const override {
    PartitionState decoded(partition_.options_.max_producers);
    TRY(decoded.Restore(state, next_offset, 0));
    return decoded.compaction().points();
  }
  Status RestoreState(std::string_view state, int64_t next_offset,
                      int64_t log_start_offset) override {
    return partition_.state_.Restore(state, next_offset, log_start_offset);
  }
  void OnLeaderReady(raft::Term) override { partition_.OnLeaderReady(); }
  void OnLeadershipLost() override { partition_.OnLeadershipLost(); }

 private:
  Partition& partition_;
  ReplicaObserver& observer_;
  bool stuck_ = false;  // an entry could not be applied: nothing after it may be
};

Partition::Partition(const PartitionOptions& options, const ReplicaContext& context,
                     ReplicaObserver& observer)
    : options_(options),
      context_(context),
      config_(options.config),
      state_(options.max_producers),
      repeated_({.shard = context_.executor,
                 .where = where_,
                 .state = state_,
                 .replica = &replica_,
                 .checker = options.duplicate_checker,
                 .max_bytes = options.max_waiting_bytes}),
      participant_(ParticipantOptionsOf(options), context_, &replica_),
      recent_aborts_(options.max_recent_aborts),
      waiters_{.fetches = {context.executor, options.max_fetch_waiters}},
      stable_waiters_{.fetches = {context.executor, options.max_fetch_waiters}},
      replica_(options.replica, context, std::make_unique<Machine>(*this, observer), observer) {}

Partition::~Partition() {
  context_.executor.Cancel(retention_timer_);
  context_.executor.Cancel(expiry_timer_);
  context_.executor.Cancel(waiting_timer_);
}

void Partition::OnApplied(const raft::Entry& entry, int64_t old_log_start,
                          int64_t old_stable_offset) {
  if (state_.log_start_offset() != old_log_start) replica_.OnLogStartMoved();
  ResumeSoon();  // what was committed left room
  unstable_bytes_ += entry.payload.size();
  const int64_t stable_offset = state_.last_stable_offset();
  // Where other transactions stay open this is more than became stable: some wake too early.
  if (stable_offset != old_stable_offset) TellWaiters(stable_waiters_, unstable_bytes_);
  if (stable_offset == state_.high_watermark()) unstable_bytes_ = 0;
  if (entry.type != raft::EntryType::kRecords) return;
  if (entry.base_offset == state_.last_abort_offset() && replica_.IsReadyLeader()) {
    if (const auto aborted = storage::AbortOf(entry)) recent_aborts_.Add(*aborted);
  }
  OnBatchApplied(entry);
  appended_since_check_ = true;
  TellWaiters(waiters_, entry.payload.size());
}

/// Readers are woken once a turn, after the replica has noted what it applied.
void Partition::TellWaiters(Waiters& waiters, size_t bytes) {
  if (waiters.fetches.empty() || bytes == 0) return;
  if (std::exchange(waiters.untold_bytes, waiters.untold_bytes + bytes) > 0) return;
  context_.executor.Defer(
      IfAlive([&waiters] { waiters.fetches.OnCommitted(std::exchange(waiters.untold_bytes, 0)); }));
}

void Partition::WakeAllWaiters() {
  waiters_.fetches.WakeAll(FetchWaiters::Wake::kNotServing);
  stable_waiters_.fetches.WakeAll(FetchWaiters::Wake::kNotServing);
}

void Partition::OnLeaderReady() {
  appended_since_check_ = true;
  retention_due_ms_ = undated_to_ = 0;
  ArmRetention();
  ArmExpiry();
  UpdateCompactor();
  participant_.OnLeaderReady(state_.transactions());
  recent_aborts_.BeginAt(state_.last_abort_offset() + 1);
  // The first leader's first entry is the first of all.
  unknown_producers_.Begin(context_.executor.NowUs(), /*first=*/replica_.applied() <= 1);
  ResumeSoon();
}

void Partition::OnLeadershipLost() {
  context_.executor.Cancel(std::exchange(retention_timer_, 0));
  context_.executor.Cancel(std::exchange(expiry_timer_, 0));
  idle_producers_.Clear();
  compactor_.reset();
  ForgetFlights();
  repeated_.OnLeadershipLost();
  participant_.OnLeadershipLost();
  recent_aborts_.BeginAt(0);
  RefuseWaiting();
  WakeAllWaiters();
}

// ---- the public face ----

Status Partition::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  return replica_.Start(state, bootstrap);
}

void Partition::Stop(Callback<> done) {
  replica_.Stop(std::move(done));
  WakeAllWaiters();
}

void Partition::Remove(Callback<Status> done) {
  replica_.Remove(std::move(done));
  WakeAllWaiters();
}

void Partition::UpdateConfig(const TopicConfig& config) {
  config_ = config;
  UpdateCompactor();
  retention_due_ms_ = 0;
  appended_since_check_ = true;
}

void Partition::UpdateTopic(const std::string& name, bool in_trash) {
  where_.topic = name;
  in_trash_ = in_trash;
  if (in_trash) WakeAllWaiters();
}

ReplicaCounters Partition::counters() const {
  ReplicaCounters counters = replica_.counters();
  counters.Add(fetched_);
  counters.orphans_aborted = participant_.orphans_aborted();
  return counters;
}

ReplicaVitals Partition::vitals() const {
  ReplicaVitals vitals = replica_.vitals();
  vitals.waiting_fetches = waiters_.fetches.size() + stable_waiters_.fetches.size();
  if (compactor_ != nullptr) vitals.dirty_bytes = compactor_->dirty_bytes();
  return vitals;
}

PartitionGauges Partition::gauges() const {
  PartitionGauges gauges = GaugesOf(where_);
  gauges.log_start_offset = log_start_offset();
  gauges.high_watermark = high_watermark();
  gauges.last_stable_offset = last_stable_offset();
  gauges.compacted = config_.compacts;
  if (gauges.compacted) {
    const ReplicaVitals now = vitals();
    gauges.dirty_bytes = now.dirty_bytes;
    gauges.last_cleaned_ms = now.last_cleaned_ms;
  }
  return gauges;
}

PartitionView Partition::View() const {
  PartitionView view = ViewOf(where_, options_.replica);
  view.log_start_offset = log_start_offset();
  view.high_watermark = high_watermark();
  if (const OpenTransaction* oldest = state_.transactions().Oldest()) {
    view.holding.push_back({.transactional_id = oldest->begun.transactional_id,
                            .last_stable_offset = last_stable_offset(),
                            .start_ms = oldest->begun.start_ms});
  }
  if (compactor_ != nullptr) view.compaction.push_back(compactor_->View());
  return view;
}

int64_t Partition::high_watermark() const { return state_.high_watermark(); }
int64_t Partition::log_start_offset() const { return state_.log_start_offset(); }
Replica& Partition::replica() { return replica_; }
const Replica& Partition::replica() const { return replica_; }

}  // namespace jangada::server
