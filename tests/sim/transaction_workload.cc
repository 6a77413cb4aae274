#include "tests/sim/transaction_workload.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/transactions/coordinator.h"
#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

constexpr int kReaders = 2;
constexpr int64_t kLookEveryUs = 50'000;
/// A leader that is replaced soon finds that out.
constexpr int64_t kLookAtCoordinatorsUs = 10'000;

server::ReplicatedLog* FindLog(SimNode& node, GroupId group) {
  return node.services().replicas().HostOf(group).Find(group);
}

}  // namespace

TransactionWorkload::TransactionWorkload(ClientContext& context, Cluster& cluster, Nemesis& nemesis)
    : context_(context),
      cluster_(cluster),
      nemesis_(nemesis),
      plan_(context.swarm.transactions),
      random_(context.world.Stream(0x74786e)),
      watch_(context, cluster.checker()) {
  if (!plan_.IsOn()) return;
  cluster.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        OnEntry(group, metadata, entry);
      });
}

void TransactionWorkload::OnEntry(GroupId group, const server::ClusterMetadata& metadata,
                                  const raft::Entry& entry) {
  const auto topic = metadata.FindTopicOfGroup(group);
  if (topic == nullptr) {  // it is purged, and its replicas have yet to hear that
    if (watch_.Knows(group)) watch_.OnEntry(group, entry);
    return;
  }
  if (plan_.Has(topic->name)) {
    watch_.Name(group, {topic->name, metadata.FindGroup(group)->partition});
  } else if (!topic->name.starts_with(kChurnPrefix)) {
    return;
  }
  watch_.OnEntry(group, entry);
}

void TransactionWorkload::Start() {
  if (!plan_.IsOn()) return;
  std::vector<std::string> abortable;
  for (int i = 0; i < plan_.writers + plan_.processors; ++i) {
    const TransactionalProducer::Options producer{.incarnation = {"program-" + std::to_string(i)},
                                                  .v2 = random_.Chance(1, 2),
                                                  .by_kafka = random_.Chance(1, 3),
                                                  .may_be_aborted = random_.Chance(1, 3),
                                                  .on_commit = [this] { AmbushCoordinator(); }};
    if (producer.may_be_aborted) abortable.push_back(producer.incarnation.transactional_id);
    programs_.push_back(std::make_unique<TransactionalProgram>(
        context_, watch_,
        TransactionalProgram::Options{.producer = producer,
                                      .consumes = i >= plan_.writers,
                                      .find_fleeting = [this] { return FindFleeting(); }},
        Random(random_.Next())));
    programs_.back()->Start();
  }
  for (int i = 0; i < kReaders; ++i) {
    readers_.push_back(std::make_unique<CommittedReader>(context_, watch_, Random(random_.Next())));
    readers_.back()->Start();
  }
  plain_writer_.emplace(context_, watch_, Random(random_.Next())).Start();
  operator_.emplace(context_, std::move(abortable), Random(random_.Next())).Start();
  LookForOrphans();
  LookAtCoordinators();
}

std::optional<server::TopicPartition> TransactionWorkload::FindFleeting() {
  std::vector<std::string> names;
  const server::ClusterMetadataPtr metadata = cluster_.Metadata();
  for (const auto& [name, topic] : metadata->topics) {
    if (name.starts_with(kChurnPrefix)) names.push_back(name);
  }
  if (names.empty()) return std::nullopt;
  return server::TopicPartition{OneOf(names, random_), 0};
}

/// Only `jangada recover` may leave a transaction that no coordinator knows, and no run calls it.
void TransactionWorkload::LookForOrphans() {
  context_.world.After(kLookEveryUs, [this] { LookForOrphans(); });
  const std::vector<GroupId> groups = cluster_.Metadata()->StoredGroups();
  for (const NodeId id : cluster_.Up()) {
    SimNode& node = cluster_.node(id);
    for (const GroupId group : groups) {
      server::ReplicatedLog* const log = FindLog(node, group);
      if (log == nullptr || log->counters().orphans_aborted == 0) continue;
      context_.judge.Fail("orphan", "node " + std::to_string(id.value()) +
                                        " has aborted a transaction in group " +
                                        std::to_string(group.value()) + " that nobody knew");
    }
  }
}

std::vector<GroupId> TransactionWorkload::Shards() {
  std::vector<GroupId> shards;
  if (const auto topic = cluster_.Metadata()->FindTopic(server::kTransactionsTopic)) {
    for (const server::PartitionInfo& shard : topic->partitions) shards.push_back(shard.group);
  }
  return shards;
}

