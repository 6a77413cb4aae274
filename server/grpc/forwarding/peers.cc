#include "server/grpc/forwarding/peers.h"

#include "base/compat/grpc_ping.h"
#include "server/net/grpc_channel.h"
#include "server/net/grpc_tls.h"

namespace jangada::server::grpc_api {

grpc::ChannelArguments ChannelSettings(size_t max_message_bytes) {
  constexpr int kMinReconnectMs = 50;
  constexpr int kMaxReconnectMs = 1'000;
  constexpr int kKeepaliveMs = 10'000;
  constexpr int kKeepaliveTimeoutMs = 5'000;
  grpc::ChannelArguments settings;
  // The node that answers bounds its responses: a batch or a record may fill more than a request.
  settings.SetMaxReceiveMessageSize(-1);
  settings.SetMaxSendMessageSize(static_cast<int>(max_message_bytes));
  settings.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, kMinReconnectMs);
  settings.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, kMaxReconnectMs);
  settings.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, kMaxReconnectMs);
  settings.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, kKeepaliveMs);
  for (const auto& [name, value] : compat::GrpcKeepaliveTimeout(kKeepaliveTimeoutMs)) {
    settings.SetInt(name, value);
  }
  settings.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // A proxy of the environment is meant for the web, not for the nodes of a cluster.
  settings.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  return settings;
}

/// A channel whose name did not resolve waits ever longer before it asks again, up to two minutes,
/// and no argument bounds that. So one that fails is given up now and then.
bool Peers::Entry::IsStuck() {
  constexpr std::chrono::seconds kLookEvery(5);
  const auto now = std::chrono::steady_clock::now();
  if (now < next_look) return false;
  next_look = now + kLookEvery;
  return peer->IsUnreachable();
}

std::shared_ptr<Peer> Peers::At(NodeId node, const std::string& address) {
  const bool with_tls = DialsWithTls(tls_, node);
  const std::lock_guard lock(mutex_);
  Entry& entry = peers_[node];
  if (entry.peer == nullptr || entry.address != address || entry.with_tls != with_tls ||
      entry.IsStuck()) {
    entry.with_tls = with_tls;
    entry.address = address;
    entry.peer = std::make_shared<Peer>(
        OpenChannel(address, NodeCredentials(tls_, with_tls), ChannelSettings(max_message_bytes_)));
  }
  return entry.peer;
}

}  // namespace jangada::server::grpc_api
