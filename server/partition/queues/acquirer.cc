#include "server/partition/queues/acquirer.h"

#include <algorithm>
#include <utility>

namespace jangada::server::queues {
namespace {

constexpr size_t kFreshReadBytes = 256 << 10;
constexpr size_t kRetryReadBytes = 32 << 10;
constexpr int64_t kBucketWaitUs = 300'000;
constexpr int kMostReadsOfCall = 64;
constexpr int kStepsOfTurn = 2'000;
constexpr int32_t kMostRecordsUnpackedOnShard = 20'000;
constexpr size_t kMostBytesHashedOnShard = 1 << 20;

bool IsAbandoned(const AcquireRecords& request) {
  return request.abandoned != nullptr && request.abandoned->cancelled();
}

}  // namespace

Acquirer::~Acquirer() {
  for (Call& call : std::exchange(calls_, {})) call.done(QueueMoved());
}

void Acquirer::Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) {
  calls_.push_back({std::move(request), std::move(done)});
  ServeCalls();
}

void Acquirer::DropBatches() {
  fresh_.Clear();
  retried_.Clear();
  due_records_.Clear();
}

// ---- what goes next ----

bool Acquirer::IsFull() const {
  if (order_ && order_->IsFull()) return true;
  const size_t runs = std::max(core_.table.runs(), core_.applied().unfinished.size());
  if (runs < kGuaranteedRuns) return false;
  return runs >= kMaxRuns || !core_.memory().runs.HasRoom(core_.owner) ||
         !core_.partition_runs.HasRoom(core_.owner);
}

std::string Acquirer::WhyFull() const {
  std::string cause = order_ ? order_->DescribeLongestLine() : "";
  if (!core_.memory().runs.HasRoom(core_.owner)) {
    return "too many records are delayed, or wait for another attempt or for their keys, on the "
           "node and in its trash" +
           core_.memory().runs.LargestHolder() + (cause.empty() ? "" : "; here " + cause);
  }
  if (!cause.empty()) return cause;
  cause = "too many records are delayed or wait for another attempt";
  if (core_.partition_runs.HasRoom(core_.owner)) return cause;
  return cause + " in the partition's queues" + core_.partition_runs.LargestHolder();
}

int64_t Acquirer::LocksLeft() const {
  if (journal_.is_refused() || (order_ && order_->holds_all())) return 0;
  return core_.config.max_locks - core_.table.records(RecordState::kAcquired);
}

std::optional<Acquirer::Candidate> Acquirer::Choose() const {
  const DeliveryTable& table = core_.table;
  std::optional<Candidate> ordinary = ChooseOrdinary();
  if (ordinary && !is_turn_of_suspects_) return ordinary;
  const auto* suspect = table.FirstSuspectFrom(fallback_.first_offset());
  if (suspect == nullptr || core_.executor().NowUs() < table.suspects_wait_until_us()) {
    return ordinary;
  }
  std::optional<Candidate> candidate = CandidateOf(*suspect);
  return candidate ? candidate : ordinary;
}

/// A long run splits into many when its records fail with different delays. At the limit of runs,
/// the runs with the most deliveries therefore go first, and a long run waits while too many are
/// delayed.
std::optional<Acquirer::Candidate> Acquirer::ChooseOrdinary() const {
  const DeliveryTable& table = core_.table;
  const OffsetRange visible{0, core_.end_offset()};
  const bool is_crowded = table.runs() >= kMaxRuns;
  const int64_t from = fallback_.first_offset();
  const auto* available = is_crowded ? table.LastAvailable() : nullptr;
  if (available == nullptr || available->offsets.first < from)
    available = table.FirstAvailableFrom(from);
  if (available != nullptr) return CandidateOf(*available);
  if (table.next() < from || table.next() >= visible.end || IsFull()) return std::nullopt;
  if (order_ && order_->has_unread_keys()) return std::nullopt;
  return Candidate{.offsets = {table.next(), visible.end}, .is_new = true};
}

std::optional<Acquirer::Candidate> Acquirer::CandidateOf(
    const DeliveryTable::Run& available) const {
  const size_t waiting_runs =
      core_.table.runs(RecordState::kDelayed) + core_.table.runs(RecordState::kArchiving);
  const bool would_crowd = waiting_runs >= kMaxRuns + kMaxRuns / 4 && available.offsets.size() > 1;
  const OffsetRange offsets = available.offsets.Within({0, core_.end_offset()});
  if (would_crowd || offsets.empty()) return std::nullopt;
  return Candidate{offsets, available.value};
}

// ---- serving the calls ----

void Acquirer::ServeCalls() {
  if (std::exchange(is_serving_, true)) return;
  for (int steps = 0; !waiting_.is_set() && !calls_.empty(); ++steps) {
    if (steps == kStepsOfTurn) {
      core_.executor().Post(
          core_.lifetime().Guard([this, hold = waiting_.Set()] { Resume(hold); }));
    } else if (!Step(calls_.front())) {
      Answer();
    }
  }
  is_serving_ = false;
  if (is_idle() && core_.memory().kept_bytes > core_.memory().max_kept_bytes()) DropBatches();
  core_.on_change();
}

