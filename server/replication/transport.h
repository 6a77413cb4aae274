// Transport: how a node's messages reach the other nodes. Sends are unreliable by contract: a
// message may be lost, and after a broken stream an unknown suffix is; never altered, and in order
// per (group, peer, connection) while a stream lives (only a heartbeat and a heartbeat reply of one
// group may change places). The gRPC one is peer_transport; the simulator has its own.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "raft/message.h"
#include "server/cluster/cluster_metadata.h"  // Endpoint
#include "server/cluster/node_status.h"

namespace jangada::server {

/// Grows with each incompatible change of proto/jangada/v1/peer.proto.
inline constexpr uint32_t kPeerProtocolVersion = 1;

/// What a node says to another, once a heartbeat interval, for all groups of one lane that both
/// hold: "I lead these, I follow you in those, and I hear you". It stands in for a heartbeat and an
/// answer of every one of them (server/replication/batched_heartbeats.h). Both lists are told once,
/// and then only what changed in them.
struct HeartbeatBatch {
  struct Led {
    GroupId group;
    raft::Term term = 0;  // 0: not led, or without the receiver
    friend bool operator==(const Led&, const Led&) = default;
  };
  struct Followed {
    GroupId group;
    raft::Term term = 0;  // 0: the receiver is not followed
    raft::Index commit = 0;
    friend bool operator==(const Followed&, const Followed&) = default;
  };

  uint32_t lane = 0;  // it speaks for the groups whose number modulo `lanes` is this
  uint32_t lanes = 1;
  uint32_t sender_shards = 1;
  uint64_t round = 0;  // the sender's for this receiver; grows by one each time
  bool whole = false;  // the lists are complete; otherwise changes since `round` - 1
  /// The receiver's newest round up to which the sender has all of its lists; 0: it does not, and
  /// wants them whole.
  uint64_t heard_round = 0;
  std::vector<Led> led;
  std::vector<Followed> followed;
  friend bool operator==(const HeartbeatBatch&, const HeartbeatBatch&) = default;
};

/// Who a node says it is; exchanged and checked when a connection between nodes opens.
struct PeerIdentity {
  uint32_t protocol_version = kPeerProtocolVersion;
  Uuid cluster_id;  // zero: belongs to no cluster yet
  NodeId node;
  Uuid disk_id;
  Endpoint address;            // where the others reach it; port 0: it does not say
  uint32_t feature_level = 1;  // the newest that its program knows
  std::map<NodeId, FolderGeneration> generations_seen = {};  // the newest that others told it
  /// Of its cluster's members. Set only in a node's own identity: a hello carries the receiver's.
  std::map<NodeId, Endpoint> registered_addresses = {};
};

/// Where each node may listen, the likeliest address first.
using PeerAddresses = std::map<NodeId, std::vector<Endpoint>>;

/// A question to one node with one answer: `method` names it ("controller.propose"), payloads are
/// the caller's encoding. Not retried; kTimeout when the answer did not come: the question may have
/// been acted on.
struct PeerCall {
  std::string method;
  Bytes payload;
};

class Transport {
 public:
  virtual ~Transport() = default;

  /// Any thread. Never blocks: beyond the connection's bound the message is dropped, and
  /// OnPeerUnreachable follows. Heartbeats and votes take the control connection, appends the bulk
  /// connection, checkpoints the snapshot connection. Only queues; the message leaves at the next
  /// Flush(), or by itself a little later.
  virtual void Send(GroupId group, raft::Message message) = 0;

  /// Any thread; each shard calls it at the end of every turn (cheap when nothing waits), so that
  /// all that the turn had to say to a peer leaves as one message on the wire.
  virtual void Flush() {}

  /// So much waits to leave for `to` that more records had better wait in their logs: on a slow
  /// line they would only be late, and keep others waiting. Any thread.
  virtual bool IsCongested(NodeId to) const { return false; }

  virtual void SendStatus(NodeId to, const NodeStatus& status) = 0;

  /// Takes the control connection. Over a transport that carries none, groups send their own
  /// heartbeats, and only a few of them in each interval (send_window.h).
  virtual void SendHeartbeatBatch(NodeId to, HeartbeatBatch heartbeats) {}

  /// `done` on an unspecified thread.
  virtual void Call(NodeId to, PeerCall call, int64_t timeout_us, Callback<Result<Bytes>> done) = 0;
};

/// A Transport that is told who there is to talk to, and as whom; by the node, from any thread.
class PeerNetwork : public Transport {
 public:
  /// Who this node is, from now on (a cluster was bootstrapped or joined). Streams that exist stay,
  /// unless the sink refuses their peers now.
  virtual void SetIdentity(const PeerIdentity& identity) = 0;

  /// Every other node that there is; this node in the map is skipped. Those that are new are
  /// dialed, at one address after the other until the node itself answers; those that are connected
  /// at an address that is no longer theirs are dialed anew; those that left are disconnected.
  virtual void SetPeers(const PeerAddresses& peers) = 0;
};

/// The other direction, implemented by the node. Any thread; must not block.
class PeerSink {
 public:
  virtual ~PeerSink() = default;

  /// Called for every new connection, both ways. An error refuses it; its sentence is logged on
  /// both sides.
  virtual Status CheckPeer(const PeerIdentity& peer) = 0;

  virtual void OnPeerMessage(GroupId group, raft::Message message) = 0;
  /// All that one frame carried, in its order: a sink may hand it on in fewer pieces.
  virtual void OnPeerMessages(std::vector<std::pair<GroupId, raft::Message>> messages) {
    for (auto& [group, message] : messages) OnPeerMessage(group, std::move(message));
  }
  virtual void OnPeerStatus(const NodeStatus& status) = 0;
  virtual void OnPeerHeartbeatBatch(NodeId from, HeartbeatBatch heartbeats) {}
  virtual void OnPeerCall(NodeId from, PeerCall call, Callback<Result<Bytes>> reply) = 0;

  /// A stream to `peer` broke or cannot be opened. refused: its machine answers that nobody
  /// listens, so the process is gone; else it may only be slow.
  virtual void OnPeerUnreachable(NodeId peer, bool refused) = 0;
  virtual void OnPeerConnected(NodeId peer) = 0;
  /// A peer that connected to this node was let in: what it says of itself is news, perhaps.
  virtual void OnPeerAdmitted(const PeerIdentity& peer) {}
  /// A node of another cluster dialed this one under its id, and was refused. With TLS it has shown
  /// a node's certificate. `registered_address`: as in PeerHello.
  virtual void OnForeignCaller(const PeerIdentity& caller, const std::string& registered_address) {}
  /// `peer` refused our connection, and why (another cluster, a wiped disk, another version). Tried
  /// again about every second; called when the reason changes.
  virtual void OnPeerRefused(NodeId peer, const Error& reason) {}
};

}  // namespace jangada::server
