#include "server/peer/peer_link.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/log.h"
#include "base/troubles.h"
#include "server/net/grpc_channel.h"
#include "server/net/grpc_tls.h"

namespace jangada::server {
namespace {

constexpr int64_t kHandshakeTimeoutUs = 2'000'000;
constexpr int64_t kRefusedBackoffUs = 1'000'000;
/// A stream that lived this long is dialed again at once; one that breaks faster waits its backoff.
constexpr int64_t kStableUs = 1'000'000;
/// Drops are told of once in this time: the notice reaches every group.
constexpr int64_t kDropNoticeDelayUs = 250'000;

constexpr troubles::Trouble kMessageTooLarge{
    .kind = "message_too_large",
    .what = "dropped messages to another node that exceed 64 MiB",
    .impact = "a replica there cannot catch up past that entry",
    .next = "find it with jangada topic describe, and write the keys of its largest batch again"};

/// The peer's machine answered that nobody listens on the port. gRPC has no code for it, only the
/// words of the system (strerror(ECONNREFUSED)) at the end of its own.
bool IsConnectionRefused(const grpc::Status& status) {
  return status.error_code() == grpc::StatusCode::UNAVAILABLE &&
         status.error_message().find("Connection refused") != std::string::npos;
}

}  // namespace

PeerLink::PeerLink(PeerContext& context, NodeId peer, std::vector<Endpoint> addresses)
    : context_(context),
      peer_(peer),
      counters_(context.CountersOf(peer)),
      unavailable_("node " + std::to_string(peer.value()) + " has not answered yet"),
      addresses_(std::move(addresses)) {
  for (ConnectionClass kind : kConnectionClasses) {
    connections_[static_cast<size_t>(kind)] = std::make_unique<Connection>(kind);
  }
}

void PeerLink::Start() {
  for (ConnectionClass kind : kConnectionClasses) Dial(kind);
}

void PeerLink::Stop(Callback<> on_stopped) {
  CHECK(!stopped_);
  stopped_ = true;
  SetUnavailable("node " + std::to_string(peer_.value()) + " is no longer a peer of this node");
  for (ConnectionClass kind : kConnectionClasses) {
    Connection& connection = state(kind);
    context_.executor.Cancel(std::exchange(connection.redial_timer, 0));
    context_.executor.Cancel(std::exchange(connection.handshake_timer, 0));
    context_.messages_dropped += connection.outbox.Close();
    if (const auto live = stream(kind)) live->Cancel();
  }
  if (live_streams_ == 0) {
    on_stopped();
  } else {
    on_stopped_ = std::move(on_stopped);
  }
}

void PeerLink::Nudge() {
  if (stopped_) return;
  for (ConnectionClass kind : kConnectionClasses) {
    Connection& connection = state(kind);
    if ((connection.redial_timer == 0 && !connection.awaits_control) || connection.refused)
      continue;
    context_.executor.Cancel(std::exchange(connection.redial_timer, 0));
    Dial(kind);
  }
}

void PeerLink::SetAddresses(std::vector<Endpoint> addresses) {
  if (stopped_) return;
  if (!addresses_.Set(std::move(addresses), /*keep=*/state(ConnectionClass::kControl).connected))
    return;
  for (ConnectionClass kind : kConnectionClasses) {
    const Connection& connection = state(kind);
    const bool stays = connection.connected ? addresses_.Contains(connection.dialed)
                                            : connection.dialed == addresses_.current();
    if (const auto live = stream(kind); live != nullptr && !stays) live->Cancel();
  }
  Nudge();
}

void PeerLink::Send(ConnectionClass kind, Outgoing item) {
  const bool too_large = WireBytes(item) > kMaxMessageBytes;
  if (too_large) troubles::Note(kMessageTooLarge);
  const Outbox::Pushed pushed =
      too_large ? Outbox::Pushed::kFull : state(kind).outbox.Push(std::move(item));
  if (pushed == Outbox::Pushed::kQueued) return;
  ++context_.messages_dropped;
  // While the control connection is down, every failed dial tells of it.
  if (pushed == Outbox::Pushed::kFull || kind != ConnectionClass::kControl) NoteDrop();
}

void PeerLink::NoteDrop() {
  if (drop_notice_pending_.exchange(true)) return;
  context_.executor.Post([self = shared_from_this()] {
    self->context_.executor.After(kDropNoticeDelayUs, [self] {
      self->drop_notice_pending_ = false;
      if (!self->stopped_) self->context_.sink.OnPeerUnreachable(self->peer_, false);
    });
  });
}

void PeerLink::Flush() {
  for (ConnectionClass kind : kConnectionClasses) {
    if (const auto live = stream(kind)) live->Kick();
  }
}

Result<std::shared_ptr<v1::Peer::Stub>> PeerLink::stub(ConnectionClass kind) const {
  const std::lock_guard lock(stub_mutex_);
  if (!unavailable_.empty()) return Error{ErrorCode::kUnavailable, unavailable_};
  const std::shared_ptr<v1::Peer::Stub>& stub = stubs_.at(static_cast<size_t>(kind));
  if (stub == nullptr) return Error{ErrorCode::kUnavailable, "the connection is not dialed yet"};
  return stub;
}

void PeerLink::Dial(ConnectionClass kind, bool plaintext) {
  Connection& connection = state(kind);
  CHECK(stream(kind) == nullptr);
  const uint64_t attempt = ++connection.attempt;
  connection.refused = false;
  connection.awaits_control = false;
  connection.dialed = addresses_.current();
  connection.with_tls = context_.tls != nullptr && !plaintext;
  auto channel =
      OpenChannel(connection.dialed.ToString(), NodeCredentials(context_.tls, connection.with_tls),
                  DialerArguments(kind));
  if (kind != ConnectionClass::kBulk) {
    const std::lock_guard lock(stub_mutex_);
    stubs_.at(static_cast<size_t>(kind)) = v1::Peer::NewStub(channel);
  }
  v1::PeerHello hello;
  const PeerIdentity identity = context_.IdentityFor(peer_);
  wire::EncodeIdentity(identity, hello.mutable_from());
  if (identity.registered_addresses.contains(peer_)) {
    hello.set_registered_address(identity.registered_addresses.at(peer_).ToString());
  }
  hello.set_to(peer_.value());
  hello.set_lane(wire::EncodeConnectionClass(kind));
  const auto self = shared_from_this();
  PeerStream::Events events{
      .on_reply = [self, kind, attempt](const auto& reply) { self->OnReply(kind, attempt, reply); },
      .on_end = [self, kind, attempt](const auto& status) { self->OnEnd(kind, attempt, status); }};
  ++live_streams_;
  const auto dialed = PeerStream::Dial(std::move(channel), hello, connection.outbox, context_,
                                       counters_, std::move(events));
  SetStream(kind, dialed);
  connection.handshake_timer =
      context_.executor.After(kHandshakeTimeoutUs, [dialed] { dialed->Cancel(); });
}

void PeerLink::OnReply(ConnectionClass kind, uint64_t attempt, const v1::PeerHelloReply& reply) {
  Connection& connection = state(kind);
  if (stopped_ || attempt != connection.attempt) return;
  const auto live = stream(kind);
  if (live == nullptr) return;
  context_.executor.Cancel(std::exchange(connection.handshake_timer, 0));
  const Status judged = JudgeReply(reply, connection.dialed);
  if (judged.ok()) {
    OnConnected(kind);
    live->Admit();
    return;
  }
  connection.refused = true;
  // Whichever connection hears of it first: the sink is told next, and may ask at once.
  if (kind == ConnectionClass::kControl || first_dial_) {
    // A peer that refused us refuses questions too, and so tells who asks why.
    SetUnavailable(reply.refusal().empty() ? judged.error().message : "");
  }
  NoteRefusal(judged.error(), connection.dialed);
  // A peer that refused us ends the stream itself; one that we refuse is told why, and should it
  // not end the stream then, this does.
  if (reply.refusal().empty()) live->Refuse(judged.error().message);
  connection.handshake_timer =
      context_.executor.After(kHandshakeTimeoutUs, [live] { live->Cancel(); });
}

Status PeerLink::JudgeReply(const v1::PeerHelloReply& reply, const Endpoint& address) {
  if (!reply.refusal().empty()) return Error{ErrorCode::kPermissionDenied, reply.refusal()};
  const std::optional<PeerIdentity> peer = wire::DecodeIdentity(reply.identity());
  if (!peer) {
    return Error{ErrorCode::kUnsupportedVersion,
                 "the process at " + address.ToString() + " does not say which node it is"};
  }
  if (peer->protocol_version == context_.identity().protocol_version && peer->node != peer_) {
    return Error{ErrorCode::kPermissionDenied, "at " + address.ToString() + " answers node " +
                                                   std::to_string(peer->node.value()) +
                                                   ", not node " + std::to_string(peer_.value()) +
                                                   "; check the peers' addresses"};
  }
  return context_.Judge(*peer);
}

void PeerLink::NoteRefusal(const Error& reason, const Endpoint& address) {
  const std::string event = Where(address) + ": " + reason.message;
  if (const uint64_t times = context_.notices.Note(event, context_.executor.NowUs())) {
    log::Warn("no connection to peer={} address={} times={} code={} reason=\"{}\"", peer_.value(),
              address.ToString(), times, ErrorCodeName(reason.code), reason.message);
  }
  if (reason.message == last_refusal_) return;  // the sink knows; it is tried every second
  last_refusal_ = reason.message;
  context_.sink.OnPeerRefused(peer_, reason);
}

void PeerLink::OnConnected(ConnectionClass kind) {
  Connection& connection = state(kind);
  connection.connected = true;
  ++counters_.connected;
  ++counters_.connections;
  connection.connected_at_us = context_.executor.NowUs();
  connection.outbox.Open();
  if (kind != ConnectionClass::kControl) return;
  reached_ = true;
  last_refusal_.clear();
  SetUnavailable("");
  addresses_.OnReached();
  if (context_.tls != nullptr) context_.tls->SetPlaintext(peer_, !connection.with_tls);
  log::Info("peer connected peer={} address={} tls={}", peer_.value(), connection.dialed.ToString(),
            connection.with_tls);
  // The other connections need not wait for their turn, and what is sent on them from here on waits
  // for them.
  for (ConnectionClass other : kConnectionClasses) {
    state(other).outbox.Open();
    const auto live = stream(other);
    if (live != nullptr && state(other).dialed != connection.dialed) live->Cancel();
  }
  Nudge();
  context_.sink.OnPeerConnected(peer_);
}

void PeerLink::OnEnd(ConnectionClass kind, uint64_t attempt, const grpc::Status& status) {
  Connection& connection = state(kind);
  CHECK_EQ(attempt, connection.attempt);  // a connection is dialed again only after this
  SetStream(kind, nullptr);
  context_.executor.Cancel(std::exchange(connection.handshake_timer, 0));
  --live_streams_;
  if (connection.connected) --counters_.connected;
  if (stopped_) {
    if (live_streams_ == 0) on_stopped_();
    return;
  }
  if (std::exchange(connection.connected, false)) {
    OnLost(kind, status);
  } else if (connection.with_tls && context_.tls->MayFallBack(status)) {
    Dial(kind, /*plaintext=*/true);
  } else {
    OnDialFailed(kind, status);
  }
}

void PeerLink::OnLost(ConnectionClass kind, const grpc::Status& status) {
  Connection& connection = state(kind);
  log::Info("peer stream lost peer={} connection={} reason=\"{}\"", peer_.value(),
            ConnectionClassName(kind), status.error_message());
  // What waits belongs to a conversation that has a gap now; what comes from here on waits for the
  // next.
  context_.messages_dropped += connection.outbox.Close();
  connection.outbox.Open();
  // The other connections notice a dead peer late: they are slow where much waits.
  for (ConnectionClass other : kConnectionClasses) {
    if (const auto live = stream(other); kind == ConnectionClass::kControl && live != nullptr)
      live->Cancel();
  }
  if (context_.executor.NowUs() - connection.connected_at_us >= kStableUs) {
    connection.backoff.Reset();
    Dial(kind);  // at once: a refusal tells that the process is gone
  } else {
    DialLater(kind, connection.backoff.NextUs());
  }
  context_.sink.OnPeerUnreachable(peer_, false);
}

void PeerLink::OnDialFailed(ConnectionClass kind, const grpc::Status& status) {
  Connection& connection = state(kind);
  context_.messages_dropped += connection.outbox.Close();
  if (connection.dialed != addresses_.current()) return Dial(kind);  // it was given up for another
  AddressRound::Failed failed;
  if (kind == ConnectionClass::kControl) {
    const bool nobody_listens = IsConnectionRefused(status);
    failed = addresses_.OnFailed(nobody_listens);
    if (!connection.refused) {
      SetUnavailable(Where(connection.dialed) + " cannot be reached: " + status.error_message());
      if (std::exchange(reached_, false)) {
        log::Warn("peer unreachable peer={} address={} refused={} reason=\"{}\"", peer_.value(),
                  connection.dialed.ToString(), nobody_listens, status.error_message());
      }
    }
  }
  if (failed.again) {
    Dial(kind);
  } else if (kind != ConnectionClass::kControl && !connection.refused &&
             !state(ConnectionClass::kControl).connected) {
    connection.awaits_control = true;  // one connection is enough to find that the peer is back
  } else {
    DialLater(kind, connection.refused ? kRefusedBackoffUs : connection.backoff.NextUs());
  }
  if (kind == ConnectionClass::kControl) context_.sink.OnPeerUnreachable(peer_, failed.gone);
}

void PeerLink::DialLater(ConnectionClass kind, int64_t delay_us) {
  state(kind).redial_timer = context_.executor.After(delay_us, [self = shared_from_this(), kind] {
    self->state(kind).redial_timer = 0;
    self->Dial(kind);
  });
}

void PeerLink::SetUnavailable(std::string why) {
  first_dial_ = false;
  const std::lock_guard lock(stub_mutex_);
  unavailable_ = std::move(why);
}

void PeerLink::SetStream(ConnectionClass kind, std::shared_ptr<PeerStream> stream) {
  Connection& connection = state(kind);
  const std::lock_guard lock(connection.mutex);
  connection.stream.swap(stream);  // the old one dies after the mutex is free
}

std::shared_ptr<PeerStream> PeerLink::stream(ConnectionClass kind) const {
  Connection& connection = state(kind);
  const std::lock_guard lock(connection.mutex);
  return connection.stream;
}

PeerTraffic PeerLink::traffic() const {
  PeerTraffic traffic{.connected = counters_.connected,
                      .sent_bytes = counters_.sent_bytes,
                      .received_bytes = counters_.received_bytes,
                      .connections = counters_.connections};
  for (const ConnectionClass kind : kConnectionClasses)
    traffic.queued_bytes += state(kind).outbox.bytes();
  return traffic;
}

std::string PeerLink::Where(const Endpoint& address) const {
  return "node " + std::to_string(peer_.value()) + " at " + address.ToString();
}

}  // namespace jangada::server
