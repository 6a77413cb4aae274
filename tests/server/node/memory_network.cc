#include "tests/server/node/memory_network.h"

#include <algorithm>
#include <future>
#include <string>

namespace jangada::server::testing {

/// One process's side of the network. Any thread.
class MemoryNetwork::End final : public PeerNetwork {
 public:
  End(MemoryNetwork& network, NodeId self) : network_(network), self_(self) {}

  void Send(GroupId group, raft::Message message) override {
    const NodeId to = message.to;
    Say(to, [group, message = std::move(message)](PeerSink& sink) mutable {
      sink.OnPeerMessage(group, std::move(message));
    });
  }
  void SendStatus(NodeId to, const NodeStatus& status) override {
    Say(to, [status](PeerSink& sink) { sink.OnPeerStatus(status); });
  }
  void SendHeartbeatBatch(NodeId to, HeartbeatBatch heartbeats) override {
    Say(to, [from = self_, heartbeats = std::move(heartbeats)](PeerSink& sink) mutable {
      sink.OnPeerHeartbeatBatch(from, std::move(heartbeats));
    });
  }
  void Call(NodeId to, PeerCall call, int64_t timeout_us, Callback<Result<Bytes>> done) override {
    network_.wires_.Post([&network = network_, from = self_, to, call = std::move(call), timeout_us,
                          done = std::move(done)]() mutable {
      network.Ask(from, to, std::move(call), timeout_us, std::move(done));
    });
  }
  void SetIdentity(const PeerIdentity& identity) override {
    network_.wires_.Post([&network = network_, identity] {
      network.processes_[identity.node].identity = identity;
      network.Dial();
    });
  }
  void SetPeers(const PeerAddresses& peers) override {
    std::set<NodeId> nodes;
    for (const auto& [node, addresses] : peers) {
      if (node != self_) nodes.insert(node);
    }
    network_.wires_.Post([&network = network_, self = self_, nodes = std::move(nodes)] {
      Process& process = network.processes_[self];
      process.peers = nodes;
      std::erase_if(process.reached, [&](NodeId peer) { return !nodes.contains(peer); });
      network.Dial();
    });
  }

 private:
  void Say(NodeId to, Delivery deliver) {
    network_.Carry({.from = self_, .to = to, .deliver = std::move(deliver)});
  }

