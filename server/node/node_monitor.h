// NodeMonitor: what a node shows to whoever watches it, at http.listen: /healthz (is the process
// alive), /readyz (should it be sent work), /metrics. It asks every service for its numbers and
// waits for none longer than a patience; no service knows of it.
//
// Threads: pages are made on a thread of its own. Drain and Look belong to group 0's shard, the
// rest to the thread that starts and stops the node, but for what says otherwise.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "base/shard.h"
#include "base/thread_executor.h"
#include "server/config/config.h"
#include "server/grpc/grpc_server.h"
#include "server/kafka/dispatcher.h"
#include "server/kafka/net/produce_waits.h"
#include "server/monitoring/http_server.h"
#include "server/monitoring/node_stats.h"
#include "server/monitoring/readiness.h"
#include "server/node/checks/catch_up_check.h"
#include "server/node/node_services.h"
#include "server/node/process/memory_trimmer.h"
#include "server/peer/peer_transport.h"
#include "server/quotas/throttle.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {

namespace security {
class Security;
}

class NodeMonitor {
 public:
  struct Context {  // all outlive the watch
    const Config& config;
    storage::RocksLogStore& store;
    Executor& writer;  // the store's
    PeerTransport& transport;
    NodeServices& services;
    const std::vector<std::unique_ptr<Shard>>& shards;  // the threads of the services' shards
    const security::Security& security;
    const quotas::Throttle& throttle;
    GrpcServer& grpc;
    NodeReporter& reporter;
    const kafka::Dispatcher& kafka;
    const kafka::ProduceWaits& produce_waits;
    HttpHandler* console = nullptr;  // serves all other paths; null: none
    const TlsContext* tls = nullptr;
  };

  explicit NodeMonitor(const Context& context);
  ~NodeMonitor();

  /// Listens. kUnavailable: the port is busy.
  Status Start();
  /// Listens no longer. REQUIRES: the shards and the writer still run, or never will again.
  void Stop();

  /// From now on the node is not ready: whoever balances load sends it no more.
  void Drain();
  /// Judges whether the node is ready, and whether it rests; about once a second.
  void Look();
  /// Whether the node is alive, with the text of /readyz, or else of /healthz. Any thread.
  void CheckHealth(Callback<bool, std::string> done);

 private:
  struct Gathering;
  struct Probe;

  void AddCatchUp(NodeLook& look);
  void Observe(const NodeLook& look);
  /// From now on /readyz, the metrics and grpc.health.v1 say so. On the watch's thread, which goes
  /// on where a shard hangs.
  void Tell(bool ready, const std::vector<std::string>& reasons,
            const std::vector<std::string>& own_reasons);

  // On the watch's thread.
  void MakeHealthPage(Callback<HttpAnswer> done);
  void MakeMetricsPage(Callback<HttpAnswer> done);
  HttpAnswer ReadyPage() const;     // any thread
  HttpAnswer OwnReadyPage() const;  // any thread
  void AskShards(const std::shared_ptr<Gathering>& gathering);
  void FinishMetrics(const std::shared_ptr<Gathering>& gathering);
  void FillRest(NodeStats& stats) const;

  // Constant after construction.
  const Context context_;

  // Group 0's shard.
  Readiness readiness_;
  OwnReadiness own_readiness_;
  std::shared_ptr<CatchUpCheck> catch_up_;  // null before the node has registered

  std::atomic<bool> draining_ = false;
  /// What was told last, for all threads.
  mutable std::mutex mutex_;
  bool ready_ = false;
  std::vector<std::string> reasons_;
  std::vector<std::string> own_reasons_;  // of /readyz/node

  ThreadExecutor thread_{"watch"};
  const int64_t began_us_;
  /// Watch's thread: what each shard said last. A counter that went back because a shard is late
  /// would look like a restart.
  std::vector<ReplicaTotals> last_hosts_;
  ClusterSample last_controller_;
  RepairSample last_repairs_;
  MemoryTrimmer spare_memory_;
  Executor::TimerId overdue_ = 0;  // fires where no look has ended for long

  HttpServer http_;
};

}  // namespace jangada::server
