// Chain: two programs with exactly once, of which the second reads what the first has written
// (chain_task.h), and the producers of their payments. After a restore they run to their end on the
// new cluster. Then each payment has one debit and one credit, and the balances count them all.
// One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/bucket/chain_task.h"
#include "tests/sim/bucket/director.h"

namespace jangada::sim {

class Chain {
 public:
  static std::vector<TopicPlan> Topics(int32_t replicas);

  Chain(ClientContext& context, Cluster& cluster, Random random)
      : context_(context), cluster_(cluster), random_(random) {}

  /// Before the first node starts. `watch` hears of all that the programs do, and outlives them.
  void ReportTo(TransactionWatch* watch);
  /// Payments come until Finish.
  void Start();
  void Finish();

  /// In place of those, on a restored cluster. The error says what is wrong.
  Status RunToEnd(Director& director);

 private:
  void AddTask(ChainTask::Kind kind, int32_t partition, int64_t think_us);
  void StartPrograms(int64_t think_us);
  void PayPlainly();
  std::string WhyBehind();
  Result<std::vector<storage::Record>> ReadAll(Director& director,
                                               const server::TopicPartition& where);
  Status JudgeBookings(Director& director);

  ClientContext& context_;
  Cluster& cluster_;
  Random random_;
  Routes routes_{context_, Random(random_.Next())};
  TransactionWatch* watch_ = nullptr;
  std::vector<std::unique_ptr<ChainTask>> tasks_;
  bool is_finished_ = false;
};

}  // namespace jangada::sim