void Acquirer::Resume(const BusyMark::Hold& hold) {
  hold.Release();
  ServeCalls();
}

void Acquirer::Answer() {
  Call call = std::move(calls_.front());
  calls_.pop_front();
  if (!call.failure.ok() && call.builder.records() == 0) return call.done(call.failure.error());
  if (call.builder.records() > 0) is_turn_of_suspects_ = !call.is_suspect;
  AcquiredRecords acquired = std::exchange(call.builder, {}).Build();
  acquired.lock_ms = core_.config.lock_ms;
  acquired.is_suspect = call.is_suspect;
  acquired.has_more = HasWork();
  if (acquired.ranges.empty()) return call.done(std::move(acquired));
  AnswerOnceConfirmed(std::move(call), std::move(acquired));
}

/// A leader that was replaced without knowing it would deliver records that its successor has
/// accepted. The next calls are served meanwhile, and those of one turn share one confirmation.
void Acquirer::AnswerOnceConfirmed(Call call, AcquiredRecords acquired) {
  unconfirmed_[++answers_] = {call.request.worker, acquired.ranges, call.locked_us};
  journal_.AwaitDeliverable([this, lifetime = core_.lifetime().watch(), number = answers_,
                             call = std::move(call),
                             acquired = std::move(acquired)](const Status& leads) mutable {
    if (lifetime.has_ended()) return call.done(QueueMoved());
    const bool is_locked = unconfirmed_.erase(number) > 0;
    if (is_locked && leads.ok() && !IsAbandoned(call.request))
      return call.done(std::move(acquired));
    if (is_locked) Unlock(call.request.worker, acquired.ranges);
    if (!leads.ok()) return call.done(leads.error());
    call.done(AcquiredRecords{.lock_ms = acquired.lock_ms, .has_more = true});
  });
}

void Acquirer::UnlockUnanswered(int64_t by_us) {
  UnlockUnansweredIf(
      [by_us](const QueueWorkerRef&, int64_t locked_us) { return locked_us <= by_us; });
}

void Acquirer::UnlockUnansweredOf(const std::string& member) {
  UnlockUnansweredIf(
      [&member](const QueueWorkerRef& worker, int64_t) { return worker.member == member; });
}

void Acquirer::UnlockUnansweredIf(
    const std::function<bool(const QueueWorkerRef&, int64_t)>& is_chosen) {
  for (auto next = unconfirmed_.begin(); next != unconfirmed_.end();) {
    const auto answer = next++;
    if (!is_chosen(answer->second.worker, answer->second.locked_us)) continue;
    Unlock(answer->second.worker, answer->second.ranges);
    unconfirmed_.erase(answer);
  }
  if (calls_.empty()) return;
  Call& call = calls_.front();
  if (call.builder.records() == 0 || !is_chosen(call.request.worker, call.locked_us)) return;
  Unlock(call.request.worker, std::exchange(call.builder, {}).Build().ranges);
  call.is_suspect = false;
}

void Acquirer::Unlock(const QueueWorkerRef& worker, const std::vector<AcquiredRange>& ranges) {
  std::vector<OffsetRange> not_held;
  for (const AcquiredRange& range : ranges) {
    core_.table.Acknowledge(worker, {range.offsets, AcknowledgeType::kReturn}, core_.Now(),
                            &not_held);
  }
  core_.on_change();
}

bool Acquirer::Step(Call& call) {
  const int64_t taken = call.builder.records();
  if (!call.failure.ok() || call.is_suspect || taken >= call.request.max_records) return false;
  if (LocksLeft() <= 0) return false;
  std::optional<Candidate> candidate = taken == 0 ? Choose() : ChooseOrdinary();
  if (!candidate) return false;
  if (order_ && !candidate->is_new) {
    const int64_t most = std::min(call.request.max_records - taken, LocksLeft());
    candidate->offsets = order_->AdmitAvailable(candidate->offsets, most);
    if (candidate->offsets.empty()) return true;
  }
  std::optional<BatchWindow::Extent> extent = fresh_.Find(candidate->offsets.first);
  if (!extent) extent = retried_.Find(candidate->offsets.first);
  if (!extent) extent = due_records_.Find(candidate->offsets.first);
  if (!extent) {
    if (++call.reads > kMostReadsOfCall) return false;
    Read(*candidate);
    return true;
  }
  candidate->offsets = candidate->offsets.Within(extent->offsets);
  if (extent->batch != nullptr) return TakeFrom(extent->batch, *candidate, call);
  Skip(candidate->offsets);
  return true;
}

/// The next leader may not have compacted its log yet. Unless it knows that these records were
/// skipped, it delivers them after the later ones of their keys.
void Acquirer::Skip(OffsetRange offsets) {
  core_.table.Skip(offsets);
  const int64_t clean_point = core_.partition.state().compaction().points().clean_point;
  if (order_ && offsets.first < clean_point) journal_.Fence();
}

