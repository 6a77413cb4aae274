// Peers: this node's gRPC clients to the other nodes' APIs for clients, over which calls are
// passed on to the leader. One channel an address, made when first needed. Any thread.
#pragma once

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "base/ids.h"
#include "jangada/v1/admin.grpc.pb.h"
#include "jangada/v1/group.grpc.pb.h"
#include "jangada/v1/log.grpc.pb.h"
#include "jangada/v1/maintenance.grpc.pb.h"
#include "jangada/v1/mirror.grpc.pb.h"
#include "jangada/v1/queue.grpc.pb.h"
#include "jangada/v1/transaction.grpc.pb.h"

namespace jangada::server {
class GrpcTls;
}

namespace jangada::server::grpc_api {

struct Peer {
  explicit Peer(const std::shared_ptr<grpc::Channel>& to)
      : channel(to),
        log(to),
        admin(to),
        groups(to),
        transactions(to),
        queues(to),
        mirrors(to),
        maintenance(to) {}

  /// The last attempt to connect has failed. gRPC keeps trying.
  bool IsUnreachable() const {
    return channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_TRANSIENT_FAILURE;
  }

  std::shared_ptr<grpc::Channel> channel;
  v1::Log::Stub log;
  v1::Admin::Stub admin;
  v1::ConsumerGroup::Stub groups;
  v1::Transactions::Stub transactions;
  v1::Queue::Stub queues;
  v1::Mirror::Stub mirrors;
  v1::Maintenance::Stub maintenance;
};

class Peers {
 public:
  /// `tls` outlives this; null: plaintext.
  Peers(size_t max_message_bytes, const GrpcTls* tls)
      : max_message_bytes_(max_message_bytes), tls_(tls) {}

  /// `node` listens at `address`. Its older address, if another, is forgotten once its calls have
  /// ended.
  std::shared_ptr<Peer> At(NodeId node, const std::string& address);

 private:
  struct Entry {
    std::string address;
    bool with_tls = false;
    std::shared_ptr<Peer> peer;
    std::chrono::steady_clock::time_point next_look;

    bool IsStuck();
  };
  const size_t max_message_bytes_;
  const GrpcTls* const tls_;
  std::mutex mutex_;
  std::map<NodeId, Entry> peers_;
};

/// The settings of a channel between nodes or from a client; gRPC's own suit a cluster badly:
/// reconnect waits grow to two minutes, and a dead connection is not noticed.
grpc::ChannelArguments ChannelSettings(size_t max_message_bytes);

}  // namespace jangada::server::grpc_api
