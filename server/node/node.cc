#include "server/node/node.h"

#include <algorithm>
#include <chrono>
#include <fstream>
#include <future>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "base/descriptors.h"
#include "base/log.h"
#include "base/shard.h"
#include "base/thread_executor.h"
#include "base/version.h"
#include "base/workers.h"
#include "server/config/log_level.h"
#include "server/console/console.h"
#include "server/groups/coordinator.h"
#include "server/grpc/grpc_server.h"
#include "server/kafka/dispatcher.h"
#include "server/kafka/net/listener.h"
#include "server/net/connection_table.h"
#include "server/node/adapters/local_admin.h"
#include "server/node/adapters/local_letter_gate.h"
#include "server/node/adapters/local_maintenance.h"
#include "server/node/adapters/local_quotas.h"
#include "server/node/adapters/local_recovery.h"
#include "server/node/adapters/local_sampler.h"
#include "server/node/adapters/local_security.h"
#include "server/node/adapters/throttle_changer.h"
#include "server/node/checks/option_report.h"
#include "server/node/checks/self_check.h"
#include "server/node/identity/log_presence.h"
#include "server/node/identity/rollback_guard.h"
#include "server/node/identity/saved_identity.h"
#include "server/node/kafka_listeners.h"
#include "server/node/node_bucket.h"
#include "server/node/node_cleaner.h"
#include "server/node/node_files.h"
#include "server/node/node_monitor.h"
#include "server/node/node_services.h"
#include "server/node/node_sizes.h"
#include "server/node/node_tls.h"
#include "server/peer/peer_transport.h"
#include "storage/data_folder.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {
namespace {

constexpr int64_t kGraceUs = 2'000'000;
/// Of the memory, for each connection; one with TLS takes a quarter of it.
constexpr int64_t kConnectionBytes = 256 << 10;

uint64_t EntropySeed() {
  std::random_device device;
  return (static_cast<uint64_t>(device()) << 32) | device();
}

RunHistory::Run PresentRun(const Executor& clock) {
  RunHistory::Run run{.began_ms = clock.WallNowMs(),
                      .killed_for_memory = ReadControlGroup().killed_for_memory};
  std::ifstream("/proc/sys/kernel/random/boot_id") >> run.boot_id;
  return run;
}

void SetTopicDefaults(const Config& all, kafka::HandlerContext& handlers) {
  const Config::Kafka& config = all.kafka;
  handlers.default_retention_ms =
      all.topics.default_retention_ms.value_or(kafka::HandlerContext::kNoDefaultRetention);
  handlers.auto_create_topics = config.auto_create_topics;
  handlers.default_partitions = static_cast<int32_t>(config.default_partitions);
  handlers.default_replicas =
      config.default_replicas == Config::kAuto ? 0 : static_cast<int32_t>(config.default_replicas);
}

}  // namespace

struct Node::Impl {
  Impl(Config config_in, std::function<void(const Error&)> on_fatal_in,
       std::function<LoadedConfig()> load_config_in)
      : config(FitCache(std::move(config_in), allowance)),
        on_fatal(std::move(on_fatal_in)),
        load_config(FitCache(std::move(load_config_in), allowance)) {}
  ~Impl();

  Status Start();
  Status OpenDisk();
  Status OpenGrpcServer();
  Status OpenListeners();
  SavedNote Note(const char* file) { return NoteIn(*folder, file, generations_thread); }
  void BuildServices(std::vector<storage::GroupState> loaded);
  /// Hands dynamic options to the parts that keep a copy. On the controller's shard.
  void Reconfigure(const Config& before, const Config& now);
  void Stop();

  void StopShards();
  /// Runs `task` on the controller's shard and waits for the callback that it is given.
  void OnControllerShard(const std::function<void(Callback<>)>& task);

  // Constant after Start.
  const Allowance allowance = ReadAllowance();
  const Config config;
  const std::function<void(const Error&)> on_fatal;
  const std::function<LoadedConfig()> load_config;

