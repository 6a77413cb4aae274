#include "server/partition/queues/partition_queues.h"

#include <algorithm>
#include <utility>

#include "server/partition/queues/queue_leader.h"

namespace jangada::server::queues {
namespace {

constexpr int64_t kOpeningPauseUs = 100'000;

Error NotOpenYet() {
  return {ErrorCode::kUnavailable,
          "the partition's leader has not opened the queue yet; try again"};
}

}  // namespace

PartitionQueues::PartitionQueues(const PartitionCore& core, OffsetFinder& finder, ReadLog read)
    : core_(core), finder_(finder), read_(std::move(read)) {}

PartitionQueues::~PartitionQueues() = default;

// ---- events ----

void PartitionQueues::Follow() {
  heeds_due_dates_.reset();
  run_counts_.Update();
  Reconcile(/*is_current=*/false);
}

void PartitionQueues::OnTransferBegins() {
  for (const auto& [name, leader] : leaders_) leader->HandOver();
}

void PartitionQueues::OnLeadershipLost() {
  term_.Restart();
  changing_.clear();
  is_reconcile_scheduled_ = false;
  std::exchange(leaders_, {}).clear();
}

void PartitionQueues::OnSettled(const SettleQueue& command) {
  for (const auto& [name, leader] : leaders_) {
    if (leader->id() == command.id) leader->OnCommitted(command);
  }
  handovers_.erase(command.id);
  if (command.locks.empty() || !core_.state().queues().all().contains(command.id)) return;
  handovers_[command.id] = {command.locks, core_.executor().NowUs()};
}

void PartitionQueues::OnReplaced(uint64_t id) {
  handovers_.erase(id);
  if (changing_.erase(id) > 0) core_.executor().Defer(term_.Guard([this] { Follow(); }));
}

void PartitionQueues::OnLogChanged() {
  for (const auto& [name, leader] : leaders_) leader->OnLogChanged();
}

// ---- following the metadata ----

std::map<uint64_t, PartitionQueues::Wanted> PartitionQueues::WantedQueues() const {
  std::map<uint64_t, Wanted> wanted;
  const ClusterMetadataPtr metadata = core_.options().queue_host->metadata();
  const auto topic = metadata->queues ? metadata->FindTopicOfGroup(core_.group()) : nullptr;
  if (topic == nullptr) return wanted;
  auto [reader, end] = metadata->queues->by_topic.equal_range(KeyOf(*topic));
  for (; reader != end; ++reader) {
    const QueueBinding& binding = reader->second->topics.at(reader->first);
    const bool was_added = core_.where().partition >= binding.partitions;
    wanted[binding.id] = {reader->second, was_added ? kEarliestOffset : binding.start_ms};
  }
  return wanted;
}

bool PartitionQueues::HeedsDueDates() {
  if (!heeds_due_dates_) {
    const auto heeds = [](const auto& entry) {
      return entry.second.queue->config.heeds_deliver_at;
    };
    heeds_due_dates_ =
        core_.options().queue_host != nullptr && std::ranges::any_of(WantedQueues(), heeds);
  }
  return *heeds_due_dates_;
}

std::unique_ptr<QueueLeader> PartitionQueues::NewLeader(uint64_t id, const QueueInfo& queue) {
  auto leader =
      std::make_unique<QueueLeader>(core_, read_, id, queue, run_counts_.partition_budget());
  if (const auto handover = handovers_.extract(id)) {
    leader->Inherit(handover.mapped().locks, handover.mapped().applied_us);
  }
  return leader;
}

/// The metadata of a node that has just started may be older than the partition's log. The leader
/// therefore serves only the queues on which both agree, and opens or closes a queue only once the
/// metadata is confirmed to be current.
void PartitionQueues::Reconcile(bool is_current) {
  if (core_.options().queue_host == nullptr || !core_.replica().IsReadyLeader()) return;
  if (core_.is_restoring()) return;
  if (core_.in_trash()) return DropLeadersInTrash();
  std::map<uint64_t, Wanted> missing = WantedQueues();
  std::vector<uint64_t> unwanted;
  for (const auto& [id, state] : core_.state().queues().all()) {
    const auto node = missing.extract(id);
    if (changing_.contains(id)) continue;
    if (node.empty() || node.mapped().queue->name != state.name) {
      unwanted.push_back(id);
      continue;
    }
    const QueueInfo& queue = *node.mapped().queue;
    std::unique_ptr<QueueLeader>& leader = leaders_[state.name];
    if (leader == nullptr) leader = NewLeader(id, queue);
    if (leader->id() == id) leader->Update(queue);
  }
  std::erase_if(missing, [this](const auto& entry) { return changing_.contains(entry.first); });
  if (missing.empty() && unwanted.empty()) return;
  if (!is_current) return ConfirmMetadata();
  for (const uint64_t id : unwanted) {
    if (!Propose(id, CloseQueue{id}, [](const Result<Proposed>&) {}).ok()) ReconcileLater();
  }
  for (const auto& [id, wanted] : missing) Open(id, wanted);
}

/// This frees their tables. They stay until their commands are applied, because after an undelete
/// their successors begin from the applied state.
void PartitionQueues::DropLeadersInTrash() {
  if (leaders_.empty()) return;
  if (core_.replica().applied() == core_.replica().status().last.index) {
    return std::exchange(leaders_, {}).clear();
  }
  for (const auto& [name, leader] : leaders_) leader->OnTrashed();
  ReconcileLater();
}

void PartitionQueues::ConfirmMetadata() {
  if (std::exchange(is_reconcile_scheduled_, true)) return;
  core_.options().queue_host->AwaitCurrentMetadata(
      core_.group(), term_.Guard([this](const Status& current) {
        is_reconcile_scheduled_ = false;
        current.ok() ? Reconcile(true) : ReconcileLater();
      }));
}

void PartitionQueues::ReconcileLater() {
  if (std::exchange(is_reconcile_scheduled_, true)) return;
  core_.executor().After(kOpeningPauseUs, term_.Guard([this] {
    is_reconcile_scheduled_ = false;
    Follow();
  }));
}

void PartitionQueues::Open(uint64_t id, const Wanted& wanted) {
  changing_.insert(id);
  const auto open = [this, id, name = wanted.queue->name](const Result<int64_t>& start) {
    changing_.erase(id);
    const auto ignore = [](const Result<Proposed>&) {};
    if (!start.ok() || !Propose(id, OpenQueue{id, name, *start}, ignore).ok()) ReconcileLater();
  };
  FindStart({.timestamp_ms = wanted.start_ms}, wanted.queue->config.read_committed,
            term_.Guard(open));
}

void PartitionQueues::FindStart(const QueueOrder& order, bool read_committed,
                                Callback<Result<int64_t>> done) {
  const int64_t timestamp_ms = order.offset ? kLatestOffset : order.timestamp_ms;
  auto on_listed = [this, lifetime = core_.lifetime().watch(), offset = order.offset, timestamp_ms,
                    read_committed,
                    done = std::move(done)](const Result<ListedOffset>& listed) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!listed.ok()) return done(listed.error());
    const PartitionState& state = core_.state();
    const int64_t end = read_committed ? listed->last_stable_offset : state.high_watermark();
    int64_t start = offset.value_or(listed->offset < 0 ? end : listed->offset);
    if (!offset && timestamp_ms != kEarliestOffset) start = std::min(start, end);
    done(std::clamp(start, state.log_start_offset(), state.high_watermark()));
  };
  finder_.ListOffset(timestamp_ms, std::move(on_listed));
}

