#include "tests/server/node/memory_cluster.h"

#include <algorithm>
#include <future>
#include <thread>
#include <utility>

#include "base/check.h"
#include "base/log.h"
#include "base/random.h"
#include "base/shard.h"
#include "server/node/node_services.h"
#include "tests/server/node/memory_network.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server::testing {
namespace {

/// Runs `ask`, which is given a callback, and answers what that is called with.
template <class T>
T Get(const std::string& what, const std::function<void(Callback<T>)>& ask) {
  auto promise = std::make_shared<std::promise<T>>();
  std::future<T> answer = promise->get_future();
  ask([promise](T value) { promise->set_value(std::move(value)); });
  if (answer.wait_for(kPatience) != std::future_status::ready) {
    log::Error("no answer within {} s: {}", kPatience.count(), what);
    CHECK(false);
  }
  return answer.get();
}

/// Runs `task` on the executor, and returns when it has called what it is given.
void RunOn(Executor& executor, const std::string& what, std::function<void(Callback<>)> task) {
  Get<bool>(what, [&](Callback<bool> done) {
    executor.Post([task = std::move(task), done = std::move(done)]() mutable {
      task([done = std::move(done)]() mutable { done(true); });
    });
  });
}

void Succeed(const std::string& what, const std::function<void(Callback<Status>)>& ask) {
  const Status status = Get<Status>(what, ask);
  if (status.ok()) return;
  log::Error("{}: {}", what, status.error().message);
  CHECK(false);
}

constexpr int64_t kNeverUs = int64_t{1} << 50;

uint16_t Port(int base, NodeId node) { return static_cast<uint16_t>(base + node.value()); }

Config ConfigOf(NodeId node) {
  Config config;
  config.node.id = node.value();
  config.node.rack = "rack-" + std::to_string(node.value());
  config.peer.listen.port = Port(6091, node);
  config.grpc.listen.port = Port(7091, node);
  config.http.listen.port = Port(8091, node);
  config.kafka.listen.port = Port(9091, node);
  config.shards = 2 + ((node.value() - 1) % 3);
  config.raft.heartbeat_ms = 30;
  config.groups.partitions = 1;
  config.groups.initial_rebalance_delay_ms = 0;
  config.groups.min_session_timeout_ms = 100;
  return config;
}

}  // namespace

bool Eventually(const std::function<bool()>& condition) {
  const auto until = std::chrono::steady_clock::now() + kPatience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > until) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return true;
}

struct MemoryCluster::Process {
  std::unique_ptr<SavedIdentity> identity;
  std::vector<std::unique_ptr<Shard>> shards;
  std::unique_ptr<NodeServices> services;
  std::unique_ptr<PeerNetwork> network;
};
struct MemoryCluster::Machine {
  Config config;
  storage::DataFolderMeta identity;
  std::unique_ptr<storage::MemLogStore> store;
  std::unique_ptr<Process> process;  // nullptr: none runs
};

MemoryCluster::MemoryCluster(const Options& options)
    : objects_(options.objects),
      network_(std::make_unique<MemoryNetwork>()),
      disks_(std::make_unique<Shard>("disks")) {
  disks_->Start();
  Random random(25);
  std::vector<SeedNode> seed_nodes;
  std::vector<SeedDisk> disks;
  for (int i = 1; i <= options.nodes; ++i) {
    const NodeId id(i);
    Machine& machine = machines_[id];
    machine.config = ConfigOf(id);
    machine.config.raft.election_timeout_ms = options.election_timeout_ms;
    machine.store = std::make_unique<storage::MemLogStore>(*disks_);
    machine.identity = {
        .node = id, .disk_id = Uuid::Make(random), .cluster_id = {}, .seed_disks = {}};
    const Endpoint& peer = machine.config.peer.listen;
    seed_nodes.push_back({id, peer});
    disks.push_back({id, peer, machine.identity.disk_id});
  }
  for (auto& [id, machine] : machines_) {
    machine.config.cluster.seed_nodes = seed_nodes;
    // They have found each other already: that takes half a second, and has tests of its own.
    machine.identity.seed_disks = EncodeBootstrap(disks);
    machine.identity.feature_level = kNewestFeatureLevel;
    options.configure(machine.config);
  }
  // Node 1 last: it stands for election at once, and the others can vote by then.
  for (int i = options.nodes; i >= 1; --i) Launch(NodeId(i));
  AwaitAllKnown();
}