  // In the order of construction; each outlives what stands below it.
  std::shared_ptr<TlsContext> tls;    // null without TLS
  std::unique_ptr<GrpcTls> grpc_tls;  // likewise
  std::unique_ptr<storage::DataFolder> folder;
  std::unique_ptr<RunHistory> runs;  // null until the store has loaded
  ConnectionTable connections{[this] {
    return std::min(descriptors::Current().clients,
                    static_cast<size_t>(allowance.memory_bytes / kConnectionBytes));
  }};
  std::unique_ptr<SavedIdentity> identity;
  std::unique_ptr<RollbackGuard> rollback_guard;
  ThreadExecutor generations_thread{"generations"};  // its syncs must not hold up the log's
  ThreadExecutor duplicates_thread{"duplicates"};    // stops before the shards go
  Workers workers{WorkerCount(allowance)};           // likewise
  std::unique_ptr<NodeCleaner> cleaner;              // stops before the store goes
  std::unique_ptr<ThreadExecutor> writer;            // likewise
  std::unique_ptr<storage::RocksLogStore> store;     // stops before the shards go
  std::unique_ptr<storage::S3Store> bucket;          // likewise; null: the node has none
  std::unique_ptr<security::Security> security;
  quotas::Throttle throttle;
  std::unique_ptr<LocalLetterGate> letter_gate;
  // Made with the APIs; but what partitions still hold of Kafka calls refers to it.
  std::unique_ptr<kafka::Dispatcher> kafka_dispatcher;
  const std::shared_ptr<kafka::ProduceWaits> produce_waits =
      std::make_shared<kafka::ProduceWaits>();
  std::vector<std::unique_ptr<Shard>> shards;
  std::unique_ptr<NodeServices> services;
  std::unique_ptr<PeerTransport> transport;
  std::unique_ptr<LocalAdmin> admin;
  std::unique_ptr<LocalSecurity> local_security;
  std::unique_ptr<LocalQuotas> local_quotas;
  std::unique_ptr<LocalMaintenance> maintenance;
  std::unique_ptr<LocalRecovery> recovery;
  std::unique_ptr<SelfCheck> self_check;
  std::unique_ptr<NodeReporter> reporter;
  std::unique_ptr<GrpcServer> grpc;
  std::unique_ptr<kafka::Listener> kafka_listener;  // its connections live on the shards
  std::unique_ptr<HttpHandler> console;             // null: switched off
  std::unique_ptr<NodeMonitor> watch;
};

Node::Impl::~Impl() {
  // As if killed: threads first, so that nothing calls into what goes next.
  if (security) security->Stop();
  if (tls) tls->WatchRefusals(nullptr);
  if (watch) watch->Stop();
  kafka_listener.reset();
  if (grpc) grpc->Shutdown(0);
  if (transport) transport->Shutdown();
  StopShards();
  if (writer) writer->Stop();
  generations_thread.Stop();
  if (store) store->Stop();
}

void Node::Impl::StopShards() {
  if (bucket) bucket->Stop();
  workers.Stop();
  for (const auto& shard : shards) shard->Stop();
  duplicates_thread.Stop();
  if (cleaner) cleaner->Stop();
}

