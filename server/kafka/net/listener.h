// Listener: the API for Kafka's clients: takes connections at its addresses and spreads them over
// the shards that it is given, where their sessions live. Limits of connections, of bytes and
// of time are kept here and in session.cc, for all addresses together. The methods belong to one
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "server/broker/limits.h"
#include "server/cluster/cluster_metadata.h"
#include "server/kafka/access/listener_policy.h"
#include "server/kafka/net/produce_waits.h"
#include "server/net/sockets.h"

namespace jangada {
class Shard;
}

namespace jangada::server {
class ConnectionTable;
class TlsContext;
}  // namespace jangada::server

namespace jangada::server::kafka {

class Dispatcher;

struct ListenerOptions {
  size_t max_request_bytes = 16 << 20;
  int64_t max_connections = kMaxKafkaConnections;
  int64_t max_connections_per_address = kMaxKafkaConnectionsPerAddress;
  int64_t idle_timeout_us = 600'000'000;
  int64_t slow_peer_us = kKafkaSlowPeerUs;
  int64_t slowest_bytes_per_second = kKafkaSlowestBytesPerSecond;
  int64_t stalled_us = kKafkaStalledUs;
  int64_t vanished_ms = kVanishedMs;  // a peer that acknowledges nothing for so long is gone
  size_t max_request_bytes_in_flight = kMaxKafkaRequestBytesInFlight;
  /// Told how long produce requests wait for their answers; may be null.
  std::shared_ptr<ProduceWaits> produce_waits = {};
  /// Clients wait, their connections not taken yet, until Open: they believe one answer of Metadata
  /// for minutes, and a node that has just started does not know its cluster.
  bool starts_closed = false;
  /// Outlives the listener; may be null if no address has TLS.
  const TlsContext* tls = nullptr;
  /// Outlives the listener; null: connections have only the limits above.
  ConnectionTable* connections = nullptr;
  size_t max_handshakes = 512;
  int64_t handshake_timeout_us = 10'000'000;  // for its first byte, and again for the rest
  int64_t login_timeout_us = 30'000'000;      // from the connection's beginning
};

class Listener {
 public:
  /// `dispatcher` outlives this. `shards`: at least one; each runs from before Start
  /// until after AwaitShutdown.
  Listener(Dispatcher& dispatcher, const ListenerOptions& options, std::vector<Shard*> shards);
  /// Shuts down without grace if that was not done before.
  ~Listener();

  /// Takes one more address; port 0 takes a free one. kUnavailable: the port is busy, or the
  /// address is not this machine's. REQUIRES: before Start.
  Status Listen(const Endpoint& at, ListenerPolicy policy = {});
  /// The first port listened on. REQUIRES: Listen succeeded.
  uint16_t port() const;

  /// From then on clients are served, unless it starts closed. REQUIRES: Listen succeeded.
  void Start();
  /// From then on clients are served, if it started closed. REQUIRES: Start. Any thread;
  /// idempotent.
  void Open();

  /// Takes no new connections, and closes each once what it asked is answered. Returns at once.
  void BeginShutdown();
  /// Waits up to `grace_us` for that, then closes the rest. After it nothing of the listener runs.
  void AwaitShutdown(int64_t grace_us);

  /// For connections that come from now on; open ones stay. Any thread.
  void SetConnectionLimits(int64_t total, int64_t per_address);

  int64_t connections() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server::kafka
