#include "server/node/node_monitor.h"

#include <algorithm>
#include <utility>

#include "base/descriptors.h"
#include "base/log.h"
#include "base/loopback.h"
#include "base/turn_clock.h"
#include "server/broker/mirror_broker.h"
#include "server/broker/partition_calls.h"
#include "server/config/security_config.h"
#include "server/monitoring/exposition.h"
#include "server/monitoring/families.h"
#include "server/net/listener_probe.h"
#include "server/net/tls_context.h"
#include "server/node/adapters/backup_stats.h"
#include "server/security/security.h"

namespace jangada::server {
namespace {

/// A thread that has not answered in this time is said to hang. A sync of a slow disk takes less.
constexpr int64_t kHealthPatienceUs = 5'000'000;
/// A scrape goes without the shards that have not answered in this time.
constexpr int64_t kScrapePatienceUs = 2'000'000;

std::string Lines(const std::vector<std::string>& sentences) {
  std::string text;
  for (const std::string& sentence : sentences) text += sentence + "\n";
  return text;
}

/// /metrics needs no login, so a closed node does not tell the network which groups there are.
bool MayNameGroups(const Config& config) {
  const PortTls http = HttpTls(config);
  return !(config.security.authentication || config.security.acls) ||
         IsLoopbackListenHost(config.http.listen.host) ||
         (http.mode == TlsMode::kRequired &&
          http.client_certificates == ClientCertificates::kRequired);
}

/// Whether a partition lacks a replica that `node` could hold.
bool WillGetReplicas(const ClusterMetadata& metadata, NodeId node) {
  if (metadata.partitions.short_of_replicas == 0) return false;
  for (const auto& topic : metadata.StoredTopics()) {
    for (const PartitionInfo& partition : topic->partitions) {
      const bool is_short = std::ssize(partition.replicas) < ReplicationFactorOf(*topic, partition);
      if (is_short && std::ranges::count(partition.replicas, node) == 0 &&
          std::ranges::count(partition.leaving, node) == 0) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace

/// One scrape. On the watch's thread.
struct NodeMonitor::Gathering {
  NodeStats stats;
  Callback<HttpAnswer> done;  // empty: answered
  int64_t asked_us = 0;
  size_t missing = 0;
  Executor::TimerId timer = 0;
};

/// One question whether every thread that matters still runs. On the watch's thread.
struct NodeMonitor::Probe {
  std::vector<std::string> silent;  // threads that have not answered
  Callback<HttpAnswer> done;        // empty: answered
  Executor::TimerId timer = 0;
};

NodeMonitor::NodeMonitor(const Context& context)
    : context_(context),
      began_us_(thread_.NowUs()),
      http_({{"/healthz",
              [this](Callback<HttpAnswer> done) {
                thread_.Post(
                    [this, done = std::move(done)]() mutable { MakeHealthPage(std::move(done)); });
              }},
             {"/metrics",
              [this](Callback<HttpAnswer> done) {
                thread_.Post(
                    [this, done = std::move(done)]() mutable { MakeMetricsPage(std::move(done)); });
              }},
             {"/readyz/node", [this](Callback<HttpAnswer> done) { done(OwnReadyPage()); }},
             {"/readyz",
              [this](Callback<HttpAnswer> done) {
                HttpAnswer answer = ReadyPage();
                const Uuid cluster = context_.services.broker().metadata()->cluster_id;
                answer.headers.push_back(
                    "Jangada-Listener: " +
                    ListenerIdentity(context_.config.self().value(), "http", cluster.ToString()));
                done(std::move(answer));
              }}},
            {.max_connections = descriptors::Current().http}) {
  reasons_ = readiness_.reasons();
  own_reasons_ = own_readiness_.reasons();
}

NodeMonitor::~NodeMonitor() { Stop(); }

Status NodeMonitor::Start() {
  const Endpoint& listen = context_.config.http.listen;
  http_.SetHandler(context_.console);
  const PortTls port = HttpTls(context_.config);
  http_.SetTls(context_.tls, port.mode, port.client_certificates);
  return http_.Start(listen.host, listen.port);
}

void NodeMonitor::Stop() {
  http_.Stop();
  thread_.Stop();
}

// ---- ready? ----

void NodeMonitor::Drain() {
  draining_ = true;
  if (catch_up_) catch_up_->Stop();
  thread_.Post([this] { context_.grpc.SetServing(false); });
}

void NodeMonitor::Look() {
  thread_.Post([this] {
    if (!spare_memory_.Look()) return;
    for (const auto& shard : context_.shards)
      shard->Post([] { MemoryTrimmer::EmptyThreadCache(); });
    context_.writer.Post([] { MemoryTrimmer::EmptyThreadCache(); });
  });
  ControllerServices* const controller_services = context_.services.controller_services();
  NodeLook look{.draining = draining_,
                .disk_stalled_ms = context_.services.publisher().Condition().disk_stalled_ms,
                .found_cluster = controller_services != nullptr};
  if (const Status serving = context_.services.CheckServing(); !serving.ok()) {
    look.refusal = serving.error().message;
  }
  if (controller_services == nullptr || look.disk_stalled_ms > 0) return Observe(look);
  const ReplicaVitals vitals = controller_services->replica().vitals();
  look.controller_known = vitals.has_leader;
  look.controller_behind = vitals.repairing || vitals.lag_entries > kSmallLagEntries;
  look.registered = controller_services->controller().registered();
  look.awaits_replicas =
      !own_readiness_.has_caught_up() &&
      (!controller_services->controller().is_current() ||
       WillGetReplicas(*context_.services.broker().metadata(), context_.config.self()));
  if (look.registered && !look.draining) AddCatchUp(look);
  // Once the node is ready, the entries that load keeps under way say nothing against it.
  const bool is_ready = readiness_.ready();
  context_.services.replicas().Tally([this, look, is_ready](const ReplicaTally& tally) mutable {
    look.replicas = tally;
    if (is_ready) look.replicas.behind = 0;
    context_.services.replicas().controller_host().shard().Post([this, look] { Observe(look); });
  });
}

void NodeMonitor::AddCatchUp(NodeLook& look) {
  NodeServices& services = context_.services;
  Broker& broker = services.broker();
  if (catch_up_ == nullptr) {
    catch_up_ = std::make_shared<CatchUpCheck>(
        services.controller_shard(), broker.self(),
        [&broker](TopicPartition name, Callback<Result<PartitionView>> done) {
          if (name == peer_calls::ControllerLog()) return broker.InspectController(std::move(done));
          broker.InspectPartition(std::move(name), std::move(done));
        });
  }
  const CatchUpCheck::Behind behind =
      catch_up_->Look(*broker.metadata(), services.leaders().WhereLagging(broker.self()),
                      readiness_.ready() && own_readiness_.has_caught_up());
  look.not_caught_up = behind.replicas;
  look.controller_behind |= behind.controller;
}

void NodeMonitor::Observe(const NodeLook& look) {
  thread_.Post([this, empty_disks = context_.services.NodesWithEmptyDisks()] {
    context_.reporter.Observe(empty_disks);
  });
  const int64_t now_us = context_.services.replicas().controller_host().shard().NowUs();
  readiness_.Observe(look, now_us);
  own_readiness_.Observe(look, now_us);
  thread_.Post([this, ready = readiness_.ready(), reasons = readiness_.reasons(),
                own_reasons = own_readiness_.reasons()] {
    Tell(ready, reasons, own_reasons);
    thread_.Cancel(overdue_);
    overdue_ = thread_.After(kHealthPatienceUs, [this] {
      const std::string why = "A thread of the node has not answered for 5 s; /healthz names it.";
      Tell(false, {why}, {why});
    });
  });
}

void NodeMonitor::Tell(bool ready, const std::vector<std::string>& reasons,
                       const std::vector<std::string>& own_reasons) {
  {
    const std::lock_guard lock(mutex_);
    own_reasons_ = own_reasons;
    reasons_ = reasons;
    if (std::exchange(ready_, ready) == ready) return;
  }
  context_.grpc.SetServing(ready && !draining_);
  if (ready) {
    log::Info("node is ready node={}", context_.config.node.id);
  } else if (!draining_) {
    log::Warn("node is not ready node={} reason=\"{}\"", context_.config.node.id, reasons.front());
  }
}

HttpAnswer NodeMonitor::ReadyPage() const {
  if (draining_) return PlainAnswer(503, "The node is being stopped.\n");
  const std::lock_guard lock(mutex_);
  return ready_ ? PlainAnswer(200, "ready\n") : PlainAnswer(503, Lines(reasons_));
}

HttpAnswer NodeMonitor::OwnReadyPage() const {
  if (draining_) return ReadyPage();
  const std::lock_guard lock(mutex_);
  return own_reasons_.empty() ? PlainAnswer(200, "ready\n") : PlainAnswer(503, Lines(own_reasons_));
}

// ---- alive? ----

void NodeMonitor::CheckHealth(Callback<bool, std::string> done) {
  thread_.Post([this, done = std::move(done)]() mutable {
    MakeHealthPage([this, done = std::move(done)](const HttpAnswer& health) mutable {
      const bool alive = health.status == 200;
      done(alive, alive ? ReadyPage().body : health.body);
    });
  });
}

void NodeMonitor::MakeHealthPage(Callback<HttpAnswer> done) {
  auto probe = std::make_shared<Probe>();
  probe->done = std::move(done);
  const auto ask = [this, probe](Executor& executor, const std::string& name) {
    probe->silent.push_back(name);
    executor.Post([this, probe, name] {
      thread_.Post([this, probe, name] {
        std::erase(probe->silent, name);
        if (!probe->silent.empty() || !probe->done) return;
        thread_.Cancel(probe->timer);
        std::exchange(probe->done, nullptr)(PlainAnswer(200, "alive\n"));
      });
    });
  };
  const auto& hosts = context_.services.replicas().hosts();
  for (size_t i = 0; i < hosts.size(); ++i) ask(hosts[i]->shard(), "shard-" + std::to_string(i));
  ask(context_.writer, "log-writer");
  probe->timer = thread_.After(kHealthPatienceUs, [probe] {
    std::vector<std::string> sentences;
    for (const std::string& name : probe->silent) {
      sentences.push_back("The thread " + name + " has not answered for 5 s.");
    }
    if (probe->done) std::exchange(probe->done, nullptr)(PlainAnswer(503, Lines(sentences)));
  });
}

// ---- metrics ----

void NodeMonitor::MakeMetricsPage(Callback<HttpAnswer> done) {
  auto gathering = std::make_shared<Gathering>();
  gathering->done = std::move(done);
  gathering->asked_us = thread_.NowUs();
  gathering->stats.per_partition = context_.services.running_config()->metrics.per_partition;
  AskShards(gathering);
  gathering->timer =
      thread_.After(kScrapePatienceUs, [this, gathering] { FinishMetrics(gathering); });
}

void NodeMonitor::AskShards(const std::shared_ptr<Gathering>& gathering) {
  const auto& hosts = context_.services.replicas().hosts();
  gathering->missing = hosts.size();
  gathering->stats.shards.resize(hosts.size());
  last_hosts_.resize(hosts.size());
  for (size_t i = 0; i < hosts.size(); ++i) {
    hosts[i]->shard().Post([this, gathering, i, &host = *hosts[i],
                            per_partition = gathering->stats.per_partition] {
      ReplicaTotals stats = host.stats(per_partition);
      stats.queues = SumByTopic(host.QueueBacklogs({}));
      stats.mirrors = SumMirrors(host.MirrorViews(), *context_.services.broker().metadata());
      ClusterSample controller;
      RepairSample repairs;
      if (i == 0) {  // group 0's shard
        if (ControllerServices* const controller_services =
                context_.services.controller_services()) {
          stats.counters.Add(controller_services->replica().counters());
          controller.controller_leads = controller_services->replica().IsReadyLeader();
          controller.controller_known = controller_services->replica().vitals().has_leader;
        }
        const StatusPublisher::Repairs told = context_.services.publisher().repairs();
        repairs = {.now = told.now, .started = told.begun, .ended = told.ended};
      }
      thread_.Post([this, gathering, i, controller, repairs, stats = std::move(stats)] {
        ShardSample& shard = gathering->stats.shards[i];
        shard.responding = true;
        shard.response_seconds = static_cast<double>(thread_.NowUs() - gathering->asked_us) / 1e6;
        last_hosts_[i] = stats;
        if (i == 0) {
          last_controller_ = controller;
          last_repairs_ = repairs;
        }
        if (--gathering->missing == 0) FinishMetrics(gathering);
      });
    });
  }
}

void NodeMonitor::FinishMetrics(const std::shared_ptr<Gathering>& gathering) {
  if (!gathering->done) return;
  thread_.Cancel(gathering->timer);
  NodeStats& stats = gathering->stats;
  for (const ReplicaTotals& host : last_hosts_) stats.replicas.Add(host);
  stats.cluster = last_controller_;
  stats.repairs = last_repairs_;
  FillRest(stats);
  for (ShardSample& shard : stats.shards) {
    if (shard.responding) continue;
    shard.response_seconds = static_cast<double>(thread_.NowUs() - gathering->asked_us) / 1e6;
  }
  std::exchange(gathering->done, nullptr)(
      {.status = 200, .content_type = kExpositionType, .body = Expose(FamiliesOf(stats))});
}

/// What needs no shard.
void NodeMonitor::FillRest(NodeStats& stats) const {
  const Config& config = context_.config;
  stats.node = config.self();
  stats.mirror_processes = context_.services.broker().mirrors().processes().ListRunning(
      context_.services.broker().DateMs());
  {
    const std::lock_guard lock(mutex_);
    stats.ready = ready_ && !draining_;
  }
  stats.uptime_seconds = static_cast<double>(thread_.NowUs() - began_us_) / 1e6;
  stats.process = ReadProcessStats();
  stats.http = http_.stats();
  if (context_.tls != nullptr) stats.tls = context_.tls->stats();
  size_t kafka = CountConnections(config.kafka.listen.port);
  for (const auto& named : config.kafka.listeners) kafka += CountConnections(named.listen.port);
  stats.connections = {{"grpc", CountConnections(config.grpc.listen.port)},
                       {"kafka", kafka},
                       {"peer", CountConnections(config.peer.listen.port)},
                       {"http", stats.http.connections}};
  const storage::LogStore::Usage usage = context_.store.usage();
  stats.condition = {.disk_free_bytes = usage.disk_free_bytes,
                     .disk_total_bytes = usage.disk_total_bytes,
                     .accepts_produce = usage.accepts_produce,
                     .draining = draining_};
  for (size_t i = 0; i < context_.shards.size(); ++i) {
    stats.shards[i].stats = context_.shards[i]->stats();
  }
  stats.longest_shard_turn_us = TurnClock::LongestUs(TurnClock::Thread::kShard);
  stats.longest_grpc_turn_us = TurnClock::LongestUs(TurnClock::Thread::kGrpc);
  stats.store = context_.store.stats();
  stats.damage = context_.store.damage().totals();
  stats.scrub = context_.services.upkeep().scrubber.state();
  stats.erased_before_ms = context_.services.upkeep().eraser.state().erased_before_ms;
  for (const storage::DamagedStore& store : context_.store.damaged_stores()) {
    stats.damaged_store_bytes += store.bytes;
  }
  stats.backup = BackupStatsOf(context_.services.backup(), thread_.WallNowMs());
  stats.transport = context_.transport.stats();
  stats.grpc = context_.grpc.stats();
  stats.names_groups = stats.per_partition || MayNameGroups(config);
  stats.kafka = context_.kafka.stats();
  stats.troubles = troubles::Counts();
  stats.security = context_.security.stats();
  stats.quotas = context_.throttle.Stats(kafka::SteadyNowUs());
  stats.names_clients = MayNameGroups(config);
  stats.oldest_produce_seconds = static_cast<double>(context_.produce_waits.LongestUs()) / 1e6;
  const ClusterMetadataPtr metadata = context_.services.broker().metadata();
  stats.cluster.nodes = metadata->nodes.size();
  stats.cluster.topics = metadata->topics.size();
  stats.cluster.partitions = metadata->partitions.live;
  stats.cluster.troubled = context_.reporter.CountPartitions();
  for (const auto& [id, node] : context_.services.broker().Nodes()) {
    if (id == stats.node) stats.clock_ahead_ms = node.clock_ahead_ms;
    if (node.live && metadata->nodes.contains(id)) ++stats.cluster.live_nodes;
  }
}

}  // namespace jangada::server
