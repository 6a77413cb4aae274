// The NodeSampler of a real node: reads the counters of its store, its transport and its shards.
#pragma once

#include <functional>
#include <memory>

#include "base/shard.h"
#include "server/broker/replica_manager.h"
#include "server/net/tls_context.h"
#include "server/node/checks/self_check.h"
#include "server/node/identity/saved_identity.h"
#include "server/node/peers/link_watch.h"
#include "server/node/upkeep/upkeep.h"
#include "server/peer/peer_transport.h"
#include "server/reports/node_reporter.h"
#include "storage/rocks/rocks_log_store.h"

namespace jangada::server {

class LocalSampler final : public NodeSampler {
 public:
  struct Context {  // all outlive the sampler
    const SavedIdentity& identity;
    const storage::RocksLogStore& store;
    PeerTransport& transport;
    const std::vector<std::unique_ptr<Shard>>& shards;
    ReplicaManager& replicas;
    const storage::DamageTable& damage;
    const Upkeep& upkeep;
    const TlsContext* tls;  // null without TLS
    const SelfCheck& self_check;
    size_t processors = 1;
    std::function<void(const LinkWatch::Echo&)> on_steady_echo;  // on any thread
  };

  /// REQUIRES: the node has not begun to look for its cluster.
  explicit LocalSampler(const Context& context);

  Sample Take() const override;
  VitalSigns::Counters CountVitals() const override;
  void SendEcho(const VitalSigns::Echo& echo, Callback<int64_t, int64_t> done) const override;
  void CountTraffic(Callback<Traffic> done) const override;

 private:
  int64_t NowUs() const;

  const Context context_;
  const int64_t began_us_;
  const bool restarted_;
};

}  // namespace jangada::server