/// REQUIRES: the candidate lies within the batch.
bool Acquirer::TakeFrom(const std::shared_ptr<KeptBatch>& batch, Candidate candidate, Call& call) {
  if (!call.builder.MayAdd(*batch)) return false;
  const OffsetRange all = candidate.offsets;
  int64_t wanted = call.request.max_records - call.builder.records();
  if (!call.request.is_exact && all.size() - wanted <= call.request.max_records)
    wanted = all.size();
  const bool is_suspect = core_.table.IsSuspect(candidate.state);
  wanted = is_suspect ? 1 : std::min({wanted, all.size(), LocksLeft()});
  OffsetRange offsets{all.first, all.first + wanted};
  const bool honours_due_dates = candidate.is_new && core_.config.heeds_deliver_at;
  const bool needs_keys = candidate.is_new && order_;
  if (const std::optional<UnpackedBatch>& unpacked = batch->unpacked) {
    offsets = unpacked->Filled(offsets);
    if (offsets.empty()) {
      Skip(unpacked->Hole(all));
      return true;
    }
    const auto delayed = honours_due_dates
                             ? unpacked->FirstDelayed(offsets, core_.AgreedDateMs().value_or(0))
                             : std::nullopt;
    if (delayed && delayed->offset == offsets.first) {
      core_.table.Delay({delayed->offset, delayed->offset + 1}, delayed->due_ms);
      return true;
    }
    if (delayed) offsets.end = delayed->offset;
  } else if (honours_due_dates || needs_keys || batch->has_holes() ||
             AcquiredRecordsBuilder::IsWorthSlicing(*batch, wanted)) {
    Unpack(batch);
    return true;
  }
  if (call.builder.records() > 0 &&
      call.builder.BytesWith(*batch, offsets) > call.request.max_bytes) {
    return false;
  }
  if (order_ && needs_keys && batch->unpacked)
    offsets = order_->AdmitNew(offsets, *batch->unpacked);
  if (offsets.empty()) return true;
  const int64_t now_us = core_.executor().NowUs();
  if (call.builder.records() == 0) call.locked_us = now_us;
  core_.table.Lock(offsets, candidate.state, call.request.worker, now_us);
  call.builder.Add(batch, {offsets, candidate.state.delivery_count + 1});
  call.is_suspect = is_suspect;
  return true;
}

// ---- what a call waits for ----

void Acquirer::Read(const Candidate& candidate) {
  if (!candidate.is_new) {
    for (const auto& batch : retried_.batches()) due_records_.Add(*batch, core_.table, core_.Now());
    retried_.Clear();
  }
  const int64_t offset = candidate.offsets.first;
  const bool read_committed = core_.config.read_committed;
  const auto on_read = [this, offset, read_committed, hold = waiting_.Set(),
                        &window = candidate.is_new ? fresh_ : retried_](Result<FetchResult> read) {
    const bool is_outdated = offset < core_.partition.state().log_start_offset() ||
                             read_committed != core_.config.read_committed;
    if (is_outdated) return Resume(hold);
    if (read.ok()) {
      window.Fill(*std::move(read), offset);
      damage_.clear();
      if (window.Find(offset)) return Resume(hold);
      read = Error{ErrorCode::kUnavailable, "the partition's log is being rewritten; try again"};
    }
    if (core_.partition.state().IsRemote(offset)) {
      fallback_.Begin(offset);
      return Resume(hold);
    }
    if (read.error().code == ErrorCode::kDataCorrupt) damage_ = read.error().message;
    calls_.front().failure = read.error();
    Resume(hold);
  };
  core_.read({.offset = offset,
              .max_bytes = candidate.is_new ? kFreshReadBytes : kRetryReadBytes,
              .max_wait_us = core_.partition.state().IsRemote(offset) ? kBucketWaitUs : 0,
              .read_committed = read_committed,
              .awaits_bucket = false},
             core_.lifetime().Guard(on_read));
}

void Acquirer::Unpack(const std::shared_ptr<KeptBatch>& batch) {
  const bool hashes_keys = order_.has_value();
  const bool is_cheap = !batch->is_compressed && batch->records <= kMostRecordsUnpackedOnShard &&
                        (!hashes_keys || batch->stored.bytes.size() <= kMostBytesHashedOnShard);
  const auto on_unpacked = [this, batch, hold = waiting_.Set()](Result<UnpackedBatch> unpacked) {
    if (!unpacked.ok()) {
      damage_ = unpacked.error().message;
      calls_.front().failure = Error{ErrorCode::kDataCorrupt, damage_};
      return Resume(hold);
    }
    for (BatchWindow* window : {&fresh_, &retried_}) {
      const auto held = window->Find(batch->offsets.end - 1);
      if (held && held->batch == batch) window->Count(unpacked->memory_bytes());
    }
    batch->unpacked = *std::move(unpacked);
    Resume(hold);
  };
  RunAside(
      is_cheap ? nullptr : core_.partition.options().workers, core_.caller_key, core_.executor(),
      [stored = batch->stored, hashes_keys] { return UnpackedBatch::Of(stored, hashes_keys); },
      core_.lifetime().Guard(on_unpacked));
}

}  // namespace jangada::server::queues
