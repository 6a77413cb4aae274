#include "server/peer/peer_transport.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/descriptors.h"
#include "base/log.h"
#include "base/shard.h"
#include "server/net/grpc_port.h"
#include "server/net/sockets.h"
#include "server/peer/echo.h"
#include "server/peer/peer_calls.h"
#include "server/peer/peer_context.h"
#include "server/peer/peer_link.h"
#include "server/peer/raft_service.h"

namespace jangada::server {
namespace {

/// A message that no Flush() took leaves after this, unless a shard has sent it.
constexpr int64_t kFlushAnywayUs = 25'000;
/// A connection has one stream, and the peer asks a question now and then.
constexpr int kMaxStreamsOfConnection = 1024;
/// A dialer that lives pings sooner, so an idle connection carries the pings of one side only.
constexpr int kListenerKeepaliveTimeMs = kSlowKeepaliveTimeMs * 3 / 2;

using Links = std::map<NodeId, std::shared_ptr<PeerLink>>;

ConnectionAcceptor::Options PeerPort() {
  return {.name = "peer",
          .answer =
              "this port is for the other nodes of a Jangada cluster; gRPC clients go to a "
              "node's grpc.listen, Kafka clients to its kafka.listen",
          .waits_for_admission = true,
          .pending = descriptors::Current().pending_peers,
          .pending_of_address = PeerTransport::kMaxPendingOfAddress,
          // A hello takes milliseconds; dialers give up after two seconds.
          .patience_us = 5'000'000};
}

}  // namespace

struct PeerTransport::Impl {
  Impl(const PeerIdentity& identity, PeerSink& sink)
      : context(identity, sink, executor),
        service(context,
                {.on_admitted = [this](NodeId peer) { OnAdmitted(peer); },
                 .on_known = [this](const std::string& far) { listener.OnAdmitted(far); }}) {}

  std::shared_ptr<const Links> links() const {
    const std::lock_guard lock(mutex);
    return links_now;
  }

  std::shared_ptr<PeerLink> FindLink(NodeId node) const {
    const std::shared_ptr<const Links> all = links();
    const auto found = all->find(node);
    return found == all->end() ? nullptr : found->second;
  }

  /// A peer that dials us is there: no reason to wait before we dial it.
  void OnAdmitted(NodeId peer) {
    if (const auto link = FindLink(peer)) {
      executor.Post([link] { link->Nudge(); });
    }
  }

  void Queue(NodeId to, ConnectionClass kind, Outgoing item) {
    const auto link = FindLink(to);
    if (link == nullptr) {
      ++context.messages_dropped;
      return;
    }
    link->Send(kind, std::move(item));
    waiting = true;
    if (std::ranges::any_of(flushing, &Shard::IsCurrent) || flush_armed.exchange(true)) return;
    executor.Post([this] {
      executor.After(kFlushAnywayUs, [this] {
        flush_armed = false;
        Flush();
      });
    });
  }

  void Flush() {
    if (!waiting.load(std::memory_order_relaxed) || !waiting.exchange(false)) return;
    const std::shared_ptr<const Links> all = links();
    for (const auto& [peer, link] : *all) link->Flush();
  }

  std::shared_ptr<PeerLink> MakeLink(NodeId peer, const std::vector<Endpoint>& addresses) {
    auto link = std::make_shared<PeerLink>(context, peer, addresses);
    ++live_links;
    executor.Post([link] { link->Start(); });
    return link;
  }

  void StopLink(const std::shared_ptr<PeerLink>& link) {
    executor.Post([this, link] {
      link->Stop([this] {
        const std::lock_guard lock(mutex);
        if (--live_links == 0) no_links.notify_all();
      });
    });
  }

  Shard executor{"peers"};
  PeerContext context;
  ConnectionAcceptor listener{PeerPort()};
  RaftService service;
  PeerCalls calls{context};
  GrpcPort port{listener};
  std::unique_ptr<grpc::Server> server;
  std::vector<const Shard*> flushing;  // after each turn; constant once started

  std::atomic<bool> waiting = false;      // something was queued since the last flush
  std::atomic<bool> flush_armed = false;  // a flush of our own will come
  std::atomic<bool> stopping = false;

  mutable std::mutex mutex;
  std::shared_ptr<const Links> links_now = std::make_shared<Links>();  // replaced, never changed
  size_t live_links = 0;  // those in links_now, and those that are being stopped
  std::condition_variable no_links;
};

PeerTransport::PeerTransport(const PeerIdentity& identity, PeerSink& sink, GrpcTls* tls)
    : impl_(std::make_unique<Impl>(identity, sink)) {
  impl_->context.tls = tls;
  impl_->executor.Start();
}

PeerTransport::~PeerTransport() { Shutdown(); }

void PeerTransport::FlushAfterTurnsOf(Shard& shard) {
  CHECK(impl_->server == nullptr);
  shard.SetEndOfTurn([this] { Flush(); });
  impl_->flushing.push_back(&shard);
}

Status PeerTransport::Start(const Endpoint& listen) {
  CHECK(impl_->server == nullptr);
  if (const Status opened = impl_->listener.Open(listen.host, listen.port); !opened.ok()) {
    return Error{opened.error().code,
                 CannotListen("peers", listen.ToString(), opened.error(), "peer.listen")};
  }
  grpc::ServerBuilder builder;
  for (const auto& [name, value] : CommonChannelArguments())
    builder.AddChannelArgument(name, value);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kListenerKeepaliveTimeMs);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kMaxStreamsOfConnection);
  for (const char* size : {GRPC_ARG_TCP_READ_CHUNK_SIZE, GRPC_ARG_TCP_MIN_READ_CHUNK_SIZE,
                           GRPC_ARG_TCP_MAX_READ_CHUNK_SIZE}) {
    builder.AddChannelArgument(size, static_cast<int>(kReadBufferBytes));
  }
  impl_->port.AddTo(builder, impl_->context.tls, GrpcPortKind::kPeer);
  builder.RegisterService(&impl_->service);
  impl_->server = builder.BuildAndStart();
  if (impl_->server == nullptr) {
    return Error{ErrorCode::kInternal, "gRPC could not start a server for the peers"};
  }
  impl_->port.Start();
  log::Info("listening for peers address={}:{}", listen.host, port());
  return {};
}

