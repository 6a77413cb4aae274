// Core: what the producers, consumers and admin calls of one client share. Its parts live on the
// loop, the one thread that touches the client's own state, so they need no locks; gRPC's threads
// and the user's post to it.
#pragma once

#include <memory>

#include "base/thread_executor.h"
#include "client/routing/metadata.h"
#include "client/routing/node_ring.h"
#include "client/rpc/tls_settings.h"
#include "client/transactions/transaction_wire.h"
#include "client/wire/wire.h"
#include "jangada/options.h"

namespace jangada::client {

/// See grpc_channels.h, which needs gRPC's headers.
std::shared_ptr<Channels> MakeChannels(Executor& loop, const ClientOptions& options,
                                       TlsSettings tls);

struct Core {
  Core(ClientOptions client_options, TlsSettings tls)
      : options(std::move(client_options)),
        channels(MakeChannels(loop, options, std::move(tls))),
        wire(MakeGrpcWire(loop, *channels)),
        transactions(MakeGrpcTransactionWire(loop, *channels)),
        nodes(options.bootstrap),
        metadata(loop, *wire, nodes, options) {}

  /// First the loop: then no task can meet what is being destroyed.
  ~Core() { loop.Stop(); }

  const ClientOptions options;
  ThreadExecutor loop{"jangada-client"};
  const std::shared_ptr<Channels> channels;
  std::unique_ptr<Wire> wire;
  std::unique_ptr<TransactionWire> transactions;
  NodeRing nodes;
  Metadata metadata;
};

}  // namespace jangada::client
