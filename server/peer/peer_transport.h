// PeerTransport: the Transport over gRPC. Each node dials each peer three times (control, bulk and
// snapshot connection) and speaks on the streams that it dialed; what the peers have
// to say comes in on theirs. Both ends say who they are first and ask their PeerSink whether that
// will do. A broken stream is dialed again at once; a peer that is gone is told apart from a slow
// one by its machine's refusal. Any thread, but for Start and Shutdown: one thread, in that order.
#pragma once

#include <cstdint>
#include <map>
#include <memory>

#include "base/ids.h"
#include "base/result.h"
#include "server/peer/transport_stats.h"
#include "server/replication/transport.h"

namespace jangada {
class Shard;
}

namespace jangada::server {

class GrpcTls;

class PeerTransport final : public PeerNetwork {
 public:
  /// Connections of one address that have not said hello; of all four times as many.
  static constexpr size_t kMaxPendingOfAddress = 64;

  /// `sink` and `tls` (null: plaintext) outlive the transport.
  PeerTransport(const PeerIdentity& identity, PeerSink& sink, GrpcTls* tls = nullptr);
  ~PeerTransport() override;  // Shutdown(), if that was not called

  /// What the shard sends in a turn leaves at the turn's end. REQUIRES: before either starts; the
  /// shard is there for as long as anybody sends.
  void FlushAfterTurnsOf(Shard& shard);
  /// Listens for the peers (port 0: any free port) and starts to dial. Once.
  /// kFailedPrecondition: the address cannot be had (its port is in use, ...).
  Status Start(const Endpoint& listen);
  /// The port that it listens on. REQUIRES: started.
  uint16_t port() const;
  /// Connections to it that have not said who they are (connection_acceptor.h).
  size_t pending() const;

  /// Ends all streams and calls; when it returns, the sink and every `done` have been called for
  /// the last time. Not from a callback of this transport. Idempotent.
  void Shutdown();

  void SetIdentity(const PeerIdentity& identity) override;
  void SetPeers(const PeerAddresses& peers) override;

  void Send(GroupId group, raft::Message message) override;
  void Flush() override;
  bool IsCongested(NodeId to) const override;
  void SendStatus(NodeId to, const NodeStatus& status) override;
  void SendHeartbeatBatch(NodeId to, HeartbeatBatch heartbeats) override;
  /// kUnavailable: it was surely not asked; kShuttingDown, kPermissionDenied (refused),
  /// kUnsupportedVersion.
  void Call(NodeId to, PeerCall call, int64_t timeout_us, Callback<Result<Bytes>> done) override;

  /// A call of kEchoMethod. A large one exceeds a jumbo frame. It takes the snapshot connection, so
  /// that it holds up no vote where large packets are lost.
  void Echo(NodeId to, bool is_large, int64_t timeout_us, Callback<Result<Bytes>> done);

  TransportStats stats() const;

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace jangada::server