MemoryCluster::~MemoryCluster() {
  KillAll();
  disks_->Stop();
}

bool MemoryCluster::IsUp(NodeId node) const { return machines_.at(node).process != nullptr; }

Broker& MemoryCluster::broker(NodeId node) { return services(node).broker(); }

storage::MemLogStore& MemoryCluster::store(NodeId node) { return *machines_.at(node).store; }

NodeServices& MemoryCluster::services(NodeId node) {
  CHECK(IsUp(node));
  return *machines_.at(node).process->services;
}

/// As server/node/node.cc does.
void MemoryCluster::Launch(NodeId node) {
  Machine& machine = machines_.at(node);
  CHECK(machine.process == nullptr);
  std::vector<storage::GroupState> loaded;
  RunOn(*disks_, "load", [&](Callback<> done) {
    loaded = machine.store->Load().value();
    done();
  });
  auto process = std::make_unique<Process>();
  process->identity = std::make_unique<SavedIdentity>(
      machine.identity, [&machine](const storage::DataFolderMeta& meta) {
        machine.identity = meta;
        return Status();
      });
  process->services = std::make_unique<NodeServices>(
      machine.config, *process->identity, static_cast<uint64_t>(node.value()),
      [node](const Error& error) {
        log::Error("node {} ends itself: {}", node.value(), error.message);
        CHECK(false);
      });
  process->network = network_->MakeEnd(process->services->IdentityForPeers());
  NodeServices::Surroundings surroundings{
      .store = *machine.store, .network = *process->network, .shards = {}, .base = {}};
  // However long a test takes, its records of 1970 stay, and so do the leaders that it has chosen.
  surroundings.base.retention_check_us = kNeverUs;
  surroundings.preferred_live_us = kNeverUs;
  surroundings.objects = objects_;
  for (int64_t i = 0; i < machine.config.shards; ++i) {
    process->shards.push_back(std::make_unique<Shard>("n" + std::to_string(node.value()) +
                                                      "-shard-" + std::to_string(i)));
    surroundings.shards.push_back(process->shards.back().get());
  }
  process->services->Assemble(surroundings, std::move(loaded));
  for (const auto& shard : process->shards) shard->Start();
  network_->Attach(node, process->services->sink());
  process->services->controller_shard().Post(
      [services = process->services.get()] { services->Open(); });
  machine.process = std::move(process);
}

void MemoryCluster::End(Machine& machine) {
  const NodeId node = machine.config.self();
  const std::unique_ptr<Process> process = std::move(machine.process);
  network_->Detach(node);
  for (const auto& shard : process->shards) shard->Stop();
  // What the network and the disk do for the process refers to it: they finish that first.
  network_->Detach(node);
  RunOn(*disks_, "end of writes", [](Callback<> done) { done(); });
  process->services.reset();
}

void MemoryCluster::Start(NodeId node) {
  Launch(node);
  AwaitAllKnown();
}

/// As server/node/node.cc does.
void MemoryCluster::Drain(NodeId node, NodeId heard_by) {
  NodeServices& draining = services(node);
  const std::string what = "drain of node " + std::to_string(node.value());
  RunOn(draining.controller_shard(), what, [&](Callback<> done) {
    draining.drain().Set(true);
    done();
  });
  Await(what, [&] {
    LookAtNodes(heard_by);
    return broker(heard_by).Nodes()[node].condition.draining;
  });
}

