#include "server/partition/partition.h"

#include <functional>
#include <utility>

#include "server/partition/bucket/bucket_leader.h"
#include "server/partition/bucket/restorer.h"
#include "server/partition/compactor.h"
#include "server/partition/mirror/importer.h"

namespace jangada::server {

namespace {

Error BeingRestored() {
  return {ErrorCode::kUnavailable, "the partition is being restored from the bucket; try again"};
}

}  // namespace

// ---- the state machine ----

class Partition::Machine final : public StateMachine {
 public:
  Machine(Partition& partition, PartitionState& state, const PartitionOptions& options,
          ReplicaObserver& observer)
      : partition_(partition), state_(state), options_(options), observer_(observer) {}

  void Apply(const raft::Entry& entry) override {
    if (stuck_) return;
    const bool is_command = entry.type == raft::EntryType::kCommand;
    const auto command = is_command ? DecodeCommand(entry.payload.view()) : std::nullopt;
    if (is_command && !command) {
      stuck_ = true;
      return observer_.OnFatal(options_.replica.group,
                               {ErrorCode::kUnsupportedVersion,
                                "a partition's log has a command that this program does not know; "
                                "run the version that wrote it"});
    }
    const int64_t old_local_start = state_.local_start_offset();
    const LogEnds before = partition_.fetcher_.ends();
    command ? state_.Apply(entry, *command) : state_.Apply(entry);
    if (command) partition_.OnCommand(*command);
    partition_.OnApplied(entry, old_local_start, before);
  }
  Bytes EncodeState() const override { return state_.Encode(); }
  bool AppliedEverything() const override { return !stuck_; }
  int64_t log_start_offset() const override { return state_.log_start_offset(); }
  int64_t local_start_offset() const override { return state_.local_start_offset(); }
  CleanPoints clean_points() const override { return state_.compaction().points(); }
  Result<CleanPoints> CleanPointsIn(std::string_view state, int64_t next_offset) const override {
    PartitionState decoded(options_.max_producers);
    TRY(decoded.Restore(state, next_offset, 0));
    return decoded.compaction().points();
  }
  Status RestoreState(std::string_view state, int64_t next_offset,
                      int64_t log_start_offset) override {
    TRY(state_.Restore(state, next_offset, log_start_offset));
    partition_.queues_.CountRuns();
    partition_.producer_expiry_.ChargeBudget();
    return {};
  }
  void OnLeaderReady(raft::Term term) override { partition_.OnLeaderReady(term); }
  void OnTransferBegins() override { partition_.queues_.OnTransferBegins(); }
  void OnLeadershipLost() override { partition_.OnLeadershipLost(); }