/// So that decisions are lost, or committed by a successor while their producer is in doubt.
void TransactionWorkload::AmbushCoordinator() {
  const std::vector<GroupId> shards = Shards();
  if (!shards.empty()) nemesis_.AmbushLeader(OneOf(shards, random_));
}

void TransactionWorkload::LookAtCoordinators() {
  context_.world.After(kLookAtCoordinatorsUs, [this] { LookAtCoordinators(); });
  for (const GroupId shard : Shards()) {
    for (const NodeId id : cluster_.Up()) AskIfReplaced(cluster_.node(id), shard);
  }
}

/// A coordinator that was replaced and does not know it is asked, as by a participant, about each
/// transaction that it takes for ongoing. Its successor may have ended them: it confirms none.
void TransactionWorkload::AskIfReplaced(SimNode& node, GroupId group) {
  using server::transactions::Coordinator;
  const auto* const coordinator = dynamic_cast<const Coordinator*>(FindLog(node, group));
  if (coordinator == nullptr || !coordinator->replica().IsReadyLeader()) return;
  const raft::Term newest = cluster_.checker().newest_term(group);
  if (coordinator->replica().status().term >= newest) return;
  for (const auto& [id, kept] : coordinator->table().ids()) {
    if (!kept.ongoing) continue;
    const server::TransactionQuestion question{server::TransactionQuestion::Kind::kVerify, id,
                                               kept.producer};
    node.services().replicas().HostOf(group).shard().Post([this, &node, group, newest, question] {
      auto* const asked = dynamic_cast<Coordinator*>(FindLog(node, group));
      if (asked == nullptr) return;
      asked->Answer(question, {}, [this, asked, newest](const Result<server::Admission>& answer) {
        if (!answer.ok() || asked->replica().status().term >= newest) return;
        context_.judge.Fail("replaced-leader",
                            "a coordinator confirms a transaction, and that of "
                            "a later term was elected before it was asked");
      });
    });
  }
}

void TransactionWorkload::Settle() {
  committed_when_settled_.clear();
  for (const auto& program : programs_) {
    program->Settle();
    committed_when_settled_.push_back(program->committed());
  }
  if (operator_) operator_->Finish();
}

std::string TransactionWorkload::WhoIsNotServed() const {
  for (size_t i = 0; i < programs_.size(); ++i) {
    if (programs_[i]->committed() == committed_when_settled_[i]) return programs_[i]->Describe();
  }
  return "";
}

void TransactionWorkload::AddProgressCounters(std::vector<ProgressCounter>* counters) const {
  // A transaction from before the outage may still owe a marker to a topic of the nemesis.
  const auto needs = [this](const server::TopicPartition& where) {
    return plan_.Has(where.topic) || where.topic.starts_with(kChurnPrefix) ||
           where.topic == server::kTransactionsTopic ||
           (where.topic == server::kGroupsTopic && plan_.processors > 0);
  };
  for (size_t i = 0; i < programs_.size(); ++i) {
    counters->push_back({"the transactions of program-" + std::to_string(i), needs,
                         [this, i] { return static_cast<int64_t>(programs_[i]->committed()); }});
  }
}

void TransactionWorkload::Finish() {
  for (const auto& program : programs_) program->Finish();
  for (const auto& reader : readers_) reader->Finish();
  if (plain_writer_) plain_writer_->Finish();
}

std::string TransactionWorkload::WhyNotAtRest() {
  if (!plan_.IsOn()) return "";
  for (const GroupId group : cluster_.Metadata()->StoredGroups()) {
    const size_t open = cluster_.checker().open_transactions(group);
    if (open == 0) continue;
    return "group " + std::to_string(group.value()) + " has " + std::to_string(open) +
           " open transactions";
  }
  return "";
}

void TransactionWorkload::BeginEnd() {
  ended_ = !plan_.IsOn();
  if (ended_) return;
  readers_.push_back(std::make_unique<CommittedReader>(context_, watch_, Random(random_.Next())));
  readers_.back()->ReadToTheEnd([this] { JudgeEnd(); });
}

void TransactionWorkload::JudgeEnd() {
  std::set<history::Key> existing;
  for (const GroupId group : cluster_.Metadata()->StoredGroups()) {
    existing.insert(static_cast<history::Key>(group.value()));
  }
  std::set<history::Key> read;
  for (const server::TopicPartition& where : plan_.Partitions()) read.insert(watch_.KeyOf(where));
  watch_.Tell(&history::TransactionChecker::End, existing, read);
  ended_ = true;
}

}  // namespace jangada::sim
