// One process's end of the wires: what PeerTransport, PeerLink and RaftService do over gRPC, with
// the same patience, in virtual time.
#include <algorithm>

#include "base/check.h"
#include "server/peer/wire.h"
#include "tests/sim/network.h"

namespace jangada::sim {
namespace {

namespace wire = server::wire;
using server::ConnectionClass;
using server::kConnectionClasses;
using server::Outbox;
using server::Outgoing;
using server::PeerIdentity;

// As in server/peer/peer_link.cc and peer_transport.cc.
constexpr int64_t kDropNoticeDelayUs = 250'000;
constexpr int64_t kFlushAnywayUs = 2'000;

constexpr int64_t kBytesPerUs = 100;    // 100 MB/s
constexpr int64_t kFrameUs = 10;        // of handing over any frame
constexpr int64_t kLateUs = 50'000;     // how far a frame may fall behind others ...
constexpr uint64_t kLateDoublings = 6;  // ... or so often twice as far

}  // namespace

NodeNetwork::NodeNetwork(SimNetwork& network, const server::Endpoint& address,
                         const PeerIdentity& identity, server::PeerSink& sink,
                         MessageObserver& observer)
    : network_(network),
      sink_(sink),
      observer_(observer),
      instance_(network.NextInstance()),
      identity_(identity) {
  network_.Attach(identity_.node, address, this);
}

NodeNetwork::~NodeNetwork() = default;

Status NodeNetwork::JudgeCaller(const PeerIdentity& caller, NodeId meant) const {
  TRY(Judge(caller));
  if (meant == identity_.node) return {};
  return Error{ErrorCode::kPermissionDenied,
               "node " + std::to_string(caller.node.value()) + " meant to reach node " +
                   std::to_string(meant.value()) + " but this is node " +
                   std::to_string(identity_.node.value()) + "; check the peers' addresses"};
}

Status NodeNetwork::Judge(const PeerIdentity& peer) const {
  if (peer.node == identity_.node) {
    return Error{ErrorCode::kPermissionDenied, "another process also says that it is this node"};
  }
  return sink_.CheckPeer(peer);
}

void NodeNetwork::SetIdentity(const PeerIdentity& identity) {
  CHECK_EQ(identity.node, identity_.node);
  identity_ = identity;
  ++judgement_;
}

NodeNetwork::Link* NodeNetwork::Find(NodeId peer) {
  const auto link = links_.find(peer);
  return link == links_.end() ? nullptr : link->second.get();
}

NodeNetwork::Connection* NodeNetwork::FindConnection(NodeId peer, ConnectionClass kind,
                                                     uint64_t epoch) {
  Link* const link = Find(peer);
  if (link == nullptr) return nullptr;
  Connection* const found = link->connections[static_cast<size_t>(kind)].get();
  return found->epoch == epoch ? found : nullptr;
}

// ---- out ----

void NodeNetwork::Send(GroupId group, raft::Message message) {
  observer_.OnSend(identity_.node, group, message);
  const NodeId to = message.to;
  if (to == identity_.node) return sink_.OnPeerMessage(group, std::move(message));
  if (network_.Intercepts(group, message)) return;
  const ConnectionClass kind = server::ConnectionClassOf(message);
  Queue(to, kind, Outgoing{group, std::move(message)});
}

void NodeNetwork::SendStatus(NodeId to, const server::NodeStatus& status) {
  if (to == identity_.node) return sink_.OnPeerStatus(status);
  Queue(to, ConnectionClass::kControl, Outgoing{GroupId(), status});
}

void NodeNetwork::SendHeartbeatBatch(NodeId to, server::HeartbeatBatch heartbeats) {
  Queue(to, ConnectionClass::kControl, Outgoing{GroupId(), std::move(heartbeats)});
}

void NodeNetwork::Queue(NodeId to, ConnectionClass kind, Outgoing item) {
  Link* const link = Find(to);
  if (link == nullptr) return;
  Connection& state = *link->connections[static_cast<size_t>(kind)];
  const Outbox::Pushed pushed = state.outbox.Push(std::move(item));
  if (pushed == Outbox::Pushed::kFull ||
      (pushed != Outbox::Pushed::kQueued && kind != ConnectionClass::kControl)) {
    NoteDrop(*link);
  }
  waiting_ = true;
  if (flush_armed_) return;
  flush_armed_ = true;
  After(kFlushAnywayUs, [this] {
    flush_armed_ = false;
    Flush();
  });
}

void NodeNetwork::NoteDrop(Link& link) {
  if (std::exchange(link.drop_told, true)) return;
  After(kDropNoticeDelayUs, [this, peer = link.peer] {
    Link* const found = Find(peer);
    if (found == nullptr) return;
    found->drop_told = false;
    sink_.OnPeerUnreachable(peer, false);
  });
}

void NodeNetwork::Flush() {
  if (!std::exchange(waiting_, false)) return;
  for (const auto& [peer, link] : links_) {
    for (const auto& connection : link->connections) Kick(*link, *connection);
  }
}

bool NodeNetwork::IsCongested(NodeId to) const {
  const auto link = links_.find(to);
  if (link == links_.end()) return false;
  return link->second->connections[static_cast<size_t>(ConnectionClass::kBulk)]->outbox.bytes() >=
         network_.congested_bytes();
}

/// Writes what waits as one frame, if none is on its way out: what gathers meanwhile is the next.
void NodeNetwork::Kick(Link& link, Connection& connection) {
  if (connection.phase != Connection::Phase::kConnected || connection.kick_armed ||
      connection.outbox.bytes() == 0) {
    return;
  }
  const int64_t now_us = network_.world().now_us();
  if (connection.busy_until_us > now_us) {
    connection.kick_armed = true;
    After(connection.busy_until_us - now_us,
          [this, peer = link.peer, which = connection.kind, epoch = connection.epoch] {
            Connection* const same = FindConnection(peer, which, epoch);
            if (same == nullptr) return;
            same->kick_armed = false;
            Kick(*Find(peer), *same);
          });
    return;
  }
  v1::PeerFrame frame;
  wire::EncodeFrame(connection.outbox.Take(server::kFrameBytes), &frame);
  Transmit(link.peer, connection, frame.SerializeAsString());
}

void NodeNetwork::Transmit(NodeId peer, Connection& connection, std::string frame) {
  const int64_t now_us = network_.world().now_us();
  const LinkWeather& weather = network_.WeatherOf(identity_.node, peer);
  connection.busy_until_us = now_us + kFrameUs + static_cast<int64_t>(frame.size()) / kBytesPerUs;
  if (network_.Chance(weather.broken)) {
    // Some of what is on its way arrives, this frame does not.
    After(network_.DelayOf(identity_.node, peer),
          [this, peer, which = connection.kind, epoch = connection.epoch] {
            Connection* const same = FindConnection(peer, which, epoch);
            if (same == nullptr || same->phase != Connection::Phase::kConnected) return;
            network_.reached().Count(Rare::kStreamBroken);
            OnLost(*Find(peer), *same);
          });
    return;
  }
  if (network_.Chance(weather.lost)) return;
  const bool late = network_.Chance(weather.late);
  const int copies = network_.Chance(weather.doubled) ? 2 : 1;
  const int64_t leaves_us = connection.busy_until_us + network_.QueueAtUplink(self(), frame.size());
  for (int copy = 0; copy < copies; ++copy) {
    int64_t at_us = leaves_us + network_.DelayOf(identity_.node, peer);
    if (late || copy > 0) {
      const auto doubled = network_.random().Below(kLateDoublings);
      at_us += static_cast<int64_t>(network_.random().Below(kLateUs << doubled));
    } else {
      at_us = connection.last_arrival_us = std::max(connection.last_arrival_us + 1, at_us);
    }
    network_.world().After(
        at_us - now_us,
        [this, &network = network_, alive = std::weak_ptr<bool>(life_), self = identity_.node, peer,
         which = connection.kind, epoch = connection.epoch, instance = connection.peer_instance,
         frame]() mutable {
          if (!alive.expired()) return Arrive(peer, which, epoch, std::move(frame));
          // The process died after its system had taken the frame.
          network.DeliverOrphan(self, peer, instance, frame);
        });
  }
}

void NodeNetwork::Arrive(NodeId peer, ConnectionClass kind, uint64_t epoch, std::string frame) {
  Connection* const state = FindConnection(peer, kind, epoch);
  if (state == nullptr || state->phase != Connection::Phase::kConnected) return;
  if (network_.IsCut(identity_.node, peer) || network_.IsPaused(peer) || !state->held.empty()) {
    state->held.push_back(std::move(frame));
    return;
  }
  NodeNetwork* const end = network_.End(peer);
  if (end == nullptr && network_.IsSilent(peer)) return;
  if (end == nullptr || end->instance() != state->peer_instance ||
      !end->Receive(identity_.node, frame)) {
    OnLost(*Find(peer), *state);
  }
}

void NodeNetwork::ReleaseHeld() {
  for (const auto& [peer, link] : links_) {
    if (network_.IsCut(identity_.node, peer) || network_.IsPaused(peer)) continue;
    for (const auto& connection : link->connections) {
      if (connection->held.empty()) continue;
      // They are sent again, one after the other.
      const int64_t now_us = network_.world().now_us();
      connection->last_arrival_us =
          std::max(connection->last_arrival_us, now_us + network_.DelayOf(identity_.node, peer));
      for (std::string& frame : std::exchange(connection->held, {})) {
        network_.world().After(
            ++connection->last_arrival_us - now_us,
            [this, alive = std::weak_ptr<bool>(life_), peer = peer, which = connection->kind,
             epoch = connection->epoch, frame = std::move(frame)]() mutable {
              if (!alive.expired()) Arrive(peer, which, epoch, std::move(frame));
            });
      }
    }
  }
}

void NodeNetwork::Resume() {
  for (Callback<>& task : std::exchange(stalled_, {})) After(0, std::move(task));
}

// ---- in ----

void NodeNetwork::OnAdmitted(const PeerIdentity& peer) {
  admitted_[peer.node] = {peer, judgement_};
  if (Link* const link = Find(peer.node)) Nudge(*link);
  sink_.OnPeerAdmitted(peer);
}

bool NodeNetwork::Receive(NodeId from, const std::string& bytes) {
  Admitted& peer = admitted_[from];
  if (peer.judgement != judgement_) {
    peer.judgement = judgement_;
    if (!Judge(peer.identity).ok()) {
      peer.judgement = 0;
      return false;
    }
  }
  network_.CountFrame();
  network_.world().Mix(bytes);
  v1::PeerFrame frame;
  CHECK(frame.ParseFromString(bytes));
  wire::Incoming incoming = wire::DecodeFrame(from, identity_.node, &frame);
  CHECK_EQ(incoming.malformed, 0u);
  if (!incoming.messages.empty()) sink_.OnPeerMessages(std::move(incoming.messages));
  for (const server::NodeStatus& status : incoming.statuses) sink_.OnPeerStatus(status);
  for (server::HeartbeatBatch& heartbeats : incoming.batched_heartbeats)
    sink_.OnPeerHeartbeatBatch(from, std::move(heartbeats));
  return true;
}

// ---- questions ----

void NodeNetwork::Call(NodeId to, server::PeerCall call, int64_t timeout_us,
                       Callback<Result<Bytes>> done) {
  if (to != identity_.node) {
    const Link* const link = Find(to);
    if (link == nullptr || !link->unavailable.empty()) {
      return done(Error{ErrorCode::kUnavailable,
                        "node " + std::to_string(to.value()) + " " +
                            (link == nullptr ? "is not known" : link->unavailable)});
    }
  }
  const uint64_t id = ++last_question_;
  questions_.emplace(id, Question{to, std::move(done)});
  After(timeout_us, [this, id] {
    CompleteQuestion(id, Error{ErrorCode::kTimeout, "no answer in time; it may have acted on it"});
  });
  const std::weak_ptr<bool> alive = life_;
  if (to == identity_.node) {
    return sink_.OnPeerCall(to, std::move(call), [this, alive, id](Result<Bytes> result) {
      if (!alive.expired()) CompleteQuestion(id, std::move(result));
    });
  }
  const NodeId self = identity_.node;
  SimNetwork& network = network_;  // outlives this process
  // On the control connection, whoever is at its other end.
  const std::optional<NodeId> there = network_.HostOf(Find(to)->connections[0]->dialed);
  if (there != to) return;
  network_.Carry(
      self, to,
      [this, &network, alive, self, to, id, who = identity_, call = std::move(call)]() mutable {
        NodeNetwork* const end = network.End(to);
        if (end == nullptr) return;
        end->After(0, [this, &network, alive, self, to, id, who, end,
                       call = std::move(call)]() mutable {
          end->Answer(
              who, std::move(call), [this, &network, alive, self, to, id](Result<Bytes> result) {
                network.Carry(to, self, [this, alive, id, result = std::move(result)]() mutable {
                  if (alive.expired()) return;
                  After(0, [this, id, result = std::move(result)]() mutable {
                    CompleteQuestion(id, std::move(result));
                  });
                });
              });
        });
      });
}

void NodeNetwork::Answer(const PeerIdentity& from, server::PeerCall call,
                         Callback<Result<Bytes>> reply) {
  if (const Status judged = Judge(from); !judged.ok()) return reply(judged.error());
  sink_.OnPeerCall(from.node, std::move(call), std::move(reply));
}

void NodeNetwork::CompleteQuestion(uint64_t id, Result<Bytes> result) {
  const auto found = questions_.find(id);
  if (found == questions_.end()) return;
  Callback<Result<Bytes>> done = std::move(found->second.done);
  questions_.erase(found);
  done(std::move(result));
}

}  // namespace jangada::sim
