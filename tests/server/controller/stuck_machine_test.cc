// A node that meets a record of a newer version in group 0's log.
#include <gtest/gtest.h>

#include "server/controller/controller_machine.h"
#include "server/replication/replica.h"
#include "server/replication/write_queue.h"
#include "storage/entry_cache.h"
#include "tests/seeds.h"
#include "tests/server/controller/fakes.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server {
namespace {

struct Listener final : MachineListener {
  void OnMetadata(ClusterMetadataPtr) override {}
  void OnLeading(bool) override {}
  void OnCannotCheckpoint(const Error&) override { ++refused; }
  int refused = 0;
};

struct NoTransport final : Transport {
  void Send(GroupId, raft::Message) override {}
  void SendStatus(NodeId, const NodeStatus&) override {}
  void SendHeartbeatBatch(NodeId, HeartbeatBatch) override {}
  void Call(NodeId, PeerCall, int64_t, Callback<Result<Bytes>>) override {}
};

struct NoObserver final : ReplicaObserver {
  void OnRoleChange(GroupId, const raft::RoleChange&, bool) override {}
  void OnFatal(GroupId, const Error&) override {}
};

class StuckMachineTest : public testing::Test {
 protected:
  /// One life of a node that is alone; `live` runs when it leads. Ends with a clean stop. Answers
  /// how many records it could not apply.
  int Live(const std::function<void(Replica&)>& live) {
    Listener listener;
    Replica replica(options_, ReplicaContext{executor_, store_, cache_, transport_, backlog_},
                    std::make_unique<ControllerMachine>(listener), observer_);
    storage::GroupState state{.group = kControllerGroup};
    const auto loaded = store_.Load();
    raft::Membership first_voters;
    if (loaded->empty()) {
      first_voters.voters = {NodeId(1)};
    } else {
      state = loaded->front();
    }
    EXPECT_TRUE(replica.Start(state, first_voters).ok());
    executor_.RunFor(3'000'000);
    live(replica);
    bool stopped = false;
    replica.Stop([&] { stopped = true; });
    executor_.RunFor(1'000'000);
    EXPECT_TRUE(stopped);
    return listener.refused;
  }

  void Put(Replica& replica, Bytes record) {
    replica.Append(raft::EntryType::kCommand, std::move(record), 0,
                   [](const Result<Proposed>& proposed) { EXPECT_TRUE(proposed.ok()); });
    executor_.RunFor(100'000);
  }

  FakeExecutor executor_;
  storage::MemLogStore store_{executor_};
  storage::EntryCache cache_{1 << 20};
  WriteBacklog backlog_{1 << 30};
  NoTransport transport_;
  NoObserver observer_;
  ReplicaOptions options_ = [] {
    ReplicaOptions options;
    options.group = kControllerGroup;
    options.raft.self = NodeId(1);
    options.raft.seed = TestSeed(1);
    options.preferred = true;
    return options;
  }();
};

TEST_F(StuckMachineTest, ARecordOfANewerVersionIsMetAgainAfterACleanStop) {
  const int refused = Live([this](Replica& replica) {
    Put(replica,
        record::EncodeCommand({1, record::FoundCluster{MakeUuid(7), MakeSeedNodes({1, 2, 3})}}));
    const Bytes known = record::EncodeCommand({2, record::AdmitNode{NodeId(9)}});
    Put(replica, Bytes(std::string(known.view()) + "\xf8\x06\x01"));  // field 111
  });
  EXPECT_EQ(refused, 1);
  EXPECT_EQ(Live([](Replica&) {}), 1) << "a checkpoint has swallowed it";
}

}  // namespace
}  // namespace jangada::server
