// A node with an empty disk that is its own only seed node: whether it creates a cluster.
#include <gtest/gtest.h>

#include <future>
#include <optional>

#include "base/random.h"
#include "base/shard.h"
#include "server/node/node_services.h"
#include "tests/server/node/memory_network.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server::testing {
namespace {

/// Runs the node until it has decided. `early_caller` connects before the services are open, as a
/// peer can while the node opens its other ports.
bool CreatesACluster(const std::optional<PeerIdentity>& early_caller) {
  Random random(1);
  Config config;
  config.cluster.seed_nodes = {{config.self(), config.peer.listen}};
  SavedIdentity identity({.node = config.self(), .disk_id = Uuid::Make(random)},
                         [](const storage::DataFolderMeta&) { return Status(); });
  Shard shard("shard");
  storage::MemLogStore store(shard);
  MemoryNetwork network;
  NodeServices services(config, identity, 1,
                        [](const Error& error) { ADD_FAILURE() << error.message; });
  const auto end = network.MakeEnd(services.IdentityForPeers());
  services.Assemble({.store = store, .network = *end, .shards = {&shard}}, {});
  network.Attach(config.self(), services.sink());
  if (early_caller) services.sink().OnPeerAdmitted(*early_caller);

  // These timers share a thread with those of the bootstrap, so a busy machine delays both.
  std::promise<bool> has_created;
  shard.Post([&] {
    services.Open();
    shard.After(BootstrapDriver::kListenUs, [&] {
      shard.After(2 * BootstrapDriver::kRoundUs,
                  [&] { has_created.set_value(!identity.Get().IsEmpty()); });
    });
  });
  shard.Start();
  const bool answer = has_created.get_future().get();
  shard.Stop();
  network.Detach(config.self());
  return answer;
}

TEST(EmptyNode, CreatesAClusterIfNobodyCalls) { EXPECT_TRUE(CreatesACluster(std::nullopt)); }

TEST(EmptyNode, CreatesNoneIfAMemberOfAClusterHasCalledWhileItStarted) {
  Random random(2);
  EXPECT_FALSE(CreatesACluster(PeerIdentity{.cluster_id = Uuid::Make(random),
                                            .node = NodeId(2),
                                            .disk_id = Uuid::Make(random),
                                            .address = {"127.0.0.1", 6093}}));
}

}  // namespace
}  // namespace jangada::server::testing
