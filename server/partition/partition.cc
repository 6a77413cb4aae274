#include "server/partition/partition.h"

#include <utility>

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
    partition_.state_.Apply(entry);
    if (const auto* give_up = command ? std::get_if<GiveUpCommand>(&*command) : nullptr) {
      partition_.OnGivenUp(*give_up);
    }
    partition_.OnApplied(entry, old_log_start);
  }
  Bytes EncodeState() const override { return partition_.state_.Encode(); }
  bool AppliedEverything() const override { return !stuck_; }
  int64_t log_start_offset() const override { return partition_.state_.log_start_offset(); }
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
      waiters_(context.executor, options.max_fetch_waiters),
      replica_(options.replica, context, std::make_unique<Machine>(*this, observer), observer) {}

Partition::~Partition() {
  context_.executor.Cancel(retention_timer_);
  context_.executor.Cancel(expiry_timer_);
  context_.executor.Cancel(waiting_timer_);
}

void Partition::OnApplied(const raft::Entry& entry, int64_t old_log_start) {
  if (state_.log_start_offset() != old_log_start) replica_.OnLogStartMoved();
  ResumeSoon();  // what was committed left room
  if (entry.type != raft::EntryType::kRecords) return;
  OnBatchApplied(entry);
  appended_since_check_ = true;
  if (waiters_.empty()) return;
  // Readers are woken once a turn, after the replica has noted what it applied.
  committed_bytes_ += entry.payload.size();
  if (std::exchange(wake_scheduled_, true)) return;
  context_.executor.Defer(IfAlive([this] { WakeWaiters(); }));
}

void Partition::WakeWaiters() {
  wake_scheduled_ = false;
  waiters_.OnCommitted(std::exchange(committed_bytes_, 0));
}

void Partition::OnLeaderReady() {
  appended_since_check_ = true;
  retention_due_ms_ = undated_to_ = 0;
  ArmRetention();
  ArmExpiry();
  // The first leader's first entry is the first of all.
  unknown_producers_.Begin(context_.executor.NowUs(), /*first=*/replica_.applied() <= 1);
  ResumeSoon();
}

void Partition::OnLeadershipLost() {
  context_.executor.Cancel(std::exchange(retention_timer_, 0));
  context_.executor.Cancel(std::exchange(expiry_timer_, 0));
  idle_producers_.Clear();
  ForgetFlights();
  RefuseWaiting();
  waiters_.WakeAll(FetchWaiters::Wake::kNotServing);
}

// ---- the public face ----

Status Partition::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  return replica_.Start(state, bootstrap);
}

void Partition::Stop(Callback<> done) {
  replica_.Stop(std::move(done));
  waiters_.WakeAll(FetchWaiters::Wake::kNotServing);
}

void Partition::Remove(Callback<Status> done) {
  replica_.Remove(std::move(done));
  waiters_.WakeAll(FetchWaiters::Wake::kNotServing);
}

void Partition::UpdateConfig(const TopicConfig& config) {
  config_ = config;
  retention_due_ms_ = 0;
  appended_since_check_ = true;
}

void Partition::UpdateTopic(const std::string& name, bool in_trash) {
  where_.topic = name;
  in_trash_ = in_trash;
  if (in_trash) waiters_.WakeAll(FetchWaiters::Wake::kNotServing);
}

ReplicaCounters Partition::counters() const {
  ReplicaCounters counters = replica_.counters();
  counters.Add(fetched_);
  return counters;
}

ReplicaVitals Partition::vitals() const {
  ReplicaVitals vitals = replica_.vitals();
  vitals.waiting_fetches = waiters_.size();
  return vitals;
}

PartitionGauges Partition::gauges() const {
  PartitionGauges gauges = GaugesOf(where_);
  gauges.log_start_offset = log_start_offset();
  gauges.high_watermark = high_watermark();
  return gauges;
}

PartitionView Partition::View() const {
  PartitionView view = ViewOf(where_, options_.replica);
  view.log_start_offset = log_start_offset();
  view.high_watermark = high_watermark();
  return view;
}

int64_t Partition::high_watermark() const { return state_.high_watermark(); }
int64_t Partition::log_start_offset() const { return state_.log_start_offset(); }
Replica& Partition::replica() { return replica_; }
const Replica& Partition::replica() const { return replica_; }

}  // namespace jangada::server
