// TransactionWorkload: all clients of a run that have to do with transactions, on topics of their
// own, and what must hold of the cluster when they are done. In a world without transactions it
// does nothing, and every question is answered with yes. One thread.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster.h"
#include "tests/sim/committed_reader.h"
#include "tests/sim/nemesis.h"
#include "tests/sim/progress_counter.h"
#include "tests/sim/transaction_bystanders.h"
#include "tests/sim/transactional_program.h"

namespace jangada::sim {

class TransactionWorkload {
 public:
  /// Before the first node starts.
  TransactionWorkload(ClientContext& context, Cluster& cluster, Nemesis& nemesis);

  // In this order.
  void Start();
  /// All is mended: the clients have no more mishaps.
  void Settle();
  /// A program that has committed nothing since then; empty: there is none.
  std::string WhoIsNotServed() const;
  /// For the judge of an outage.
  void AddProgressCounters(std::vector<ProgressCounter>* counters) const;
  /// The programs are killed, and leave their transactions to the time-outs.
  void Finish();
  /// A log in which a transaction is open, or has not ended everywhere; empty: there is none.
  std::string WhyNotAtRest();
  /// Reads everything once more, and has the whole judged.
  void BeginEnd();
  bool HasEnded() const { return ended_; }
  const history::TransactionChecker& checker() const { return watch_.checker(); }

 private:
  void OnEntry(GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry);
  void LookForOrphans();
  void LookAtCoordinators();
  void AmbushCoordinator();
  /// The groups of the coordinators.
  std::vector<GroupId> Shards();
  void AskIfReplaced(SimNode& node, GroupId group);
  std::optional<server::TopicPartition> FindFleeting();
  void JudgeEnd();

  ClientContext& context_;
  Cluster& cluster_;
  Nemesis& nemesis_;
  const TransactionPlan& plan_;
  Random random_;
  TransactionWatch watch_;
  std::vector<std::unique_ptr<TransactionalProgram>> programs_;
  std::vector<uint64_t> committed_when_settled_;  // by each of them
  std::vector<std::unique_ptr<CommittedReader>> readers_;
  std::optional<PlainWriter> plain_writer_;
  std::optional<TransactionOperator> operator_;
  bool ended_ = false;
};

}  // namespace jangada::sim