Status Node::Impl::OpenDisk() {
  Random random(EntropySeed());
  TRY_ASSIGN(folder, storage::DataFolder::Open(config.data_dir, config.self(), Uuid::Make(random)));
  TRY(CheckFeatureLevel(folder->meta()));
  // Before anything is made there: the disk that holds the log may not be mounted yet.
  TRY(CheckLogPresence(*folder));
  // Before the data is upgraded, so that bad security options leave it as it was.
  TRY_ASSIGN(security, OpenSecurity(config));
  TRY(RecordFloorLevel(*folder));
  identity = std::make_unique<SavedIdentity>(*folder);
  rollback_guard = std::make_unique<RollbackGuard>(
      RollbackGuard::Context{
          .self = config.self(),
          .disk_id = folder->meta().disk_id,
          .executor = generations_thread,
          .save = [this](std::string_view bytes) { return folder->SaveGenerations(bytes); }},
      folder->LoadGenerations(), random);
  writer = std::make_unique<ThreadExecutor>("log-writer");
  storage::RocksOptions options;
  options.path = folder->log_path();
  options.disk_id = folder->meta().disk_id;
  options.min_free_bytes = MinFreeBytes(config);
  options.reserves_space = config.storage.reserve_space;
  // An eighth of a segment is always allocated ahead.
  if (!options.reserves_space) options.segments.segment_bytes = 8 << 20;
  options.keeps_parity = true;
  const int64_t window = config.storage.page_cache_bytes;
  options.segments.page_cache_bytes =
      static_cast<size_t>(window == Config::kAuto ? allowance.memory_bytes / 32 : window);
  options.write_buffer_bytes =
      std::min(options.write_buffer_bytes, static_cast<size_t>(allowance.memory_bytes / 64));
  TRY_ASSIGN(store, storage::RocksLogStore::Open(options, *writer));
  folder->CopyMeta();
  cleaner = std::make_unique<NodeCleaner>(config.compaction, allowance.memory_bytes, *store,
                                          options.path);
  return {};
}

void Node::Impl::BuildServices(std::vector<storage::GroupState> loaded) {
  services = std::make_unique<NodeServices>(config, *identity, EntropySeed(), on_fatal,
                                            rollback_guard.get());
  transport = std::make_unique<PeerTransport>(services->IdentityForPeers(), services->sink(),
                                              grpc_tls.get());
  const size_t room = allowance.Scale(queues::QueueMemory::kMaxRuns);
  letter_gate = std::make_unique<LocalLetterGate>(*security, throttle);
  NodeServices::Surroundings surroundings{
      .store = *store,
      .network = *transport,
      .shards = {},
      .base = {.producer_budget = std::make_shared<ProducerBudget>(ProducerBytes(allowance)),
               .workers = &workers,
               .queue_memory = std::make_shared<queues::QueueMemory>(room),
               .letter_gate = letter_gate.get()},
      .coordinator_bytes = allowance.Scale(groups::kMaxShardBytes),
      .backlog_bytes = BacklogBytes(allowance),
      .on_status_round = [this] { watch->Look(); },
      // Before that a client might be told of old topics and nodes, and believe it for minutes.
      .on_current =
          [this] {
            kafka_listener->Open();
            self_check->OnCurrent();
          },
      .on_config = [this](const Config& before, const Config& now) { Reconfigure(before, now); },
      .on_current_metadata =
          [this](const ClusterMetadata& now) {
            local_security->Follow(now);
            local_quotas->Follow(now);
          },
      .commit = Commit(),
      .upkeep_memory = {.scrub = Note(storage::DataFolder::kScrubFile),
                        .erased = Note(storage::DataFolder::kErasedFile)},
      .cleaner = &cleaner->cleaner(),
      .objects = bucket.get()};
  surroundings.base.duplicate_checker = std::make_shared<DuplicateChecker>(duplicates_thread);
  const ShardCounts counts = CountShards(config, allowance);
  log::Info("divides its partitions shards={} threads={}", counts.shards, counts.threads);
  for (size_t i = 0; i < counts.threads; ++i) {
    shards.push_back(std::make_unique<Shard>("shard-" + std::to_string(i)));
    transport->FlushAfterTurnsOf(*shards.back());
  }
  for (size_t i = 0; i < counts.shards; ++i) {
    surroundings.shards.push_back(shards[i % shards.size()].get());
  }
  surroundings.claim_note = Note(storage::DataFolder::kClaimFile);
  surroundings.is_told_to_found = folder->IsToldToFound();
  surroundings.scrub_file = ScrubOfFiles(*folder, *store, generations_thread, *shards.front());
  services->Assemble(surroundings, std::move(loaded));
  local_security = std::make_unique<LocalSecurity>(*security, services->broker());
  local_quotas = std::make_unique<LocalQuotas>(throttle, *security, services->broker());
  self_check = std::make_unique<SelfCheck>(SelfCheck::Context{.config = config,
                                                              .services = *services,
                                                              .store = *store,
                                                              .security = *security,
                                                              .runs = *runs,
                                                              .tls = tls.get(),
                                                              .load_config = load_config});
  reporter = std::make_unique<NodeReporter>(
      services->broker(),
      std::make_unique<LocalSampler>(LocalSampler::Context{
          .identity = *identity,
          .store = *store,
          .transport = *transport,
          .shards = shards,
          .replicas = services->replicas(),
          .damage = store->damage(),
          .upkeep = services->upkeep(),
          .tls = tls.get(),
          .self_check = *self_check,
          .processors = allowance.processors,
          .on_steady_echo = std::bind_front(&NodeServices::OnEcho, services.get())}));
}