void MemoryCluster::Stop(NodeId node) {
  NodeServices& stopping = services(node);
  const std::string what = "stop of node " + std::to_string(node.value());
  RunOn(stopping.controller_shard(), what,
        [&](Callback<> done) { stopping.Drain(std::move(done)); });
  RunOn(stopping.controller_shard(), what,
        [&](Callback<> done) { stopping.Close(std::move(done)); });
  RunOn(*disks_, what, [&](Callback<> done) { stopping.replicas().StopReplicas(std::move(done)); });
  End(machines_.at(node));
  AwaitAllKnown();
}

void MemoryCluster::Kill(NodeId node) {
  Machine& machine = machines_.at(node);
  CHECK(IsUp(node));
  machine.store->Crash();
  End(machine);
  AwaitAllKnown();
}

void MemoryCluster::KillAll() {
  for (auto& [id, machine] : machines_) {
    if (machine.process == nullptr) continue;
    machine.store->Crash();
    End(machine);
  }
}

void MemoryCluster::Await(const std::string& what, const std::function<bool()>& condition) {
  if (Eventually(condition)) return;
  log::Error("not within {} s: {}", kPatience.count(), what);
  CHECK(false);
}

void MemoryCluster::LookAtNodes(NodeId node) {
  NodeServices& looking = services(node);
  RunOn(looking.controller_shard(), "look at nodes", [&](Callback<> done) {
    if (ControllerServices* const group_0 = looking.controller_services()) {
      std::map<NodeId, NodeView> nodes =
          group_0->liveness().Nodes(looking.controller_shard().NowUs());
      nodes[node] = {.live = true, .condition = looking.publisher().Condition()};
      looking.broker().SetNodes(std::move(nodes), looking.broker().ControllerVoters());
    }
    done();
  });
}

void MemoryCluster::AwaitAllKnown() {
  std::vector<NodeId> up;
  for (const auto& [id, machine] : machines_) {
    if (machine.process != nullptr) up.push_back(id);
  }
  if (up.size() * 2 <= machines_.size()) return;  // they can decide nothing
  for (const NodeId node : up) {
    Await("node " + std::to_string(node.value()) + " knows the cluster", [&] {
      LookAtNodes(node);
      const Broker& known = broker(node);
      const std::optional<NodeId> controller = known.ControllerLeader();
      return known.metadata()->nodes.size() == machines_.size() && known.LiveNodes() == up &&
             controller && IsUp(*controller);
    });
  }
}

ClusterMetadataPtr MemoryCluster::metadata() {
  ClusterMetadataPtr newest;
  for (const auto& [id, machine] : machines_) {
    if (machine.process == nullptr) continue;
    const ClusterMetadataPtr known = broker(id).metadata();
    if (newest == nullptr || known->version > newest->version) newest = known;
  }
  CHECK(newest != nullptr);
  return newest;
}

void MemoryCluster::AwaitMetadata(uint64_t version) {
  for (const auto& [id, machine] : machines_) {
    if (machine.process == nullptr) continue;
    Await("node " + std::to_string(id.value()) + " hears of a change",
          [&, id = id] { return broker(id).metadata()->version >= version; });
  }
}

void MemoryCluster::CreateTopic(const std::string& name,
                                const std::vector<std::vector<NodeId>>& replicas,
                                const std::map<std::string, std::string>& configs) {
  const auto up = std::find_if(machines_.begin(), machines_.end(), [](const auto& machine) {
    return machine.second.process != nullptr;
  });
  CHECK(up != machines_.end());
  Succeed("creation of topic " + name, [&](Callback<Status> done) {
    server::CreateTopic request{.name = name, .assignment = replicas, .configs = configs};
    broker(up->first).CreateTopic(std::move(request),
                                  [done = std::move(done)](const Result<Uuid>& id) mutable {
                                    done(id.ok() ? Status() : Status(id.error()));
                                  });
  });
  for (size_t i = 0; i < replicas.size(); ++i) {
    const TopicPartition where{name, static_cast<int32_t>(i)};
    const NodeId first = replicas[i].front();
    // On a busy machine another replica may have won the first election.
    if (AwaitLeader(where).node != first && IsUp(first)) MoveLeadership(where, first);
  }
}

