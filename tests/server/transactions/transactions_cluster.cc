#include "tests/server/transactions/transactions_cluster.h"

#include <utility>

#include "server/partition/visible_batches.h"
#include "storage/entry_cache.h"
#include "storage/record_batch/record_batch.h"
#include "tests/seeds.h"

namespace jangada::server::transactions::testing {

using jangada::testing::VirtualExecutor;

struct TransactionsCluster::Node final : Transport, ReplicaObserver, CoordinatorHost {
  Node(TransactionsCluster& owner, int number)
      : cluster(owner), id(number), shard(owner.world_), disk(owner.world_, kSyncUs), store(disk) {}

  void Send(GroupId group, raft::Message message) override {
    Node& to = cluster.node(message.to.value());
    cluster.Carry(to, [&to, group, message = std::move(message)]() mutable {
      to.logs.at(group)->Step(std::move(message));
    });
  }
  void SendStatus(NodeId, const NodeStatus&) override {}
  void Call(NodeId, PeerCall, int64_t, Callback<Result<Bytes>>) override {}
  void OnRoleChange(GroupId, const raft::RoleChange&, bool) override {}
  void OnFatal(GroupId, const Error& error) override { CHECK_MSG(false, error.message); }

  ClusterMetadataPtr metadata() const override { return cluster.metadata_; }
  void AllotProducerId(GroupId, Callback<Result<int64_t>> done) override {
    Callback<> arrive = [next = cluster.next_producer_id_++, done = std::move(done)]() mutable {
      done(next);
    };
    if (cluster.holds_producer_ids_ && this == &cluster.node(1)) {
      return cluster.held_producer_ids_.push_back(std::move(arrive));
    }
    cluster.Carry(*this, std::move(arrive));
  }

  /// `done` once, here: with the first answer, or with `silence` when none has come in time.
  template <class T>
  std::function<void(T)> Reply(Callback<T> done, T silence, int64_t timeout_us) {
    const auto once = [waiting = std::make_shared<Callback<T>>(std::move(done))](T answer) {
      if (*waiting) std::exchange(*waiting, nullptr)(std::move(answer));
    };
    shard.After(timeout_us, [once, silence] { once(silence); });
    return [this, once](T answer) { cluster.Carry(*this, [once, answer] { once(answer); }); };
  }

  void Ask(GroupId from, TransactionQuestion question, Callback<Result<Admission>> done) override {
    const auto reply =
        Reply<Result<Admission>>(std::move(done), Error{ErrorCode::kTimeout, ""}, 6 * kSecondUs);
    if (cluster.forgets_ && question.number != TransactionNumber()) {
      return reply(Error{ErrorCode::kNotFound, ""});
    }
    Node* leader = cluster.FindLeader(kCoordinator);
    if (leader == nullptr) return reply(Error{ErrorCode::kUnavailable, ""});
    cluster.Carry(*leader, [this, leader, from, question, reply] {
      leader->Get<Coordinator>(kCoordinator)
          .Answer(question, {from}, [this, reply](const Result<Admission>& answer) {
            cluster.CarryOrHold(cluster.holds_answers_, [reply, answer] { reply(answer); });
          });
    });
  }

  void End(GroupId, GroupId participant, const TransactionEnd& end, Callback<bool> done) override {
    const auto reply = Reply<bool>(std::move(done), false, 2 * kSecondUs);
    cluster.CarryOrHold(cluster.holds_markers_, [this, participant, end, reply] {
      Node* leader = cluster.FindLeader(participant);
      if (leader == nullptr || cluster.cut_off_ == participant) return reply(false);
      cluster.Carry(*leader, [leader, participant, end, reply] {
        Participant& there = participant == kGroups
                                 ? leader->Get<groups::Coordinator>(participant).participant()
                                 : leader->Get<Partition>(participant).participant();
        there.End(end, [reply](const Status& written) { reply(written.ok()); });
      });
    });
  }

  template <class Log>
  Log& Get(GroupId group) {
    return dynamic_cast<Log&>(*logs.at(group));
  }

  std::unique_ptr<ReplicatedLog> Make(GroupId group) {
    const Options& options = cluster.options_;
    const ReplicaContext context{shard, store, *cache, *this, backlog};
    ReplicaOptions replica;
    replica.group = group;
    replica.raft.self = NodeId(id);
    replica.raft.seed = TestSeed(group.value() * 1000 + static_cast<uint64_t>(id));
    replica.checkpoint_every_bytes = options.checkpoint_every_bytes;
    replica.trim_interval_us = 100'000;
    replica.preferred = id == 1;
    if (group == kCoordinator) {
      return std::make_unique<Coordinator>(
          CoordinatorOptions{.where = {kTransactionsTopic, 0},
                             .replica = replica,
                             .host = this,
                             .id_retention_ms = options.id_retention_ms,
                             .max_bytes = options.max_bytes},
          context, *this);
    }
    if (group == kGroups) {
      return std::make_unique<groups::Coordinator>(
          groups::CoordinatorOptions{.replica = replica,
                                     .group = {.initial_delay_us = 0},
                                     .metadata = [this] { return metadata(); },
                                     .transaction_calls = this},
          context, *this);
    }
    return std::make_unique<Partition>(
        PartitionOptions{.replica = replica,
                         .config = {.retention_ms = -1},
                         .max_producers = options.max_producers,
                         .max_recent_aborts = options.max_recent_aborts,
                         .transaction_calls = this},
        context, *this);
  }