void Node::Impl::Reconfigure(const Config& before, const Config& now) {
  // Only on a change, so that `jangada log-level` outlasts changes of other options.
  if (now.log.level != before.log.level) CHECK(ChangeLogLevel(now.log.level).ok());
  store->SetMinFreeBytes(MinFreeBytes(now));
  cleaner->cleaner().SetMaxBytesPerSecond(now.compaction.max_bytes_per_second);
  self_check->OnConfig(now);
  SetTopicDefaults(now, kafka_dispatcher->shared());
  kafka_listener->SetConnectionLimits(now.kafka.max_connections,
                                      now.kafka.max_connections_per_address);
}

Status Node::Impl::Start() {
  TRY_ASSIGN(tls, OpenTls(config));
  TRY_ASSIGN(grpc_tls, OpenGrpcTls(config, tls));
  TRY_ASSIGN(bucket, OpenBucket(config));
  TRY(OpenDisk());
  if (tls) AuditRefusedHandshakes(*tls, *security);
  TRY_ASSIGN(std::vector<storage::GroupState> loaded, store->Load());
  log::Info("opened data directory path={} node={} disk={} groups={}", config.data_dir,
            config.node.id, identity->Get().disk_id.ToString(), loaded.size());
  const SavedNote note = Note(storage::DataFolder::kRunsFile);
  // A new disk is refused until it is admitted, and those exits are no crashes of a member.
  const std::string past_runs = identity->Get().IsEmpty() ? std::string() : note.loaded;
  runs = std::make_unique<RunHistory>(past_runs, PresentRun(generations_thread));
  note.save(runs->Encode());
  log::Info("sized for its limits processors={} memory_bytes={} open_files={} files_for_clients={}",
            allowance.processors, allowance.memory_bytes, descriptors::Limit(),
            descriptors::Current().clients);
  BuildServices(std::move(loaded));
  // First in the shard's queue, or the status of a peer that connects at once would be dropped.
  services->controller_shard().Post([this] { services->Open(); });
  TRY(transport->Start(config.peer.listen));
  TRY(OpenGrpcServer());
  TRY(OpenListeners());
  for (const auto& shard : shards) shard->Start();
  kafka_listener->Start();
  log::Info("listening grpc={} kafka={} peer={} http={}", config.grpc.listen.ToString(),
            config.kafka.listen.ToString(), config.peer.listen.ToString(),
            config.http.listen.ToString());
  for (const std::string& warning : ConfigWarnings(config)) log::Warn("{}", warning);
  for (const std::string& warning : SecurityWarnings(config)) log::Warn("{}", warning);
  return {};
}