Status PartitionQueues::Propose(uint64_t id, const PartitionCommand& command,
                                Callback<Result<Proposed>> done) {
  TRY(core_.replica().TryAppend(raft::EntryType::kCommand, EncodeCommand(command), 0,
                                std::move(done)));
  changing_.insert(id);
  const auto leader =
      std::ranges::find_if(leaders_, [id](const auto& entry) { return entry.second->id() == id; });
  if (leader != leaders_.end()) leaders_.extract(leader).mapped().reset();
  return {};
}

// ---- calls ----

Result<QueueLeader*> PartitionQueues::Find(const std::string& name) const {
  if (core_.in_trash()) return PartitionClosed();
  TRY(core_.replica().CheckReadyLeader());
  const auto found = leaders_.find(name);
  return found == leaders_.end() ? nullptr : found->second.get();
}

void PartitionQueues::Acquire(AcquireRecords request, Callback<Result<AcquiredRecords>> done) {
  const Result<QueueLeader*> leader = Find(request.worker.queue);
  if (!leader.ok()) return done(leader.error());
  if (*leader == nullptr) return done(AcquiredRecords());
  (*leader)->Acquire(std::move(request), std::move(done));
}

void PartitionQueues::Watch(WatchQueue request, Callback<Result<bool>> done) {
  const Result<QueueLeader*> leader = Find(request.worker.queue);
  if (!leader.ok()) return done(leader.error());
  if (*leader != nullptr) return (*leader)->Watch(std::move(request), std::move(done));
  core_.executor().After(std::clamp<int64_t>(request.max_wait_us, 1, kOpeningPauseUs),
                         [done = std::move(done)]() mutable { done(false); });
}

