#include "tests/sim/node.h"

#include <utility>

#include "base/check.h"
#include "base/log.h"
#include "server/peer/echo.h"
#include "server/replication/checkpoint_state.h"
#include "tests/storage/mem_scratch.h"

namespace jangada::sim {
namespace {

constexpr int kReaderThreads = 2;
constexpr int64_t kTurnUs = 20;  // from a post to the turn, at most, on a quiet machine

}  // namespace

struct SimNode::Process {
  std::unique_ptr<server::SavedIdentity> identity;
  std::unique_ptr<storage::RocksLogStore> store;
  storage::MemScratch scratch;
  std::unique_ptr<storage::Cleaner> cleaner;
  std::unique_ptr<server::kafka::Dispatcher> kafka;  // outlives the broker's calls
  std::unique_ptr<storage::ObjectStore> objects;
  std::unique_ptr<server::NodeServices> services;
  std::unique_ptr<NodeNetwork> network;
};

SimNode::SimNode(World& world, SimNetwork& network, Reached& reached, Options options,
                 Observer& observer)
    : world_(world),
      network_(network),
      reached_(reached),
      options_(std::move(options)),
      observer_(observer),
      random_(world.Stream(0x6e6f6465'00 + static_cast<uint64_t>(options_.id.value()))),
      clock_(world),
      disk_(world.Stream(0x6469736b'00 + static_cast<uint64_t>(options_.id.value())), reached) {
  ReplaceDisk();
  disk_.SetMeanwhile([this] {
    RunShardsWhileSyncing();
    writer_->SpendTurn();
  });
  const std::string name = "n" + std::to_string(options_.id.value()) + "/";
  for (int i = 0; i < options_.shards; ++i) {
    shards_.push_back(
        std::make_unique<SimExecutor>(world_, clock_, name + "shard-" + std::to_string(i),
                                      [this] { return Jitter(1, kTurnUs + lag_us_); }));
  }
  writer_ = std::make_unique<SimExecutor>(world_, clock_, name + "writer", [this] {
    return Jitter(pace_.min_sync_us, pace_.max_sync_us);
  });
  for (int i = 0; i < kReaderThreads; ++i) {
    readers_.push_back(std::make_unique<SimExecutor>(
        world_, clock_, name + "read-" + std::to_string(i),
        [this] { return Jitter(pace_.min_read_us, pace_.max_read_us); }));
  }
  cleaner_ = std::make_unique<SimExecutor>(world_, clock_, name + "cleaner",
                                           [this] { return Jitter(1, kTurnUs + lag_us_); });
  ForAllExecutors([](SimExecutor& executor) { executor.Kill(); });
}

SimNode::~SimNode() {
  if (process_ == nullptr) return;
  ForAllExecutors([](SimExecutor& executor) { executor.Kill(); });
  network_.Detach(id(), true);
  EndProcess(false);
}

template <class F>
void SimNode::ForAllExecutors(F function) {
  for (const auto& shard : shards_) function(*shard);
  function(*writer_);
  for (const auto& reader : readers_) function(*reader);
  function(*cleaner_);
}

int64_t SimNode::Jitter(int64_t low_us, int64_t high_us) {
  return static_cast<int64_t>(
      random_.Between(static_cast<uint64_t>(low_us), static_cast<uint64_t>(high_us)));
}

server::NodeServices& SimNode::services() {
  CHECK(IsUp());
  return *process_->services;
}

server::kafka::Dispatcher& SimNode::kafka() {
  CHECK(IsUp());
  return *process_->kafka;
}

const storage::DamageTable& SimNode::damage() {
  CHECK(IsUp());
  return process_->store->damage();
}

server::Partition* SimNode::FindPartition(GroupId group) {
  return services().replicas().HostOf(group).FindPartition(group);
}

server::Replica* SimNode::FindReplica(GroupId group) {
  if (group == kControllerGroup) {
    server::ControllerServices* const controller_services = services().controller_services();
    return controller_services == nullptr ? nullptr : &controller_services->replica();
  }
  server::ReplicatedLog* const hosted = services().replicas().HostOf(group).Find(group);
  return hosted == nullptr ? nullptr : &hosted->replica();
}

void SimNode::ReadCheckpointFor(GroupId group, NodeId to, Callback<raft::Message> done) {
  process_->store->ReadCheckpoint(
      group, *shards_.front(),
      [this, group, to, done = std::move(done)](const Result<storage::Checkpoint>& read) mutable {
        const server::Replica* const replica = FindReplica(group);
        if (!read.ok() || replica == nullptr || !replica->IsReadyLeader()) return;
        const storage::Checkpoint sent =
            server::AtBase(*read, server::DecodeCheckpointState(read->state).value());
        done(raft::Message{
            .from = id(),
            .to = to,
            .term = replica->status().term,
            .body = raft::InstallSnapshot{sent.meta, storage::EncodeCheckpoint(sent)}});
      });
}

// ---- life ----

bool SimNode::Start() {
  CHECK(!IsUp());
  fatal_.reset();
  stopping_ = false;
  ++life_;
  clock_.Restart(static_cast<int64_t>(random_.Below(1'000'000'000)));
  // As server/node/node.cc does.
  if (const Status there = storage::CheckLogIsThere(disk_.identity(), !disk_.holds_store());
      !there.ok()) {
    log::Error("node {} does not start: {}", id().value(), there.error().message);
    ++missing_logs_;
    return false;
  }
  std::vector<Executor*> readers;
  for (const auto& reader : readers_) readers.push_back(reader.get());
  Result<storage::StoreParts> parts = disk_.Open(std::move(readers));
  if (!parts.ok()) return false;
  auto store = storage::RocksLogStore::OpenOn(std::move(*parts), *writer_);
  if (!store.ok()) {
    log::Error("node {} does not come up: {}", id().value(), store.error().message);
    return false;
  }
  Result<std::vector<storage::GroupState>> loaded = (*store)->Load();
  if (!loaded.ok()) return false;

  disk_.NoteStarted();
  process_ = std::make_unique<Process>();
  Process& process = *process_;
  process.store = std::move(*store);
  process.identity = std::make_unique<server::SavedIdentity>(
      disk_.identity(), [this](const storage::DataFolderMeta& meta) {
        disk_.identity() = meta;
        return Status();
      });
  process.services =
      std::make_unique<server::NodeServices>(options_.config, *process.identity, random_.Next(),
                                             [this](const Error& error) { OnFatal(error); });
  process.network = std::make_unique<NodeNetwork>(network_, options_.config.peer.listen,
                                                  process.services->IdentityForPeers(),
                                                  process.services->sink(), observer_);
  ForAllExecutors([](SimExecutor& executor) { executor.Revive(); });
  process.store->ReclaimSegmentsOn(*readers_.back());
  server::NodeServices::Surroundings surroundings{
      .store = *process.store, .network = *process.network, .shards = {}, .base = options_.base};
  process.cleaner = std::make_unique<storage::Cleaner>(options_.cleaner, *cleaner_, *process.store,
                                                       process.scratch);
  surroundings.cleaner = process.cleaner.get();
  if (options_.open_bucket) process.objects = options_.open_bucket();
  surroundings.objects = process.objects.get();
  surroundings.bucket_tuning = options_.bucket_tuning;
  surroundings.base.duplicate_checker = std::make_shared<server::DuplicateChecker>(*cleaner_);
  for (const auto& shard : shards_) {
    shard->SetEndOfTurn([network = process.network.get()] { network->Flush(); });
    shard->SetAfterTurn([this] {
      if (IsUp()) observer_.AfterTurn(*this);
    });
    surroundings.shards.push_back(shard.get());
  }
  process.services->Assemble(surroundings, std::move(*loaded));
  process.kafka = std::make_unique<server::kafka::Dispatcher>(
      process.services->broker(),
      server::kafka::KafkaOptions{.now_us = [this] { return clock_.NowUs(); },
                                  .auto_create_topics = false});
  observer_.OnStarted(*this);
  shards_.front()->Post([this] {
    services().Open();
    KeepSendingEchoes();
  });
  return true;
}

void SimNode::KeepSendingEchoes() {
  constexpr int64_t kEveryUs = 1'000'000;
  constexpr int64_t kTimeoutUs = 3'000'000;
  for (const NodeId peer : broker().LiveNodes()) {
    if (peer == id()) continue;
    process_->network->Call(peer, {server::kEchoMethod, Bytes()}, kTimeoutUs,
                            [this, peer, sent_us = clock_.NowUs()](const Result<Bytes>& answer) {
                              services().OnEcho({peer, sent_us, clock_.NowUs(), answer.ok()});
                            });
  }
  shards_.front()->After(kEveryUs, [this] { KeepSendingEchoes(); });
}

void SimNode::Crash(bool power) {
  CHECK(IsUp());
  log::Warn("==== node {} {}", id().value(), power ? "loses its power" : "is killed");
  for (const auto& shard : shards_) shard->Kill();
  for (const auto& reader : readers_) reader->Kill();
  cleaner_->Kill();
  if (writer_->HasTasks()) DieWhileWriting();
  network_.Detach(id(), power);
  EndProcess(power);
}

void SimNode::Configure(const server::Endpoint& address, std::vector<server::SeedNode> seed_nodes) {
  CHECK(!IsUp());
  options_.config.peer.listen = address;
  options_.config.cluster.seed_nodes = std::move(seed_nodes);
  options_.config.cluster.join = true;
}

void SimNode::ReplaceDisk() {
  CHECK(!IsUp());
  storage::DataFolderMeta identity;
  identity.node = options_.id;
  identity.disk_id = Uuid::Make(random_);
  disk_.Replace(identity);
}

void SimNode::DieWhileWriting() {
  const uint64_t fate = random_.Below(3);
  if (fate == 0) {
    reached_.Count(Rare::kWriteLostByCrash);
    return;
  }
  const bool torn = fate == 2;
  reached_.Count(torn ? Rare::kCrashBetweenWrites : Rare::kWriteKeptByCrash);
  disk_.BeginDying(torn ? 1 : 1'000'000);
  writer_->RunTurnNow();
}

void SimNode::EndProcess(bool power) {
  observer_.OnEnding(*this);
  ForAllExecutors([](SimExecutor& executor) { executor.Kill(); });
  disk_.EndOfProcess(power);
  paused_ = false;
  stopping_ = false;
  ++life_;  // first: nobody is told anything by what dies now
  const std::unique_ptr<Process> process = std::move(process_);
  process->objects.reset();  // its calls under way go as the executors' tasks did
  process->services.reset();
  process->network.reset();
}

void SimNode::OnFatal(const Error& error) {
  log::Error("==== node {} ends itself: {}", id().value(), error.message);
  fatal_ = error;
  if (error.code == ErrorCode::kPermissionDenied) ++refusals_;
  // Not from within itself.
  world_.After(0, [this, life = life_] {
    if (IsUp() && life == life_) Crash(false);
  });
}

void SimNode::Pause() {
  if (!IsUp() || paused_) return;
  log::Warn("==== node {} stands still", id().value());
  paused_ = true;
  network_.SetPaused(id(), true);
  ForAllExecutors([](SimExecutor& executor) { executor.Pause(true); });
}

void SimNode::Resume() {
  if (!IsUp() || !paused_) return;
  log::Warn("==== node {} goes on", id().value());
  paused_ = false;
  ForAllExecutors([](SimExecutor& executor) { executor.Pause(false); });
  network_.SetPaused(id(), false);
}

/// As Node::Stop, but for the clients' client network: they are cut off when it is done.
void SimNode::Stop() {
  if (!IsUp() || stopping_ || paused_) return;
  log::Warn("==== node {} is stopped", id().value());
  stopping_ = true;
  const auto in_this_life = [this, life = life_](auto task) {
    return [this, life, task = std::move(task)] {
      if (life == life_ && IsUp()) task();
    };
  };
  const auto end = in_this_life([this] {
    reached_.Count(Rare::kCleanStop);
    network_.Detach(id(), false);
    EndProcess(false);
  });
  const auto stop_replicas = in_this_life(
      [this, end] { services().replicas().StopReplicas([this, end] { world_.After(0, end); }); });
  const auto close = in_this_life([this, stop_replicas] {
    services().Close([this, stop_replicas] { world_.After(0, stop_replicas); });
  });
  shards_.front()->Post(in_this_life(
      [this, close] { services().Drain([this, close] { shards_.front()->Post(close); }); }));
}

/// A write takes its time before the writer's turn; what others do during it comes here, now and
/// then, before its rows are on the disk.
void SimNode::RunShardsWhileSyncing() {
  if (!IsUp() || !random_.Chance(1, 8)) return;
  for (const auto& shard : shards_) {
    if (shard->HasTasks()) shard->RunTurnNow();
  }
}

void SimNode::HangDisk(int64_t for_us) {
  reached_.Count(Rare::kDiskHung);
  hung_until_us_ = std::max(hung_until_us_, world_.now_us() + for_us);
  writer_->HoldUntil(hung_until_us_);
}

}  // namespace jangada::sim