Status Node::Impl::OpenGrpcServer() {
  GrpcServerOptions grpc_options;
  for (size_t* bound :
       {&grpc_options.max_produce_bytes_in_flight, &grpc_options.max_consume_bytes_in_flight,
        &grpc_options.max_request_bytes_in_flight, &grpc_options.max_buffered_bytes,
        &grpc_options.max_calls}) {
    *bound = allowance.Scale(*bound);
  }
  // The largest request must fit.
  grpc_options.max_produce_bytes_in_flight =
      std::max(grpc_options.max_produce_bytes_in_flight,
               static_cast<size_t>(config.limits.max_request_bytes));
  grpc_options.connections = &connections;
  grpc_options.certificate = tls.get();
  grpc_options.max_message_bytes = static_cast<size_t>(config.limits.max_request_bytes);
  grpc_options.group_lag_every_us = kGroupLagEveryUs;
  grpc_options.config = NodeOptionsOf(config);
  grpc_options.reporter = reporter.get();
  grpc_options.tls = grpc_tls.get();
  grpc_options.security = security.get();
  grpc_options.throttle = &throttle;
  grpc_options.workers = &workers;
  grpc_options.check_serving = [this] { return services->CheckServing(); };
  grpc_options.quota_admin = local_quotas.get();
  grpc_options.authentication = config.security.authentication;
  grpc_options.login = {config.oidc.issuer, config.oidc.cli_client_id, config.oidc.scopes};
  grpc_options.allow_anonymous = config.allow_anonymous;
  if (grpc_tls) grpc_options.answer_to_others = "this is the gRPC port of a Jangada node, with TLS";
  grpc_options.answer_to_others +=
      "; Kafka clients go to " + config.kafka.listen.ToString() + ", browsers and probes to " +
      (HttpTls(config).mode == TlsMode::kOff ? "http://" : "https://") +
      config.http.listen.ToString();
  admin = std::make_unique<LocalAdmin>(config, *services);
  grpc_options.config_admin = admin.get();
  grpc_options.trash_admin = admin.get();
  grpc_options.backup_admin = &services->backup();
  maintenance = std::make_unique<LocalMaintenance>(*services, *store);
  grpc_options.maintenance = maintenance.get();
  recovery = std::make_unique<LocalRecovery>(LocalRecovery::Context{
      .self = config.self(),
      .identity = *identity,
      .replicas = services->replicas(),
      .metadata = [this] { return services->broker().metadata(); },
      .damage = store->damage(),
      .checker = services->upkeep().checker,
      .controller_services = [this] { return services->controller_services(); }});
  grpc_options.recovery = recovery.get();
  grpc = std::make_unique<GrpcServer>(services->broker(), grpc_options);
  return grpc->Start(config.grpc.listen.ToString());
}

Status Node::Impl::OpenListeners() {
  kafka_dispatcher = std::make_unique<kafka::Dispatcher>(
      services->broker(),
      kafka::KafkaOptions{.security = security.get(),
                          .max_fetch_bytes_in_flight = allowance.Scale(kMaxKafkaFetchBytesInFlight),
                          .throttle = &throttle,
                          .quota_admin = local_quotas.get(),
                          .workers = &workers,
                          .check_serving = [this] { return services->CheckServing(); },
                          .change_throttles = ThrottleChanger(services->broker())});
  SetTopicDefaults(config, kafka_dispatcher->shared());
  kafka::ListenerOptions listener;
  listener.produce_waits = produce_waits;
  listener.max_request_bytes = static_cast<size_t>(config.kafka.max_request_bytes);
  listener.max_request_bytes_in_flight = allowance.Scale(listener.max_request_bytes_in_flight);
  listener.connections = &connections;
  listener.starts_closed = true;
  listener.tls = tls.get();
  listener.max_connections = config.kafka.max_connections;
  listener.max_connections_per_address = config.kafka.max_connections_per_address;
  listener.idle_timeout_us = config.kafka.idle_timeout_ms * 1000;
  std::vector<Shard*> all;
  for (const auto& shard : shards) all.push_back(shard.get());
  kafka_listener = std::make_unique<kafka::Listener>(*kafka_dispatcher, listener, std::move(all));
  TRY(ListenForKafka(config, *kafka_listener));

  TRY_ASSIGN(console, console::MakeConsole(config, grpc_tls.get()));
  watch = std::make_unique<NodeMonitor>(NodeMonitor::Context{.config = config,
                                                             .store = *store,
                                                             .writer = *writer,
                                                             .transport = *transport,
                                                             .services = *services,
                                                             .shards = shards,
                                                             .security = *security,
                                                             .throttle = throttle,
                                                             .grpc = *grpc,
                                                             .reporter = *reporter,
                                                             .kafka = *kafka_dispatcher,
                                                             .produce_waits = *produce_waits,
                                                             .console = console.get(),
                                                             .tls = tls.get()});
  return watch->Start();
}

