#include "server/peer/peer_context.h"

#include <grpc/grpc.h>

#include <string>
#include <utility>

#include "base/compat/grpc_ping.h"
#include "server/cluster/feature_level.h"
#include "server/peer/outbox.h"

namespace jangada::server {
namespace {

constexpr int kConnectTimeoutMs = 2'000;
constexpr int kFirstReconnectBackoffMs = 20;
constexpr int kLongestReconnectBackoffMs = 500;
constexpr int kLeastPingIntervalMs = 500;  // a peer may ping us this often

}  // namespace

PeerIdentity PeerContext::identity() const {
  const std::lock_guard lock(mutex_);
  return identity_;
}

PeerIdentity PeerContext::IdentityFor(NodeId reader) const {
  const std::lock_guard lock(mutex_);
  PeerIdentity identity = identity_;
  if (const auto seen = generations_seen_.find(reader); seen != generations_seen_.end()) {
    identity.generations_seen.insert(*seen);
  }
  if (const auto at = registered_addresses_.find(reader); at != registered_addresses_.end()) {
    identity.registered_addresses.insert(*at);
  }
  return identity;
}

void PeerContext::SetIdentity(PeerIdentity identity) {
  const std::lock_guard lock(mutex_);
  generations_seen_ = std::exchange(identity.generations_seen, {});
  registered_addresses_ = std::exchange(identity.registered_addresses, {});
  identity_ = std::move(identity);
}

Status PeerContext::Judge(const PeerIdentity& peer) {
  const std::string who = "node " + std::to_string(peer.node.value());
  // Each node speaks as its cluster's feature level has it, and understands what came before.
  const uint32_t newest = FeaturesOf(kNewestFeatureLevel).peer_protocol;
  if (peer.protocol_version < 1 || peer.protocol_version > newest) {
    return Error{ErrorCode::kUnsupportedVersion,
                 who + " speaks version " + std::to_string(peer.protocol_version) +
                     " of the peer protocol and node " + std::to_string(self.value()) +
                     " knows none above version " + std::to_string(newest) +
                     "; run the same release on both"};
  }
  if (peer.node == self) {
    return Error{ErrorCode::kPermissionDenied, "another process also says that it is " + who +
                                                   "; give every node an id of its own"};
  }
  return sink.CheckPeer(peer);
}

uint64_t PeerContext::NoteRefusal(int32_t peer, const std::string& what) {
  return notices.Note(std::to_string(peer) + ": " + what, executor.NowUs());
}

void PeerContext::Deliver(NodeId from, wire::Incoming incoming) {
  messages_malformed += incoming.malformed;
  messages_received +=
      incoming.messages.size() + incoming.statuses.size() + incoming.batched_heartbeats.size();
  if (!incoming.messages.empty()) sink.OnPeerMessages(std::move(incoming.messages));
  for (const NodeStatus& status : incoming.statuses) sink.OnPeerStatus(status);
  for (HeartbeatBatch& heartbeats : incoming.batched_heartbeats)
    sink.OnPeerHeartbeatBatch(from, std::move(heartbeats));
}

std::vector<std::pair<const char*, int>> CommonChannelArguments() {
  constexpr int kMaxFrame = static_cast<int>(kMaxMessageBytes + kFrameOverheadBytes);
  std::vector<std::pair<const char*, int>> arguments = {
      {GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, kMaxFrame},
      {GRPC_ARG_MAX_SEND_MESSAGE_LENGTH, kMaxFrame},
      {GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1},
      {GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0},  // no limit
      {GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, kLeastPingIntervalMs},
      {GRPC_ARG_HTTP2_MAX_FRAME_SIZE, compat::kGrpcFrameBytes},
      // Each of these would touch every frame, and nodes use none of them.
      {GRPC_ARG_ENABLE_CHANNELZ, 0},
      {GRPC_ARG_ENABLE_PER_MESSAGE_COMPRESSION, 0},
      {GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0},
  };
  // A node reads whatever a peer sends at once, so a wide window costs no memory.
  for (const auto& one : compat::GrpcKeepaliveTimeout(kKeepaliveTimeoutMs, kMaxFrame)) {
    arguments.push_back(one);
  }
  return arguments;
}

grpc::ChannelArguments DialerArguments(ConnectionClass kind) {
  grpc::ChannelArguments arguments;
  for (const auto& [name, value] : CommonChannelArguments()) arguments.SetInt(name, value);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS,
                   kind == ConnectionClass::kControl ? kKeepaliveTimeMs : kSlowKeepaliveTimeMs);
  // Channels with equal arguments would share one connection, and a vote would queue behind
  // megabytes.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // gRPC's own retries would hide a refused connection behind a backoff that grows to two minutes.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kFirstReconnectBackoffMs);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kLongestReconnectBackoffMs);
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kConnectTimeoutMs);  // is the connect timeout
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  // A proxy of the environment is meant for the web, and knows no way to a node.
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return arguments;
}

}  // namespace jangada::server
