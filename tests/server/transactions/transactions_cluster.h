// TransactionsCluster: a coordinator of transactions, two partitions and a shard of groups on three
// nodes, all on one thread in virtual time. The replicas are the real ones; the calls between them
// go straight to the leaders, and a test can hold them back.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/groups/coordinator.h"
#include "server/partition/partition.h"
#include "server/transactions/coordinator.h"
#include "tests/server/partition/virtual_world.h"
#include "tests/storage/mem_log_store.h"

namespace jangada::server::transactions::testing {

using Values = std::vector<std::string>;

/// An answer that comes while time runs.
template <class T>
using Later = std::shared_ptr<std::optional<T>>;

/// What a producer knows of itself.
struct Producer {
  std::string id;
  ProducerIdentity identity;
  bool v2 = true;
  std::map<GroupId, int32_t> sequences = {};
};

class TransactionsCluster {
 public:
  static constexpr GroupId kCoordinator{1};
  static constexpr GroupId kGroups{2};
  static constexpr GroupId kFirst{3};
  static constexpr GroupId kSecond{4};
  static constexpr int kNodes = 3;
  static constexpr int64_t kSecondUs = 1'000'000;
  static constexpr int64_t kSyncUs = 1'000;
  static constexpr int64_t kNetworkUs = 200;
  /// From a proposal to its commit.
  static constexpr int64_t kRoundUs = kSyncUs + 2 * kNetworkUs;

  struct Options {
    size_t max_producers = 10'000;
    size_t max_recent_aborts = 64;
    size_t max_bytes = 16 << 20;
    int64_t id_retention_ms = 86'400'000;
    size_t checkpoint_every_bytes = 1 << 20;
  };

  explicit TransactionsCluster(const Options& options);
  TransactionsCluster() : TransactionsCluster(Options()) {}
  ~TransactionsCluster();

  // ---- nodes and faults; node 1 leads every group at first ----
  void Start(int node);
  /// kill -9: what was not synced is lost.
  void Crash(int node);
  storage::MemLogStore& store(int node);
  jangada::testing::VirtualExecutor& executor(int node);
  void SetSyncDelay(int node, int64_t delay_us);
  void MoveLeader(GroupId group, int to);
  /// While it is set, markers or coordinators' answers stay on their way, until Release.
  void HoldMarkers(bool hold) { holds_markers_ = hold; }
  void HoldAnswers(bool hold) { holds_answers_ = hold; }
  void Release();
  /// While it is set, new producer ids for node 1 stay on their way.
  void HoldProducerIds(bool hold);
  /// No marker reaches the participant; nullopt: all are reached.
  void CutOff(std::optional<GroupId> participant) { cut_off_ = participant; }
  /// From now on kSecond is a topic of its own, in the trash or not.
  void SetSecondDeleted(bool deleted);
  /// The coordinator answers every inquiry as one that has lost its log.
  void ForgetTransactions() { forgets_ = true; }

  // ---- time ----
  int64_t now_us() const { return world_.now_us(); }
  void RunFor(int64_t us) { world_.RunFor(us); }
  template <class T>
  T Await(const Later<T>& answer) {
    CHECK_MSG(world_.RunUntil([&] { return answer->has_value(); }, 60 * kSecondUs), "it hangs");
    const std::optional<T>& got = *answer;
    if (!got) std::abort();
    return *got;
  }
  template <class T, class Call>
  static Later<T> Begin(Call call) {
    const auto answer = std::make_shared<std::optional<T>>();
    call([answer](T got) { *answer = std::move(got); });
    return answer;
  }

  // ---- the ready leaders; each waits for one ----
  int LeaderOf(GroupId group);
  Coordinator& coordinator();
  groups::Coordinator& groups();
  Partition& partition(GroupId group);

  // ---- producers ----
  Result<ProducerIdentity> TryInit(const InitTransactions& request);
  Producer Init(const std::string& id, bool v2 = true, int64_t timeout_ms = 60'000);
  Later<Result<Admission>> BeginAdd(const Producer& producer, GroupId participant);
  Later<Result<ProduceResult>> BeginProduce(Producer& producer, GroupId group,
                                            const Values& values);
  /// An old producer adds the partition first.
  Status Produce(Producer& producer, GroupId group, const Values& values);
  Later<Result<OffsetErrors>> BeginStage(const Producer& producer, const GroupMembership& member,
                                         int64_t offset);
  Status End(Producer& producer, bool commit);

  // ---- readers ----
  Later<Result<FetchResult>> BeginFetch(GroupId group, FetchRequest request);
  /// All that a reader of committed records gets from `offset` on, `max_bytes` at a time.
  Values ReadCommitted(GroupId group, int64_t offset = 0, size_t max_bytes = 1 << 20);
  /// Of partition 0, for the group "g".
  Later<FetchedOffsets> BeginFetchOffset(int64_t wait_for_stable_us = 0);

 private:
  struct Node;

  Node& node(int id) { return *nodes_.at(static_cast<size_t>(id) - 1); }
  /// nullptr: nobody is ready.
  Node* FindLeader(GroupId group);
  /// Runs `arrive` at `to` after the network's delay, unless that node has crashed by then.
  void Carry(Node& to, Callback<> arrive);
  void CarryOrHold(bool holds, Callback<> go);

  const Options options_;
  jangada::testing::VirtualWorld world_;
  ClusterMetadataPtr metadata_;
  int64_t next_producer_id_ = 1;
  bool holds_markers_ = false;
  bool holds_answers_ = false;
  bool holds_producer_ids_ = false;
  bool forgets_ = false;
  std::optional<GroupId> cut_off_;
  std::vector<Callback<>> held_producer_ids_;
  std::vector<Callback<>> held_;
  std::vector<std::unique_ptr<Node>> nodes_;
};

template <class T>
std::optional<ErrorCode> CodeOf(const Result<T>& result) {
  return result.ok() ? std::nullopt : std::optional(result.error().code);
}

}  // namespace jangada::server::transactions::testing