void Node::Impl::OnControllerShard(const std::function<void(Callback<>)>& task) {
  std::promise<void> done;
  services->controller_shard().Post([&] { task([&done] { done.set_value(); }); });
  done.get_future().wait();
}

void Node::Impl::Stop() {
  log::Info("stopping node={}", config.node.id);
  OnControllerShard([this](Callback<> done) {
    watch->Drain();
    services->Drain(std::move(done));
  });
  // Calls under way get a moment to be acknowledged; what then remains is answered by the replicas'
  // stop.
  kafka_listener->BeginShutdown();
  grpc->BeginShutdown(kGraceUs);
  std::future<void> grpc_ended = std::async(std::launch::async, [this] { grpc->AwaitShutdown(); });
  kafka_listener->AwaitShutdown(kGraceUs);
  grpc_ended.wait_for(std::chrono::microseconds(kGraceUs));
  OnControllerShard([this](Callback<> done) { services->Close(std::move(done)); });
  std::promise<void> stopped;
  services->replicas().StopReplicas([&stopped] { stopped.set_value(); });
  stopped.get_future().wait();
  grpc_ended.wait();
  security->Stop();
  watch->Stop();
  transport->Shutdown();
  StopShards();
  writer->Stop();
  if (const Status flushed = store->StopAndFlush(); !flushed.ok()) {
    log::Warn("the next start replays the newest writes reason=\"{}\"", flushed.error().message);
  }
  Note(storage::DataFolder::kRunsFile).save(runs->EncodeStopped());
  generations_thread.RunAndWait([] {});  // what peers told last is saved
  generations_thread.Stop();
  log::Info("stopped node={}", config.node.id);
}

Node::Node(Config config, std::function<void(const Error&)> on_fatal,
           std::function<LoadedConfig()> load_config)
    : impl_(
          std::make_unique<Impl>(std::move(config), std::move(on_fatal), std::move(load_config))) {}

Node::~Node() = default;

Status Node::Start() { return impl_->Start(); }

void Node::Stop() { impl_->Stop(); }

void Node::RecordFailure(const Error& reason) {
  if (impl_->runs == nullptr) return;
  const auto saved = std::make_shared<std::promise<void>>();
  std::future<void> is_saved = saved->get_future();
  impl_->generations_thread.Post([impl = impl_.get(), saved, reason] {
    // A node that the cluster refuses, as after its removal, has not crashed.
    const bool is_refused = reason.code == ErrorCode::kPermissionDenied;
    // The disk may be why the node ends.
    (void)impl->folder->SaveNote(storage::DataFolder::kRunsFile,
                                 is_refused ? "" : impl->runs->EncodeFailed(reason.message));
    saved->set_value();
  });
  is_saved.wait_for(std::chrono::seconds(1));
}

void Node::CheckHealth(std::function<void(Health)> done) {
  impl_->watch->CheckHealth([done = std::move(done)](bool alive, const std::string& page) {
    done({.alive = alive, .summary = page.substr(0, page.find('\n'))});
  });
}

}  // namespace jangada::server