uint16_t PeerTransport::port() const {
  CHECK(impl_->server != nullptr);
  return impl_->listener.port();
}

size_t PeerTransport::pending() const { return impl_->listener.pending(); }

void PeerTransport::Shutdown() {
  if (impl_->stopping.exchange(true)) return;
  impl_->listener.Stop();
  SetPeers({});
  {
    std::unique_lock lock(impl_->mutex);
    impl_->no_links.wait(lock, [this] { return impl_->live_links == 0; });
  }
  impl_->calls.Shutdown();
  if (impl_->server != nullptr) impl_->server->Shutdown(std::chrono::system_clock::now());
  impl_->executor.Stop();
}

void PeerTransport::SetIdentity(const PeerIdentity& identity) {
  CHECK_EQ(identity.node, impl_->context.self);
  impl_->context.SetIdentity(identity);
  impl_->service.JudgeAgain();
}

void PeerTransport::SetPeers(const PeerAddresses& peers) {
  {
    const std::lock_guard lock(impl_->mutex);
    const Links& before = *impl_->links_now;
    auto after = std::make_shared<Links>();
    for (const auto& [peer, addresses] : peers) {
      if (peer == impl_->context.self || addresses.empty() || impl_->stopping) continue;
      const auto known = before.find(peer);
      if (known == before.end()) {
        after->emplace(peer, impl_->MakeLink(peer, addresses));
        continue;
      }
      after->emplace(peer, known->second);
      impl_->executor.Post([link = known->second, addresses] { link->SetAddresses(addresses); });
    }
    for (const auto& [peer, link] : before) {
      if (!after->contains(peer)) impl_->StopLink(link);
    }
    impl_->links_now = std::move(after);
  }
  impl_->service.JudgeAgain();
}

void PeerTransport::Send(GroupId group, raft::Message message) {
  if (impl_->stopping) return;
  const NodeId to = message.to;
  if (to == impl_->context.self)
    return impl_->context.sink.OnPeerMessage(group, std::move(message));
  const ConnectionClass kind = ConnectionClassOf(message);
  impl_->Queue(to, kind, Outgoing{group, std::move(message)});
}

void PeerTransport::Flush() { impl_->Flush(); }

bool PeerTransport::IsCongested(NodeId to) const {
  const auto link = impl_->FindLink(to);
  return link != nullptr && link->IsCongested();
}

void PeerTransport::SendStatus(NodeId to, const NodeStatus& status) {
  if (impl_->stopping) return;
  if (to == impl_->context.self) return impl_->context.sink.OnPeerStatus(status);
  impl_->Queue(to, ConnectionClass::kControl, Outgoing{GroupId(), status});
}

void PeerTransport::SendHeartbeatBatch(NodeId to, HeartbeatBatch heartbeats) {
  if (impl_->stopping) return;
  impl_->Queue(to, ConnectionClass::kControl, Outgoing{GroupId(), std::move(heartbeats)});
}

void PeerTransport::Call(NodeId to, PeerCall call, int64_t timeout_us,
                         Callback<Result<Bytes>> done) {
  if (to == impl_->context.self) {
    return impl_->calls.AskSelf(std::move(call), timeout_us, std::move(done));
  }
  if (impl_->stopping) {
    return done(Error{ErrorCode::kShuttingDown, "this node is shutting down"});
  }
  const auto link = impl_->FindLink(to);
  if (link == nullptr) {
    return done(Error{ErrorCode::kUnavailable,
                      "node " + std::to_string(to.value()) + " is not a node that this one knows"});
  }
  Result<std::shared_ptr<v1::Peer::Stub>> stub = link->stub();
  if (!stub.ok()) return done(stub.error());
  impl_->calls.Ask(*std::move(stub), to, std::move(call), timeout_us, std::move(done));
}

void PeerTransport::Echo(NodeId to, bool is_large, int64_t timeout_us,
                         Callback<Result<Bytes>> done) {
  constexpr size_t kLargeEchoBytes = 10 << 10;
  const auto link = impl_->stopping ? nullptr : impl_->FindLink(to);
  if (link == nullptr) return done(Error{ErrorCode::kUnavailable, "the node has no link there"});
  Result<std::shared_ptr<v1::Peer::Stub>> stub =
      link->stub(is_large ? ConnectionClass::kSnapshot : ConnectionClass::kControl);
  if (!stub.ok()) return done(stub.error());
  PeerCall call{kEchoMethod, Bytes(std::string(is_large ? kLargeEchoBytes : 0, '\0'))};
  impl_->calls.Ask(*std::move(stub), to, std::move(call), timeout_us, std::move(done));
}

TransportStats PeerTransport::stats() const {
  const PeerContext& context = impl_->context;
  TransportStats stats{.frames_sent = context.frames_sent,
                       .messages_sent = context.messages_sent,
                       .messages_received = context.messages_received,
                       .messages_dropped = context.messages_dropped,
                       .messages_malformed = context.messages_malformed,
                       .peers = {}};
  const std::shared_ptr<const Links> all = impl_->links();
  for (const auto& [peer, link] : *all) stats.peers[peer] = link->traffic();
  return stats;
}

}  // namespace jangada::server
