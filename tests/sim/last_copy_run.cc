#include "tests/sim/last_copy_run.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/broker/give_up.h"
#include "server/broker/replica_survey.h"
#include "server/cluster/feature_level.h"
#include "server/partition/visible_batches.h"
#include "storage/record_batch/marker.h"
#include "storage/record_batch/record_batch.h"
#include "storage/rocks/db/rows.h"
#include "tests/sim/choice.h"
#include "tests/sim/last_copy_writer.h"
#include "tests/sim/rot.h"

namespace jangada::sim {
namespace {

constexpr int64_t kRepairUs = 60 * kSecond;
/// A transaction whose beginning is lost may stay open for 15 minutes.
constexpr int64_t kTransactionsEndUs = 17 * 60 * kSecond;
constexpr char kCoordinatorCommand[] = "command of a coordinator";

Error Wrong(std::string what) { return {ErrorCode::kInternal, std::move(what)}; }

/// Three founders in fine weather, with the sizes of some seed's world.
Swarm QuietSwarm(Random random) {
  while (true) {
    Swarm swarm = MakeSwarm(random.Next(), /*faults=*/false);
    if (swarm.nodes != 3 || swarm.seed_nodes != 3 || swarm.replaced != 0) continue;
    swarm.checks_logs = false;
    swarm.config.transactions.max_timeout_ms = server::Config().transactions.max_timeout_ms;
    return swarm;
  }
}

std::string KindOf(const raft::Entry& entry) {
  switch (entry.type) {
    case raft::EntryType::kNoop: return "no-op";
    case raft::EntryType::kMembership: return "membership";
    case raft::EntryType::kCommand: return "command";
    case raft::EntryType::kGap: return entry.span > 4096 ? "long gap" : "gap";
    case raft::EntryType::kRecords: break;
  }
  const std::optional<storage::Marker> marker = storage::DecodeMarker(entry.payload.view());
  return !marker ? "batch" : marker->commit ? "commit marker" : "abort marker";
}

class LastCopyRun final : public Judge {
 public:
  explicit LastCopyRun(uint64_t seed)
      : world_(seed),
        random_(world_.Stream(0x6c617374)),
        swarm_(QuietSwarm(Random(random_.Next()))),
        cluster_(world_, swarm_, *this, reached_),
        writer_(cluster_, Random(random_.Next())),
        is_compacted_(random_.Chance(1, 2)) {}

  LastCopyOutcome Run() {
    const Status played = Play();
    if (!played.ok()) outcome_.failure = played.error().message;
    return outcome_;
  }
  void Fail(const std::string& checker, const std::string& what) override {
    outcome_.failure = checker + ": " + what;
  }

 private:
  enum class Reading : uint8_t { kAroundDamage, kWhole };

  Status Play();
  Status Fill();
  Status TakeStep();
  Status Compact();
  Status Lead(NodeId node);
  Status ReplaceAReplica();
  Status FinishOpenTransaction();
  bool AwaitEndOfTransactions();

  std::vector<storage::EntryRow> RowsOf(NodeId node, GroupId group);
  GroupId BusiestCoordinator();
  void DamageLastCopies();
  void Restart(bool all);

  Status GiveUp();
  server::SurveyedReplica Survey(NodeId node);
  Status GiveUpAt(NodeId leader, const std::vector<server::LostRange>& ranges);

  Result<RecordsByOffset> Read(Reading reading);
  Status JudgeReads();

  Reached reached_;
  World world_;
  Random random_;
  const Swarm swarm_;
  Cluster cluster_;
  LastCopyWriter writer_;
  const bool is_compacted_;

