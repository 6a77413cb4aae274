// How one process's end of the wires finds the others: the dialing half of what PeerLink does over
// gRPC, address by address, with the same patience, in virtual time.

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "tests/sim/network.h"

namespace jangada::sim {
namespace {

using server::ConnectionClass;
using server::kConnectionClasses;
using server::PeerIdentity;

// As in server/peer/peer_link.cc.
constexpr int64_t kHandshakeTimeoutUs = 2'000'000;
constexpr int64_t kFirstBackoffUs = 20'000;
constexpr int64_t kLongestBackoffUs = 500'000;
constexpr int64_t kRefusedBackoffUs = 1'000'000;
constexpr int64_t kStableUs = 1'000'000;

}  // namespace

void NodeNetwork::SetPeers(const server::PeerAddresses& peers) {
  std::erase_if(links_, [&peers](const auto& entry) {
    const auto kept = peers.find(entry.first);
    return kept == peers.end() || kept->second.empty();
  });
  for (const auto& [peer, addresses] : peers) {
    if (peer == identity_.node || addresses.empty()) continue;
    if (Find(peer) != nullptr) {
      After(0, [this, peer, addresses] {
        if (Link* const known = Find(peer)) SetAddresses(*known, addresses);
      });
      continue;
    }
    auto link = std::make_unique<Link>(peer, addresses);
    for (const ConnectionClass kind : kConnectionClasses) {
      link->connections[static_cast<size_t>(kind)] = std::make_unique<Connection>(kind);
    }
    links_.emplace(peer, std::move(link));
    After(0, [this, peer] {
      Link* const made = Find(peer);
      if (made == nullptr) return;
      for (const auto& connection : made->connections) {
        if (connection->phase == Connection::Phase::kWaiting && connection->epoch == 0)
          Dial(*made, *connection);
      }
    });
  }
  ++judgement_;
}

void NodeNetwork::Dial(Link& link, Connection& connection) {
  const NodeId self = identity_.node;
  const NodeId peer = link.peer;
  connection.phase = Connection::Phase::kDialing;
  connection.refused = false;
  connection.kick_armed = false;
  connection.held.clear();
  connection.dialed = link.addresses.current();
  const uint64_t epoch = connection.epoch = network_.NextInstance();
  const ConnectionClass which = connection.kind;
  After(kHandshakeTimeoutUs, [this, peer, which, epoch] {
    Connection* const same = FindConnection(peer, which, epoch);
    if (same != nullptr && same->phase == Connection::Phase::kDialing) {
      OnDialFailed(peer, which, epoch, false);
    }
  });
  // Whoever has that address: perhaps nobody, or another node.
  const NodeId there = network_.HostOf(connection.dialed).value_or(self);
  network_.Carry(
      self, there,
      [this, alive = std::weak_ptr<bool>(life_), self, peer, there, which, epoch,
       address = connection.dialed] {
        if (alive.expired()) return;
        const bool is_host = network_.HostOf(address) == there;
        NodeNetwork* const end = is_host ? network_.End(there) : nullptr;
        if (is_host && (network_.IsPaused(there) || (end == nullptr && network_.IsSilent(there)))) {
          return;
        }
        if (end == nullptr) {
          network_.Carry(there, self, [this, alive, peer, which, epoch] {
            if (!alive.expired())
              After(0, [this, peer, which, epoch] { OnDialFailed(peer, which, epoch, true); });
          });
          return;
        }
        if (there != peer && there != self) network_.reached().Count(Rare::kOtherNodeMet);
        const Status judged = end->JudgeCaller(identity_, peer);
        Result<PeerIdentity> reply = end->identity();
        if (!judged.ok()) reply = judged.error();
        if (judged.ok()) end->OnAdmitted(identity_);
        network_.Carry(there, self,
                       [this, alive, peer, which, epoch, reply, instance = end->instance()] {
                         if (!alive.expired())
                           After(0, [this, peer, which, epoch, reply, instance] {
                             OnReply(peer, which, epoch, reply, instance);
                           });
                       });
      });
}

void NodeNetwork::Nudge(Link& link) {
  for (const auto& connection : link.connections) {
    if (connection->phase != Connection::Phase::kWaiting || connection->epoch == 0) continue;
    if (connection->refused && connection->dialed == link.addresses.current()) continue;
    Dial(link, *connection);
  }
}

void NodeNetwork::SetAddresses(Link& link, const std::vector<server::Endpoint>& addresses) {
  using Phase = Connection::Phase;
  const bool reached =
      link.connections[static_cast<size_t>(ConnectionClass::kControl)]->phase == Phase::kConnected;
  if (!link.addresses.Set(addresses, reached)) return;
  std::string all;
  for (const server::Endpoint& address : addresses) all += " " + address.ToString();
  log::Debug("n{} may find peer={} at{}", self().value(), link.peer.value(), all);
  for (const auto& connection : link.connections) {
    const bool stays = connection->phase == Phase::kConnected
                           ? link.addresses.Contains(connection->dialed)
                           : connection->dialed == link.addresses.current();
    if (!stays) GiveUp(link, *connection);
  }
  Nudge(link);
}

/// Its stream, or the dial of it, is not worth waiting for.
void NodeNetwork::GiveUp(Link& link, Connection& connection) {
  if (connection.phase == Connection::Phase::kConnected) return OnLost(link, connection);
  if (connection.phase == Connection::Phase::kDialing) Dial(link, connection);
}

void NodeNetwork::OnReply(NodeId peer, ConnectionClass which, uint64_t epoch,
                          const Result<PeerIdentity>& who, uint64_t instance) {
  Connection* const connection = FindConnection(peer, which, epoch);
  if (connection == nullptr || connection->phase != Connection::Phase::kDialing) return;
  Link& link = *Find(peer);
  const Status judged = who.ok() ? Judge(*who) : Status(who.error());
  if (judged.ok()) {
    connection->peer_instance = instance;
    return OnConnected(link, *connection);
  }
  connection->refused = true;
  if (judged.error().message != link.last_refusal) {
    link.last_refusal = judged.error().message;
    sink_.OnPeerRefused(peer, judged.error());
  }
  OnDialFailed(peer, which, epoch, false);
}

void NodeNetwork::OnConnected(Link& link, Connection& connection) {
  connection.phase = Connection::Phase::kConnected;
  connection.connected_at_us = network_.world().now_us();
  connection.outbox.Open();
  if (connection.kind == ConnectionClass::kControl) {
    log::Debug("n{} connected to peer={} address={}", self().value(), link.peer.value(),
               connection.dialed.ToString());
    link.last_refusal.clear();
    link.unavailable.clear();
    link.addresses.OnReached();
    for (const auto& other : link.connections) {
      other->outbox.Open();
      if (other->dialed != connection.dialed) GiveUp(link, *other);
    }
    Nudge(link);
    sink_.OnPeerConnected(link.peer);
  }
  Kick(link, connection);
}

void NodeNetwork::OnDialFailed(NodeId peer, ConnectionClass which, uint64_t epoch, bool gone) {
  Connection* const connection = FindConnection(peer, which, epoch);
  if (connection == nullptr || connection->phase != Connection::Phase::kDialing) return;
  Link& link = *Find(peer);
  connection->phase = Connection::Phase::kWaiting;
  connection->outbox.Close();
  if (connection->dialed != link.addresses.current())
    return Dial(link, *connection);  // given up for another
  server::AddressRound::Failed failed;
  if (which == ConnectionClass::kControl) {
    failed = link.addresses.OnFailed(gone);
    if (link.unavailable.empty()) {
      log::Debug("n{} no longer reaches peer={} address={} refused={}", self().value(),
                 peer.value(), connection->dialed.ToString(), connection->refused || gone);
    }
    if (!connection->refused) link.unavailable = "cannot be reached";
  }
  if (failed.again) {
    Dial(link, *connection);
  } else {
    DialLater(link, *connection,
              connection->refused ? kRefusedBackoffUs : TakeBackoff(*connection));
  }
  if (which == ConnectionClass::kControl) sink_.OnPeerUnreachable(peer, failed.gone);
}

void NodeNetwork::OnLost(Link& link, Connection& connection) {
  connection.phase = Connection::Phase::kWaiting;
  connection.epoch = network_.NextInstance();
  connection.kick_armed = false;
  connection.held.clear();
  connection.outbox.Close();
  connection.outbox.Open();
  if (network_.world().now_us() - connection.connected_at_us >= kStableUs) {
    connection.backoff_us = 0;
    Dial(link, connection);
  } else {
    DialLater(link, connection, TakeBackoff(connection));
  }
  sink_.OnPeerUnreachable(link.peer, false);
}

void NodeNetwork::OnReset(NodeId peer) {
  After(0, [this, peer] {
    Link* const link = Find(peer);
    if (link == nullptr) return;
    for (const auto& connection : link->connections) {
      if (connection->phase == Connection::Phase::kConnected) OnLost(*link, *connection);
    }
    std::vector<uint64_t> open;
    for (const auto& [id, question] : questions_) {
      if (question.to == peer) open.push_back(id);
    }
    for (const uint64_t id : open) {
      CompleteQuestion(id,
                       Error{ErrorCode::kTimeout, "the connection broke; it may have acted on it"});
    }
  });
}

void NodeNetwork::DialLater(Link& link, Connection& connection, int64_t delay_us) {
  After(delay_us, [this, peer = link.peer, which = connection.kind, epoch = connection.epoch] {
    Connection* const same = FindConnection(peer, which, epoch);
    if (same != nullptr && same->phase == Connection::Phase::kWaiting) Dial(*Find(peer), *same);
  });
}

int64_t NodeNetwork::TakeBackoff(Connection& connection) {
  connection.backoff_us = std::clamp(connection.backoff_us * 2, kFirstBackoffUs, kLongestBackoffUs);
  return connection.backoff_us;
}

}  // namespace jangada::sim
