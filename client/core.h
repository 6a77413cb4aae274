// Core: what the producers, consumers and admin calls of one client share. The metadata live on the
// loop, the one thread that touches the state of producers and consumers, so they need no locks;
// gRPC's threads and the user's post to it.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "base/thread_executor.h"
#include "client/routing/metadata.h"
#include "client/routing/node_ring.h"
#include "client/rpc/channels.h"
#include "client/rpc/fork_guard.h"
#include "client/transactions/transaction_wire.h"
#include "client/wire/wire.h"
#include "jangada/options.h"

namespace jangada::client {

struct Core {
  Core(ClientOptions client_options, TlsSettings tls)
      : options(std::move(client_options)), channels(loop, options, std::move(tls)) {}

  /// First the loop: then no task can meet what is being destroyed.
  ~Core() { loop.Stop(); }

  /// Runs `task` on the loop and waits for it. Not on the loop.
  Status RunOnLoop(Callback<> task);
  /// To ClientOptions::on_warning. Any thread.
  void Warn(const std::string& sentence) const;

  const ForkGuard fork_guard;
  const ClientOptions options;
  ThreadExecutor loop{"jangada-client"};
  Channels channels;
  Wire wire{loop, channels};
  std::unique_ptr<TransactionWire> transactions = MakeGrpcTransactionWire(channels);
  NodeRing nodes{options.bootstrap};
  Metadata metadata{loop, wire, nodes, options};
};

}  // namespace jangada::client