 private:
  Partition& partition_;
  PartitionState& state_;
  const PartitionOptions& options_;
  ReplicaObserver& observer_;
  bool stuck_ = false;  // an entry could not be applied: nothing after it may be
};

Partition::Partition(const PartitionOptions& options, const ReplicaContext& context,
                     ReplicaObserver& observer)
    : state_(options.max_producers),
      core_(options, context, state_, &replica_),
      fence_(core_),
      appender_(core_, &fence_),
      fetcher_(core_),
      offset_finder_(core_),
      trimmer_(core_, std::bind_front(&Partition::Read, this)),
      producer_expiry_(core_),
      lost_batches_(core_),
      queues_(core_, offset_finder_, std::bind_front(&Partition::Read, this)),
      replica_(options.replica, context,
               std::make_unique<Machine>(*this, state_, core_.options(), observer), observer) {}

Partition::~Partition() = default;

void Partition::OnCommand(const PartitionCommand& command) {
  if (std::holds_alternative<bucket::AdvanceWatermark>(command)) return;
  if (std::holds_alternative<MirrorCommand>(command)) return;
  if (std::holds_alternative<Divergence>(command)) return;
  if (std::holds_alternative<KeepRecords>(command)) return trimmer_.OnConfigChanged();
  if (std::holds_alternative<ExpireProducersCommand>(command)) appender_.OnProducersExpired();
  if (const auto* give_up = std::get_if<GiveUpCommand>(&command)) lost_batches_.OnGivenUp(*give_up);
  if (const auto* open = std::get_if<queues::OpenQueue>(&command)) queues_.OnReplaced(open->id);
  if (const auto* close = std::get_if<queues::CloseQueue>(&command)) queues_.OnReplaced(close->id);
  if (const auto* settle = std::get_if<queues::SettleQueue>(&command)) queues_.OnSettled(*settle);
  queues_.CountRuns();
  if (!std::holds_alternative<bucket::BucketCommand>(command)) core_.CountQueueChange();
  if (restorer_ != nullptr && !core_.is_restoring()) OnLeaderReady(replica_.status().term);
}

void Partition::OnApplied(const raft::Entry& entry, int64_t old_local_start,
                          const LogEnds& before) {
  if (state_.local_start_offset() != old_local_start) replica_.OnLogStartMoved();
  producer_expiry_.ChargeBudget();
  appender_.OnEntryApplied(entry);
  fetcher_.OnEntryApplied(entry, before);
  queues_.OnLogChanged();
  if (entry.type != raft::EntryType::kRecords) return;
  appender_.OnBatchApplied(entry);
  trimmer_.OnBatchApplied();
  fetcher_.OnBatchApplied(entry);
  if (bucket_leader_ != nullptr) bucket_leader_->uploader.OnBatchApplied(entry.payload.size());
}

void Partition::OnLeaderReady(raft::Term term) {
  const bool has_bucket = core_.options().bucket != nullptr;
  restorer_ = has_bucket && core_.is_restoring() ? std::make_unique<Restorer>(core_) : nullptr;
  if (core_.is_restoring()) return;
  if (has_bucket) bucket_leader_ = std::make_unique<BucketLeader>(core_);
  fence_.OnLeaderReady();
  UpdateImporter();
  trimmer_.OnLeaderReady();
  producer_expiry_.OnLeaderReady();
  UpdateCompactor();
  fetcher_.OnLeaderReady(term);
  appender_.OnLeaderReady();
  queues_.Follow();
}

void Partition::OnLeadershipLost() {
  trimmer_.OnLeadershipLost();
  producer_expiry_.OnLeadershipLost();
  fence_.OnLeadershipLost();
  importer_.reset();
  compactor_.reset();
  bucket_leader_.reset();
  restorer_.reset();
  appender_.OnLeadershipLost();
  queues_.OnLeadershipLost();
  fetcher_.OnLeadershipLost();
}

void Partition::UpdateCompactor() {
  if (!core_.config().compacts || !replica_.IsReadyLeader() || core_.is_restoring()) {
    return compactor_.reset();
  }
  if (compactor_ != nullptr) return compactor_->OnConfigChanged();
  compactor_ = std::make_unique<Compactor>(
      Compactor::Context{.shard = core_.context(),
                         .options = core_.options().replica,
                         .replica = &replica_,
                         .state = state_,
                         .config = core_.config(),
                         .check_us = core_.options().compaction_check_us,
                         .min_dirty_bytes = core_.options().min_dirty_bytes,
                         .headers_true_from_ms = core_.options().headers_true_from_ms,
                         .uploader = bucket_leader_ ? &bucket_leader_->uploader : nullptr});
}

void Partition::UpdateImporter() {
  if (importer_ != nullptr || !replica_.IsReadyLeader() || core_.is_restoring()) return;
  if (core_.config().mirror_generation == 0 && state_.mirror().last.generation == 0) return;
  importer_ = std::make_unique<Importer>(core_, &fence_, &trimmer_);
}

// ---- life ----

Status Partition::Start(const storage::GroupState& state, const raft::Membership& bootstrap) {
  return replica_.Start(state, bootstrap);
}

void Partition::Stop(Callback<> done) {
  replica_.Stop(std::move(done));
  fetcher_.WakeAll();
}

void Partition::Remove(Callback<Status> done) {
  replica_.Remove(std::move(done));
  fetcher_.WakeAll();
}

void Partition::UpdateConfig(const TopicConfig& config) {
  core_.UpdateConfig(config);
  fence_.OnConfigChanged();
  UpdateImporter();
  UpdateCompactor();
  trimmer_.OnConfigChanged();
}

void Partition::UpdateTopic(const std::string& name, bool in_trash) {
  core_.UpdateTopic(name, in_trash);
  if (in_trash) fetcher_.WakeAll();
  producer_expiry_.ChargeBudget();
  queues_.Follow();
}

// ---- requests ----

void Partition::Append(ProduceRequest request, Callback<Result<ProduceResult>> done) {
  if (core_.is_restoring()) return done(BeingRestored());
  const DueDates due_dates = queues_.HeedsDueDates() ? DueDates::kChecked : DueDates::kIgnored;
  appender_.Append(std::move(request), due_dates, std::move(done));
}

void Partition::AppendDeadLetters(ProduceRequest request, Callback<Result<ProduceResult>> done) {
  if (core_.is_restoring()) return done(BeingRestored());
  appender_.Append(std::move(request), DueDates::kIgnored, std::move(done));
}

void Partition::Import(ImportRequest request, Callback<Result<ImportResult>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (core_.is_restoring()) return done(BeingRestored());
  const std::string& topic = core_.where().topic;
  if (request.topic_id != core_.options().topic_id) {
    return done(Error{ErrorCode::kUnknownTopic, "topic '" + topic + "' has another id now"});
  }
  if (importer_ == nullptr) {
    return done(Error{ErrorCode::kFailedPrecondition, "topic '" + topic + "' is no mirror"});
  }
  importer_->Import(std::move(request), std::move(done));
}

void Partition::Read(FetchRequest request, Callback<Result<FetchResult>> done) {
  if (core_.is_restoring()) return done(BeingRestored());
  fetcher_.Read(std::move(request), std::move(done));
}

void Partition::ListOffset(int64_t timestamp_ms, Callback<Result<ListedOffset>> done) {
  if (core_.is_restoring()) return done(BeingRestored());
  offset_finder_.ListOffset(timestamp_ms, std::move(done));
}

void Partition::FindEpochEnd(int32_t epoch, Callback<Result<EpochEnd>> done) {
  if (core_.is_restoring()) return done(BeingRestored());
  offset_finder_.FindEpochEnd(epoch, std::move(done));
}

void Partition::DeleteRecords(int64_t offset, Callback<Result<int64_t>> done,
                              int64_t backup_wait_us) {
  if (core_.is_restoring()) return done(BeingRestored());
  trimmer_.DeleteRecords(offset, backup_wait_us, std::move(done));
}

void Partition::Compact(Callback<Result<int64_t>> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  if (core_.is_restoring()) return done(BeingRestored());
  if (compactor_ == nullptr) {
    return done(
        Error{ErrorCode::kFailedPrecondition,
              "the topic is not compacted. If only the last record of each key matters, set "
              "cleanup.policy=compact; that would destroy a history such as a ledger"});
  }
  compactor_->CompactNow(std::move(done));
}

void Partition::GiveUpLost(int64_t base_offset, int64_t end_offset, Callback<Status> done) {
  lost_batches_.GiveUp(base_offset, end_offset, std::move(done));
}

void Partition::RepairLost(std::vector<raft::Entry> copies, int64_t cleaned,
                           Callback<Status> done) {
  lost_batches_.Repair(std::move(copies), cleaned, std::move(done));
}

// ---- what can be seen ----

/// A follower answers too, with what it has applied: Kafka's tools ask a node about all its
/// replicas.
Result<std::vector<ProducerDescription>> Partition::DescribeProducers() const {
  std::vector<ProducerDescription> described;
  for (const Producers::Producer& producer : state_.producers().ById()) {
    const int64_t producer_id = producer.id();
    const OpenTransaction* open = state_.transactions().Find(producer_id);
    described.push_back({.producer = open != nullptr
                                         ? open->begun.producer
                                         : ProducerIdentity{producer_id, producer.epoch()},
                         .last_sequence = producer.last().last_sequence,
                         .last_timestamp_ms = producer.last().timestamp_ms,
                         .transaction_first_offset = open != nullptr ? open->first_offset : -1});
  }
  return described;
}

std::optional<MirrorView> Partition::DescribeMirror() const {
  if (importer_ == nullptr || core_.in_trash()) return std::nullopt;
  return importer_->View();
}

ReplicaCounters Partition::counters() const {
  ReplicaCounters counters = replica_.counters();
  counters.Add(fetcher_.counters());
  counters.orphans_aborted = appender_.participant().orphans_aborted();
  return counters;
}

ReplicaVitals Partition::vitals() const {
  ReplicaVitals vitals = replica_.vitals();
  vitals.waiting_fetches = fetcher_.waiting_fetches();
  if (compactor_ != nullptr) vitals.dirty_bytes = compactor_->dirty_bytes();
  return vitals;
}

PartitionGauges Partition::gauges() const {
  PartitionGauges gauges = GaugesOf(core_.where());
  gauges.log_start_offset = log_start_offset();
  gauges.high_watermark = high_watermark();
  gauges.last_stable_offset = last_stable_offset();
  gauges.compacted = core_.config().compacts;
  if (gauges.compacted) {
    const ReplicaVitals now = vitals();
    gauges.dirty_bytes = now.dirty_bytes;
    gauges.last_cleaned_ms = now.last_cleaned_ms;
  }
  return gauges;
}

PartitionView Partition::View() const {
  PartitionView view = ViewOf(core_.where(), core_.options().replica);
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