  TransactionsCluster& cluster;
  const int id;
  VirtualExecutor shard;
  VirtualExecutor disk;
  storage::MemLogStore store;
  WriteBacklog backlog{1 << 30};
  std::unique_ptr<storage::EntryCache> cache;
  std::map<GroupId, std::unique_ptr<ReplicatedLog>> logs;  // empty: it is down
};

TransactionsCluster::TransactionsCluster(const Options& options) : options_(options) {
  ClusterMetadata metadata;
  metadata.version = 1;
  TopicInfo topic;
  topic.name = "t";
  for (const GroupId group : {kFirst, kSecond}) {
    PartitionInfo& partition = topic.partitions.emplace_back();
    partition.partition = group == kFirst ? 0 : 1;
    partition.group = group;
  }
  metadata.PutTopic(std::make_shared<const TopicInfo>(std::move(topic)));
  metadata_ = std::make_shared<const ClusterMetadata>(std::move(metadata));
  for (int id = 1; id <= kNodes; ++id) nodes_.push_back(std::make_unique<Node>(*this, id));
  for (int id = 1; id <= kNodes; ++id) Start(id);
  for (const GroupId group : {kCoordinator, kGroups, kFirst, kSecond}) MoveLeader(group, 1);
}

TransactionsCluster::~TransactionsCluster() {
  for (int id = 1; id <= kNodes; ++id) Crash(id);
}

// ---- nodes and faults ----

void TransactionsCluster::Start(int id) {
  Node& started = node(id);
  started.cache = std::make_unique<storage::EntryCache>(16 << 20);
  const std::vector<storage::GroupState> loaded = started.store.Load().value();
  for (const GroupId group : {kCoordinator, kGroups, kFirst, kSecond}) {
    const auto found = std::ranges::find(loaded, group, &storage::GroupState::group);
    raft::Membership bootstrap;
    if (found == loaded.end()) bootstrap.voters = {NodeId(1), NodeId(2), NodeId(3)};
    started.logs[group] = started.Make(group);
    started.logs[group]
        ->Start(found == loaded.end() ? storage::GroupState{.group = group} : *found, bootstrap)
        .value();
  }
}

void TransactionsCluster::Crash(int id) {
  node(id).shard.Kill();
  node(id).store.Crash();
  node(id).logs.clear();
}

storage::MemLogStore& TransactionsCluster::store(int id) { return node(id).store; }
VirtualExecutor& TransactionsCluster::executor(int id) { return node(id).shard; }
void TransactionsCluster::SetSyncDelay(int id, int64_t delay_us) {
  node(id).disk.SetPostDelay(delay_us);
}

void TransactionsCluster::MoveLeader(GroupId group, int to) {
  for (int tries = 0; LeaderOf(group) != to; ++tries) {
    CHECK_LT(tries, 100);
    std::ignore = node(LeaderOf(group)).logs.at(group)->TransferLeadership(NodeId(to));
    RunFor(20'000);
  }
}

void TransactionsCluster::Carry(Node& to, Callback<> arrive) {
  if (!to.logs.empty()) world_.After(kNetworkUs, &to.shard, std::move(arrive));
}

void TransactionsCluster::CarryOrHold(bool holds, Callback<> go) {
  if (holds) return held_.push_back(std::move(go));
  go();
}

void TransactionsCluster::Release() {
  holds_markers_ = holds_answers_ = false;
  for (Callback<>& go : std::exchange(held_, {})) go();
}

void TransactionsCluster::HoldProducerIds(bool hold) {
  holds_producer_ids_ = hold;
  if (hold) return;
  for (Callback<>& arrive : std::exchange(held_producer_ids_, {})) {
    Carry(node(1), std::move(arrive));
  }
}

void TransactionsCluster::SetSecondDeleted(bool deleted) {
  ClusterMetadata metadata;
  metadata.version = metadata_->version + 1;
  for (const GroupId group : {kFirst, kSecond}) {
    TopicInfo topic;
    topic.name = group == kFirst ? "t" : "scratch";
    topic.partitions.emplace_back().group = group;
    if (group == kSecond && deleted) topic.deleted_at_ms = 1;
    metadata.PutTopic(std::make_shared<const TopicInfo>(std::move(topic)));
  }
  metadata_ = std::make_shared<const ClusterMetadata>(std::move(metadata));
}

// ---- leaders ----

TransactionsCluster::Node* TransactionsCluster::FindLeader(GroupId group) {
  for (const std::unique_ptr<Node>& one : nodes_) {
    if (!one->logs.empty() && one->logs.at(group)->replica().IsReadyLeader()) return one.get();
  }
  return nullptr;
}

int TransactionsCluster::LeaderOf(GroupId group) {
  CHECK(world_.RunUntil([&] { return FindLeader(group) != nullptr; }, 30 * kSecondUs));
  return FindLeader(group)->id;
}

Coordinator& TransactionsCluster::coordinator() {
  return node(LeaderOf(kCoordinator)).Get<Coordinator>(kCoordinator);
}

groups::Coordinator& TransactionsCluster::groups() {
  return node(LeaderOf(kGroups)).Get<groups::Coordinator>(kGroups);
}

Partition& TransactionsCluster::partition(GroupId group) {
  return node(LeaderOf(group)).Get<Partition>(group);
}

// ---- producers ----

Result<ProducerIdentity> TransactionsCluster::TryInit(const InitTransactions& request) {
  return Await(Begin<Result<ProducerIdentity>>(
      [&](auto done) { coordinator().Init(request, std::move(done)); }));
}

Producer TransactionsCluster::Init(const std::string& id, bool v2, int64_t timeout_ms) {
  return {.id = id, .identity = TryInit({id, timeout_ms}).value(), .v2 = v2};
}

Later<Result<Admission>> TransactionsCluster::BeginAdd(const Producer& producer,
                                                       GroupId participant) {
  return Begin<Result<Admission>>([&](auto done) {
    coordinator().Answer({.transactional_id = producer.id, .producer = producer.identity},
                         {participant}, std::move(done));
  });
}

Later<Result<ProduceResult>> TransactionsCluster::BeginProduce(Producer& producer, GroupId group,
                                                               const Values& values) {
  storage::BatchBuilder builder;
  builder.SetTransactional();
  builder.SetProducer(producer.identity.producer_id, producer.identity.epoch,
                      producer.sequences[group]);
  for (const std::string& value : values) builder.Add({.timestamp_ms = 1000, .value = value});
  producer.sequences[group] += builder.count();
  return Begin<Result<ProduceResult>>([&](auto done) {
    partition(group).Append(
        {.batch = builder.Build().value(), .transaction = InTransaction{producer.id, producer.v2}},
        std::move(done));
  });
}

Status TransactionsCluster::Produce(Producer& producer, GroupId group, const Values& values) {
  if (!producer.v2) TRY(Await(BeginAdd(producer, group)));
  TRY(Await(BeginProduce(producer, group, values)));
  return {};
}

Later<Result<OffsetErrors>> TransactionsCluster::BeginStage(const Producer& producer,
                                                            const GroupMembership& member,
                                                            int64_t offset) {
  return Begin<Result<OffsetErrors>>([&](auto done) {
    groups().Stage({.transaction = {producer.id, producer.v2},
                    .producer = producer.identity,
                    .commit = {member, {{.where = {"t", 0}, .offset = offset}}}},
                   std::move(done));
  });
}

Status TransactionsCluster::End(Producer& producer, bool commit) {
  TRY_ASSIGN(const ProducerIdentity next, Await(Begin<Result<ProducerIdentity>>([&](auto done) {
               coordinator().End({producer.id, producer.identity, commit, producer.v2},
                                 std::move(done));
             })));
  if (std::exchange(producer.identity, next) != next) producer.sequences.clear();
  return {};
}

// ---- readers ----

Later<Result<FetchResult>> TransactionsCluster::BeginFetch(GroupId group, FetchRequest request) {
  return Begin<Result<FetchResult>>(
      [&](auto done) { partition(group).Read(std::move(request), std::move(done)); });
}

Values TransactionsCluster::ReadCommitted(GroupId group, int64_t offset, size_t max_bytes) {
  Values values;
  while (true) {
    const FetchRequest request{.offset = offset, .max_bytes = max_bytes, .read_committed = true};
    const FetchResult seen =
        WithoutHiddenBatches(Await(BeginFetch(group, request)).value(), offset);
    for (const FetchedBatch& batch : seen.batches) {
      for (const Record& record :
           storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value()) {
        if (record.offset >= offset) values.push_back(record.value.value_or(""));
      }
    }
    if (std::exchange(offset, seen.next_offset) == seen.next_offset) return values;
  }
}

Later<FetchedOffsets> TransactionsCluster::BeginFetchOffset(int64_t wait_for_stable_us) {
  return Begin<FetchedOffsets>([&](auto done) {
    groups().Fetch({"g", std::vector<TopicPartition>{{"t", 0}}, wait_for_stable_us},
                   std::move(done));
  });
}

}  // namespace jangada::server::transactions::testing