  std::vector<NodeId> replicas_;  // of the partition
  int64_t trimmed_to_ = 0;
  std::optional<int64_t> open_from_;  // no record of the open transaction lies below it
  GroupId struck_group_;
  std::set<int64_t> damaged_offsets_;
  std::set<int64_t> given_up_;
  LastCopyOutcome outcome_;
};

Status LastCopyRun::Play() {
  TRY(Fill());
  DamageLastCopies();
  if (random_.Chance(3, 4)) Restart(/*all=*/random_.Chance(1, 2));
  writer_.RunFor(5 * kSecond);
  if (cluster_.LeaderOf(writer_.group())) TRY(Read(Reading::kAroundDamage));
  TRY(GiveUp());
  if (random_.Chance(1, 2)) Restart(/*all=*/true);
  TRY(FinishOpenTransaction());
  TRY(random_.Chance(1, 2) ? writer_.WriteBatch() : writer_.WriteTransaction("afterwards", true));
  if (is_compacted_ && random_.Chance(1, 2)) TRY(Compact());
  for (const NodeId node : replicas_) {
    TRY(Lead(node));
    TRY(JudgeReads());
  }
  if (replicas_.size() < cluster_.ids().size()) {
    TRY(ReplaceAReplica());
    TRY(Lead(replicas_.back()));
    TRY(JudgeReads());
  }
  if (is_compacted_) TRY(Compact());
  return JudgeReads();
}

// ---- a life before the damage ----

Status LastCopyRun::Fill() {
  for (const NodeId id : cluster_.ids()) {
    cluster_.node(id).clock().Synchronize();
    cluster_.node(id).Start();
  }
  writer_.RunUntil(kRepairUs, [this] {
    return cluster_.Metadata()->feature_level == server::kNewestFeatureLevel;
  });
  writer_.RunFor(5 * kSecond);
  TRY(writer_.CreateTopic(static_cast<int32_t>(1 + random_.Below(3)), is_compacted_));
  replicas_ = cluster_.Metadata()->FindTopic(writer_.where().topic)->partitions.front().replicas;
  if (random_.Chance(1, 6)) {
    for (int left = is_compacted_ ? 4200 : 400; left > 0; --left) TRY(writer_.WriteBatch());
    if (is_compacted_) TRY(Compact());
  }
  for (uint64_t left = 10 + random_.Below(40); left > 0; --left) TRY(TakeStep());
  if (!AwaitEndOfTransactions()) return Wrong("transactions do not end");
  if (random_.Chance(1, 2)) {
    open_from_ = writer_.written().rbegin()->first + 1;
    TRY(writer_.WriteTransaction("writer-0", std::nullopt));
  }
  TRY(writer_.WriteBatch());  // a log that has lost its end is another case
  writer_.RunFor(kSecond);
  return {};
}

Status LastCopyRun::TakeStep() {
  const uint64_t draw = random_.Below(20);
  if (draw < 7 || writer_.written().empty()) return writer_.WriteBatch();
  if (draw < 16) {
    return writer_.WriteTransaction("writer-" + std::to_string(draw % 2), random_.Chance(1, 2));
  }
  if (draw == 16) return Lead(OneOf(replicas_, random_));
  if (draw == 17) return replicas_.size() < cluster_.ids().size() ? ReplaceAReplica() : Status();
  if (is_compacted_) return Compact();
  trimmed_to_ = std::max(trimmed_to_, writer_.written().rbegin()->first / 3);
  TRY(writer_.AskAny<int64_t>([this](server::Broker& broker, auto reply) {
    broker.DeleteRecords(writer_.where(), trimmed_to_, std::move(reply));
  }));
  return {};
}

Status LastCopyRun::Compact() {
  TRY_ASSIGN(const int64_t point,
             writer_.AskAny<int64_t>([this](server::Broker& broker, auto reply) {
               broker.Compact(writer_.where(), std::move(reply));
             }));
  const auto is_cleaned = [&](NodeId id) {
    const server::Replica* replica = cluster_.node(id).FindReplica(writer_.group());
    return replica != nullptr && replica->cleaning().mark().clean_point >= point;
  };
  if (writer_.RunUntil(5 * kRepairUs, [&] { return std::ranges::all_of(replicas_, is_cleaned); })) {
    return {};
  }
  return Wrong("not every replica is cleaned up to " + std::to_string(point));
}

Status LastCopyRun::Lead(NodeId node) {
  const auto leads = [&] {
    const std::optional<NodeId> leader = cluster_.LeaderOf(writer_.group());
    if (!leader || *leader == node) return leader.has_value();
    (void)writer_.Ask<Unit>(*leader, [&](SimNode& at, Callback<Result<Unit>> reply) {
      at.broker().TransferLeadership(writer_.where(), node, AsUnit(std::move(reply)));
    });
    return false;
  };
  if (writer_.RunUntil(kRepairUs, leads)) return {};
  return Wrong("node " + std::to_string(node.value()) + " does not come to lead");
}

Status LastCopyRun::ReplaceAReplica() {
  const std::vector<NodeId> all = cluster_.ids();
  replicas_.push_back(*std::ranges::find_if(
      all, [this](NodeId id) { return std::ranges::count(replicas_, id) == 0; }));
  replicas_.erase(replicas_.begin());
  TRY(writer_.AskAny<Unit>([this](server::Broker& broker, auto reply) {
    broker.MovePartition(writer_.where(), replicas_, AsUnit(std::move(reply)));
  }));
  const bool moved = writer_.RunUntil(5 * kRepairUs, [this] {
    const auto voters = cluster_.VotersOf(writer_.group());
    return voters && std::ranges::is_permutation(*voters, replicas_);
  });
  writer_.RunFor(5 * kSecond);  // for the controller to hear of it
  return moved ? Status() : Wrong("a new replica does not catch up");
}

/// A producer that has lost a batch, or whose coordinator has lost a command, may have to restart.
Status LastCopyRun::FinishOpenTransaction() {
  if (!open_from_ || struck_group_ != writer_.group()) return {};
  const auto is_record = [this](int64_t offset) { return writer_.written().contains(offset); };
  if (std::any_of(damaged_offsets_.lower_bound(*open_from_), damaged_offsets_.end(), is_record)) {
    return {};
  }
  return writer_.FinishTransaction("writer-0");
}

bool LastCopyRun::AwaitEndOfTransactions() {
  return writer_.RunUntil(kTransactionsEndUs, [this] {
    writer_.RunFor(kSecond);
    const std::optional<NodeId> leader = cluster_.LeaderOf(writer_.group());
    if (!leader) return false;
    const server::Partition* partition = cluster_.node(*leader).FindPartition(writer_.group());
    return partition->last_stable_offset() == partition->high_watermark();
  });
}

// ---- the damage ----

std::vector<storage::EntryRow> LastCopyRun::RowsOf(NodeId node, GroupId group) {
  std::vector<storage::EntryRow> rows;
  for (const auto& [key, value] : cluster_.node(node).disk().table(Family::kEntries)) {
    if (storage::GroupOfKey(key) != group) continue;
    rows.push_back(storage::DecodeEntry(group, storage::IndexOfKey(key), value).value());
  }
  return rows;
}

GroupId LastCopyRun::BusiestCoordinator() {
  const auto topic = cluster_.Metadata()->FindTopic("__transaction_state");
  if (topic == nullptr) return writer_.group();
  const auto rows = [this](const auto& one) { return RowsOf(NodeId(1), one.group).size(); };
  return std::ranges::max_element(topic->partitions, {}, rows)->group;
}

void LastCopyRun::DamageLastCopies() {
  struck_group_ = random_.Chance(1, 8) ? BusiestCoordinator() : writer_.group();
  const bool is_partition = struck_group_ == writer_.group();
  const std::vector<NodeId> holders = is_partition ? replicas_ : cluster_.ids();
  const std::vector<storage::EntryRow> rows = RowsOf(holders.front(), struck_group_);
  std::map<std::string, std::vector<size_t>> by_kind;
  for (size_t at = 0; at + 1 < rows.size(); ++at) {
    by_kind[is_partition ? KindOf(rows[at].entry) : kCoordinatorCommand].push_back(at);
  }
  if (by_kind.empty()) return;
  auto kind = std::next(by_kind.begin(), static_cast<int>(random_.Below(by_kind.size())));
  if (by_kind.contains("long gap")) kind = by_kind.find("long gap");
  outcome_.struck = kind->first;
  // The last command may be the beginning of the open transaction.
  const size_t first = random_.Chance(1, 3) ? kind->second.back() : OneOf(kind->second, random_);
  const size_t last =
      std::min(rows.size() - 2, first + (random_.Chance(1, 2) ? 0 : random_.Below(6)));
  const raft::IndexRange indices{rows[first].entry.first_index(), rows[last].entry.index};
  log::Warn("==== group {} loses entries {} to {}, from a {} on", struck_group_.value(),
            indices.first, indices.last, outcome_.struck);
  // One replica may lose much more, which must come back from the others.
  const bool one_loses_more = holders.size() > 1 && random_.Chance(1, 3);
  const NodeId unlucky = one_loses_more ? OneOf(holders, random_) : NodeId();
  for (const NodeId id : holders) {
    for (const storage::EntryRow& row : RowsOf(id, struck_group_)) {
      const bool is_last_copy = row.entry.first_index() <= indices.last;
      if (row.entry.index < indices.first || (!is_last_copy && id != unlucky) ||
          row.entry.index == rows.back().entry.index) {
        continue;
      }
      cluster_.node(id).disk().Rot(struck_group_, row.entry.index, random_.Chance(1, 2));
      if (!is_last_copy) continue;
      for (int64_t offset = row.first_offset; offset < row.end_offset(); ++offset) {
        damaged_offsets_.insert(offset);
      }
    }
  }
}

/// A node that crashes must apply its entries again; one that stops has a checkpoint behind them.
void LastCopyRun::Restart(bool all) {
  for (const NodeId id : cluster_.ids()) {
    if (!all && random_.Chance(1, 3)) continue;
    random_.Chance(1, 4) ? cluster_.node(id).Stop() : cluster_.node(id).Crash(/*power=*/false);
    writer_.RunUntil(kRepairUs, [&] { return !cluster_.node(id).IsUp(); });
  }
  for (const NodeId id : cluster_.ids()) {
    if (!cluster_.node(id).IsUp()) cluster_.node(id).Start();
  }
  writer_.RunFor(5 * kSecond);
}

// ---- the operator, as `jangada node scrub` and `jangada recover` ----

Status LastCopyRun::GiveUp() {
  constexpr int kRounds = 10;
  for (int round = 0; round < kRounds; ++round) {
    ScrubAll(cluster_);
    writer_.RunFor(3 * kSecond);
    if (WhoHoldsRot(cluster_).empty()) return {};
    for (const NodeId id : cluster_.ids()) {
      const server::SurveyedReplica replica = Survey(id);
      if (replica.leads) TRY(GiveUpAt(id, replica.lost));
    }
    for (const NodeId id : cluster_.ids()) {
      cluster_.node(id).services().replicas().With(struck_group_, [](server::ReplicatedLog* log) {
        if (log != nullptr) log->replica().OnDamageChecked();
      });
    }
  }
  return Wrong(WhoHoldsRot(cluster_));
}

server::SurveyedReplica LastCopyRun::Survey(NodeId node) {
  SimNode& at = cluster_.node(node);
  const server::Replica* replica = at.FindReplica(struck_group_);
  if (replica == nullptr) return {};
  server::SurveyedReplica survey = server::SurveyOf(struck_group_, *replica);
  if (const server::Partition* partition = at.FindPartition(struck_group_)) {
    survey.log_start_offset = partition->log_start_offset();
  }
  server::AddDamage(at.damage(), &survey);
  return survey;
}

/// What fails is found again by the next round.
Status LastCopyRun::GiveUpAt(NodeId leader, const std::vector<server::LostRange>& ranges) {
  for (const bool with_indices : {true, false}) {
    for (server::LostRange range : ranges) {
      if (with_indices && range.only_batches) continue;
      if (!with_indices) range.first_index = range.last_index = 0;
      for (int64_t offset = range.base_offset; offset < range.end_offset; ++offset) {
        if (damaged_offsets_.contains(offset)) {
          given_up_.insert(offset);
        } else if (offset >= trimmed_to_ && !is_compacted_) {  // else a gap's may be among them
          return Wrong("the plan names the sound offset " + std::to_string(offset));
        }
      }
      outcome_.gave_up = true;
      (void)writer_.Ask<Unit>(leader, [&](SimNode& node, Callback<Result<Unit>> reply) {
        server::ShardReplicas& host = node.services().replicas().HostOf(struck_group_);
        host.shard().Post(
            [&host, group = struck_group_, range, reply = std::move(reply)]() mutable {
              server::GiveUpLost(host, group, range, AsUnit(std::move(reply)));
            });
      });
      writer_.RunFor(kSecond);
    }
  }
  return {};
}

// ---- what readers see ----

Result<RecordsByOffset> LastCopyRun::Read(Reading reading) {
  RecordsByOffset read;
  server::FetchRequest request;
  request.where = writer_.where();
  request.offset = trimmed_to_;
  request.read_committed = true;
  while (true) {
    Result<server::FetchResult> fetched = writer_.AskAny<server::FetchResult>(
        [&](server::Broker& broker, auto reply) { broker.Fetch(request, std::move(reply)); });
    if (!fetched.ok() && reading == Reading::kAroundDamage) {
      if (!damaged_offsets_.contains(request.offset)) return read;
      while (damaged_offsets_.contains(request.offset)) ++request.offset;
      continue;
    }
    if (!fetched.ok()) return fetched.error();
    if (fetched->batches.empty()) return read;
    const server::FetchResult visible = server::WithoutHiddenBatches(*fetched, request.offset);
    for (const server::FetchedBatch& batch : visible.batches) {
      TRY_ASSIGN(const auto records, storage::DecodeRecords(batch.bytes.view(), batch.base_offset));
      for (const Record& record : records) {
        if (record.offset < request.offset) continue;
        const WrittenRecord seen{record.key.value_or(""), record.value.value_or(""), true};
        const auto written = writer_.written().find(record.offset);
        if (written == writer_.written().end() || written->second != seen) {
          return Wrong("a reader got offset " + std::to_string(record.offset) +
                       ", which is aborted or was never written so");
        }
        read[record.offset] = seen;
      }
    }
    request.offset = visible.next_offset;
  }
}

Status LastCopyRun::JudgeReads() {
  if (!AwaitEndOfTransactions()) return Wrong("a transaction holds readers back for ever");
  TRY_ASSIGN(const RecordsByOffset read, Read(Reading::kWhole));
  std::set<std::string> newer_keys;
  for (auto at = writer_.written().rbegin(); at != writer_.written().rend(); ++at) {
    const auto& [offset, record] = *at;
    if (!record.is_committed || offset < trimmed_to_) continue;
    const bool is_superseded = !newer_keys.insert(record.key).second && is_compacted_;
    if (is_superseded || given_up_.contains(offset) || read.contains(offset)) continue;
    return Wrong("the committed record at offset " + std::to_string(offset) + " is not served");
  }
  return {};
}

}  // namespace

LastCopyOutcome RunLastCopySeed(uint64_t seed) { return LastCopyRun(seed).Run(); }

}  // namespace jangada::sim