void MemoryCluster::CreatePartitions(const std::string& topic, int32_t total) {
  const NodeId controller = *broker(machines_.begin()->first).ControllerLeader();
  Succeed("new partitions of topic " + topic, [&](Callback<Status> done) {
    broker(controller)
        .CreatePartitions({.topic = topic, .total = total, .assignment = {}}, std::move(done));
  });
  for (int32_t i = 0; i < total; ++i) AwaitLeader({topic, i});
}

void MemoryCluster::CreateGroupsTopic() {
  Await("a coordinator", [&] {
    const FoundCoordinator found = Get<FoundCoordinator>("a coordinator", [&](auto done) {
      broker(machines_.begin()->first).groups().FindCoordinator("any", std::move(done));
    });
    return found.error == GroupError::kNone;
  });
  AwaitLeader({kGroupsTopic, 0});
}

void MemoryCluster::DeleteTopic(const std::string& name) {
  const NodeId controller = *broker(machines_.begin()->first).ControllerLeader();
  Succeed("deletion of topic " + name,
          [&](Callback<Status> done) { broker(controller).DeleteTopic(name, std::move(done)); });
  AwaitMetadata(broker(controller).metadata()->version);
}

void MemoryCluster::DeleteRecords(const TopicPartition& where, int64_t offset) {
  Succeed("deletion of records", [&](Callback<Status> done) {
    broker(AwaitLeader(where).node)
        .DeleteRecords(where, offset,
                       [done = std::move(done)](const Result<int64_t>& start) mutable {
                         done(start.ok() ? Status() : Status(start.error()));
                       });
  });
}

void MemoryCluster::MovePartition(const TopicPartition& where,
                                  const std::vector<NodeId>& replicas) {
  const NodeId controller = *broker(machines_.begin()->first).ControllerLeader();
  Succeed("move of a partition", [&](Callback<Status> done) {
    broker(controller).MovePartition(where, replicas, std::move(done));
  });
}

KnownLeader MemoryCluster::AwaitLeader(const TopicPartition& where) {
  std::optional<KnownLeader> leader;
  Await("a leader of " + where.topic + "/" + std::to_string(where.partition), [&] {
    leader.reset();
    for (const auto& [id, machine] : machines_) {
      if (machine.process == nullptr) continue;
      const std::optional<KnownLeader> known = broker(id).KnownLeaderOf(where);
      if (!known || !IsUp(known->node)) return false;
      if (leader && (leader->node != known->node || leader->epoch != known->epoch)) return false;
      leader = known;
    }
    return leader.has_value();
  });
  return *leader;
}

void MemoryCluster::MoveLeadership(const TopicPartition& where, NodeId to) {
  Await("node " + std::to_string(to.value()) + " leads " + where.topic, [&] {
    const KnownLeader leader = AwaitLeader(where);
    if (leader.node == to) return true;
    // Refused while the successor lacks records, or another change is under way.
    (void)Get<Status>("a hand-over", [&](Callback<Status> done) {
      broker(leader.node).TransferLeadership(where, to, std::move(done));
    });
    return false;
  });
}

std::vector<storage::Record> MemoryCluster::Records(const TopicPartition& where) {
  std::vector<storage::Record> records;
  Broker& leader = broker(AwaitLeader(where).node);
  int64_t next = Get<Result<ListedOffset>>(
                     "the first offset",
                     [&](auto done) { leader.ListOffset(where, kEarliestOffset, std::move(done)); })
                     .value()
                     .offset;
  while (true) {
    const FetchResult fetched =
        Get<Result<FetchResult>>("a fetch", [&](auto done) {
          leader.Fetch({.where = where, .offset = next, .abandoned = {}}, std::move(done));
        }).value();
    for (const FetchedBatch& batch : fetched.batches) {
      for (storage::Record& record :
           storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value()) {
        if (record.offset < next) continue;
        next = record.offset + 1;
        records.push_back(std::move(record));
      }
    }
    if (fetched.batches.empty()) return records;
  }
}

}  // namespace jangada::server::testing