  MemoryNetwork& network_;
  const NodeId self_;
};

std::unique_ptr<PeerNetwork> MemoryNetwork::MakeEnd(const PeerIdentity& identity) {
  Run([&] { processes_[identity.node].identity = identity; });
  return std::make_unique<End>(*this, identity.node);
}

void MemoryNetwork::Run(Callback<> task) {
  std::promise<void> done;
  wires_.Post([&] {
    task();
    done.set_value();
  });
  done.get_future().wait();
}

void MemoryNetwork::Attach(NodeId node, PeerSink& sink) {
  Run([&] {
    processes_[node].sink = &sink;
    for (auto& [other, process] : processes_) process.refused.erase(node);
    Dial();
  });
}

void MemoryNetwork::Detach(NodeId node) {
  Run([&] {
    Process& process = processes_[node];
    if (process.sink == nullptr) return;
    process.sink = nullptr;
    process.peers.clear();
    process.refused.clear();
    std::erase_if(held_, [node](const Message& message) { return message.to == node; });
    std::vector<uint64_t> own;
    for (const auto& [id, question] : questions_) {
      if (question.from == node) own.push_back(id);
    }
    for (const uint64_t id : own) Complete(id, Error{ErrorCode::kShuttingDown, "The node stops."});
    Disconnect(node, /*refused=*/true);
  });
}

void MemoryNetwork::Cut(NodeId node) {
  Run([&] {
    processes_[node].cut = true;
    Disconnect(node, /*refused=*/false);
  });
}

void MemoryNetwork::Heal(NodeId node) {
  Run([&] {
    processes_[node].cut = false;
    Dial();
  });
}

void MemoryNetwork::Hold(NodeId node) {
  Run([&] { processes_[node].held = true; });
}

void MemoryNetwork::Release(NodeId node) {
  Run([&] {
    processes_[node].held = false;
    for (Message& message : std::exchange(held_, {})) Arrive(std::move(message));
  });
}

void MemoryNetwork::Arrive(Message message) {
  Process& from = processes_[message.from];
  Process& to = processes_[message.to];
  if (to.sink == nullptr) return;
  // An answer takes the connection of its question.
  const bool connected = from.reached.contains(message.to) || to.reached.contains(message.from);
  if (message.from != message.to && !connected) return;
  if (from.held || to.held) return held_.push_back(std::move(message));
  message.deliver(*to.sink);
}

/// Connects each process with the peers that it does not reach, now and again until it does.
void MemoryNetwork::Dial() {
  bool all = true;
  for (auto& [node, process] : processes_) {
    if (process.sink == nullptr) continue;
    for (const NodeId peer : process.peers) {
      if (process.reached.contains(peer)) continue;
      Connect(process, processes_[peer]);
      if (!process.reached.contains(peer)) all = false;
    }
  }
  if (all || std::exchange(dials_, true)) return;
  wires_.After(kDialAgainUs, [this] {
    dials_ = false;
    Dial();
  });
}

void MemoryNetwork::Connect(Process& from, Process& to) {
  if (from.cut || to.cut) return;
  const NodeId peer = to.identity.node;
  if (to.sink == nullptr) {
    if (from.refused.insert(peer).second) from.sink->OnPeerUnreachable(peer, /*refused=*/true);
    return;
  }
  if (!to.sink->CheckPeer(from.identity).ok() || !from.sink->CheckPeer(to.identity).ok()) return;
  from.reached.insert(peer);
  to.sink->OnPeerAdmitted(from.identity);
  from.sink->OnPeerConnected(peer);
}

void MemoryNetwork::Disconnect(NodeId node, bool refused) {
  Process& process = processes_[node];
  for (const NodeId peer : std::exchange(process.reached, {})) {
    if (process.sink != nullptr) process.sink->OnPeerUnreachable(peer, /*refused=*/false);
  }
  for (auto& [other, its] : processes_) {
    if (its.reached.erase(node) == 0 || its.sink == nullptr) continue;
    if (refused) its.refused.insert(node);
    its.sink->OnPeerUnreachable(node, refused);
  }
  Dial();
}

void MemoryNetwork::Ask(NodeId from, NodeId to, PeerCall call, int64_t timeout_us,
                        Callback<Result<Bytes>> done) {
  if (processes_[from].sink == nullptr) {
    return done(Error{ErrorCode::kShuttingDown, "The node stops."});
  }
  if (from != to && !processes_[from].reached.contains(to)) {
    return done(
        Error{ErrorCode::kUnavailable, "node " + std::to_string(to.value()) + " is not connected"});
  }
  const uint64_t id = ++last_question_;
  questions_.emplace(id, Question{from, std::move(done)});
  wires_.After(timeout_us,
               [this, id] { Complete(id, Error{ErrorCode::kTimeout, "No answer came in time."}); });
  Arrive({.from = from,
          .to = to,
          .deliver = [this, from, to, id, call = std::move(call)](PeerSink& sink) mutable {
            sink.OnPeerCall(from, std::move(call), [this, from, to, id](Result<Bytes> answer) {
              Carry({.from = to,
                     .to = from,
                     .deliver = [this, id, answer = std::move(answer)](PeerSink&) mutable {
                       Complete(id, std::move(answer));
                     }});
            });
          }});
}

void MemoryNetwork::Complete(uint64_t question, Result<Bytes> answer) {
  const auto found = questions_.find(question);
  if (found == questions_.end()) return;
  Callback<Result<Bytes>> done = std::move(found->second.done);
  questions_.erase(found);
  done(std::move(answer));
}

}  // namespace jangada::server::testing
