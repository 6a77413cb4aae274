// TransactionWatch: brings what the transactions of a run did to their checker
// (tests/history/transactions.h), which is asked after every event. What clients did and were told
// comes from them, the logs come from the ghosts. A key is the id of a partition's group, so a
// topic that is made again has other keys. One thread.
#pragma once

#include <map>
#include <set>

#include "tests/history/transactions.h"
#include "tests/sim/clients.h"

namespace jangada::sim {

class TransactionWatch {
 public:
  TransactionWatch(ClientContext& context, const RaftChecker& ghosts)
      : context_(context), ghosts_(ghosts) {}

  /// Calls the checker's function for an event, and ends the run if that was an anomaly.
  template <class... Parameters, class... Arguments>
  void Tell(void (history::TransactionChecker::*event)(Parameters...),
            const Arguments&... arguments) {
    (checker_.*event)(arguments...);
    if (checker_.found().empty()) return;
    context_.judge.Fail(checker_.found().front().name, checker_.found().front().what);
  }
  const history::TransactionChecker& checker() const { return checker_; }

  /// The entry is committed in a partition to which transactions may write.
  void OnEntry(GroupId group, const raft::Entry& entry);
  /// Whether it was given an entry of the group.
  bool Knows(GroupId group) const { return groups_.contains(group); }
  void Name(GroupId group, const server::TopicPartition& where) {
    keys_[where] = static_cast<history::Key>(group.value());
  }
  /// 0: the partition has committed nothing yet, and so has served nobody.
  history::Key KeyOf(const server::TopicPartition& where) const;
  history::Offset LogStartOf(const server::TopicPartition& where) const {
    return ghosts_.log_start(GroupId(static_cast<uint64_t>(KeyOf(where))));
  }
  history::TransactionNumber NewTransaction() { return ++last_transaction_; }

 private:
  ClientContext& context_;
  const RaftChecker& ghosts_;
  history::TransactionChecker checker_;
  std::map<server::TopicPartition, history::Key> keys_;
  std::set<GroupId> groups_;
  history::TransactionNumber last_transaction_ = 0;
};

}  // namespace jangada::sim
