// What every part of the peer transport shares: who this node is, whom it tells, what it counts,
// and how both ends of a connection judge each other. Any thread.
#pragma once

#include <grpcpp/support/channel_arguments.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/log_rate_limiter.h"
#include "server/peer/wire.h"
#include "server/replication/transport.h"

namespace jangada::server {

class GrpcTls;

/// A silently dead peer is noticed after at most the sum of both, by the control connection, whose
/// loss ends the other two. A ping may wait behind megabytes, which take seconds on a slow line.
inline constexpr int kKeepaliveTimeMs = 2'000;
inline constexpr int kKeepaliveTimeoutMs = 10'000;
/// The other two ping less often. If one of them alone breaks while it carries something, the
/// kernel ends it: gRPC gives it the timeout above as TCP_USER_TIMEOUT.
inline constexpr int kSlowKeepaliveTimeMs = 10'000;

struct PeerContext {
  PeerContext(const PeerIdentity& identity, PeerSink& sink, Executor& executor)
      : sink(sink), executor(executor), self(identity.node) {
    SetIdentity(identity);
  }

  /// Who this node is, without what it knows of the others.
  PeerIdentity identity() const;
  /// The same, with what it knows of `reader`. Each question and each answer carries one, and a
  /// node looks only for itself in it.
  PeerIdentity IdentityFor(NodeId reader) const;
  void SetIdentity(PeerIdentity identity);

  /// Whether we will talk with a node that says this of itself. kUnsupportedVersion,
  /// kPermissionDenied.
  Status Judge(const PeerIdentity& peer);

  /// How often a refusal happened since it was last logged; 0: it is not to be logged now.
  uint64_t NoteRefusal(int32_t peer, const std::string& what);

  /// Hands on what one frame of `from` held.
  void Deliver(NodeId from, wire::Incoming incoming);

  PeerSink& sink;
  Executor& executor;      // the transport's own thread: dials, retries, drops
  LogRateLimiter notices;  // what would otherwise fill the log
  const NodeId self;
  GrpcTls* tls = nullptr;  // set before the first dial; null: plaintext

  /// Of one peer; as long-lived as the context.
  struct PeerCounters {
    std::atomic<size_t> connected = 0;
    std::atomic<uint64_t> connections = 0;
    std::atomic<uint64_t> sent_bytes = 0;
    std::atomic<uint64_t> received_bytes = 0;
  };
  PeerCounters& CountersOf(NodeId peer) {
    const std::lock_guard lock(mutex_);
    return peers_[peer];
  }

  // Counters; see TransportStats.
  std::atomic<uint64_t> frames_sent = 0;
  std::atomic<uint64_t> messages_sent = 0;
  std::atomic<uint64_t> messages_received = 0;
  std::atomic<uint64_t> messages_dropped = 0;
  std::atomic<uint64_t> messages_malformed = 0;

 private:
  mutable std::mutex mutex_;
  PeerIdentity identity_;  // its two maps are empty, and kept here:
  std::map<NodeId, FolderGeneration> generations_seen_;
  std::map<NodeId, Endpoint> registered_addresses_;
  std::map<NodeId, PeerCounters> peers_;
};

/// {name, value} of the channel arguments that both ends set.
std::vector<std::pair<const char*, int>> CommonChannelArguments();
/// Those of a dialer: a connection of its own, quick to fail and to try again.
grpc::ChannelArguments DialerArguments(ConnectionClass kind);

}  // namespace jangada::server