void PartitionQueues::Acknowledge(const AcknowledgeRecords& request,
                                  Callback<Result<Acknowledged>> done) {
  const Result<QueueLeader*> leader = Find(request.worker.queue);
  if (!leader.ok()) return done(leader.error());
  if (*leader != nullptr) return (*leader)->Acknowledge(request, std::move(done));
  Acknowledged none;
  for (const Acknowledgement& one : request.acknowledgements) none.not_held.push_back(one.offsets);
  done(std::move(none));
}

void PartitionQueues::Execute(const QueueOrder& order, Callback<Result<QueueOutcome>> done) {
  using Kind = QueueOrder::Kind;
  const Result<QueueLeader*> leader = Find(order.queue);
  if (!leader.ok()) return done(leader.error());
  const auto queue = FindQueue(*core_.options().queue_host->metadata(), order.queue);
  const bool is_open = *leader != nullptr && WantedQueues().contains((*leader)->id());
  if (queue == nullptr || (!is_open && order.kind != Kind::kFindStart)) return done(NotOpenYet());
  if (order.kind == Kind::kAwaitOpen) return done(QueueOutcome());
  if (order.kind == Kind::kListDead)
    return done((*leader)->redriver().List(order.offset.value_or(0)));
  if (order.kind >= Kind::kRedrive) return (*leader)->redriver().Resolve(order, std::move(done));
  FindStart(order, queue->config.read_committed,
            [this, order, done = std::move(done)](const Result<int64_t>& start) mutable {
              if (!start.ok()) return done(start.error());
              if (order.kind != Kind::kReset) return done(QueueOutcome{.start_offset = *start});
              Reset(order.queue, *start, std::move(done));
            });
}

void PartitionQueues::Reset(const std::string& name, int64_t start,
                            Callback<Result<QueueOutcome>> done) {
  const Result<QueueLeader*> leader = Find(name);
  if (!leader.ok()) return done(leader.error());
  if (*leader == nullptr) return done(NotOpenYet());
  if ((*leader)->Backlog().dying > 0) return done(LettersAreOwed());
  const auto answer = std::make_shared<Callback<Result<QueueOutcome>>>(std::move(done));
  const uint64_t id = (*leader)->id();
  const Status proposed =
      Propose(id, OpenQueue{id, name, start}, [answer, start](const Result<Proposed>& committed) {
        if (!committed.ok()) return (*answer)(committed.error());
        (*answer)(QueueOutcome{.start_offset = start});
      });
  if (!proposed.ok()) (*answer)(proposed.error());
}

void PartitionQueues::AddBacklogs(const std::string& queue, std::vector<QueueBacklog>& out) const {
  if (core_.in_trash()) return;
  for (const auto& [name, leader] : leaders_) {
    if (queue.empty() || name == queue) out.push_back(leader->Backlog());
  }
}

}  // namespace jangada::server::queues
