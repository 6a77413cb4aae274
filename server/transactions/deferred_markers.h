// DeferredMarkers: sends the markers that the table keeps for deleted topics, until each is
// committed or its topic is purged. So a topic that is undeleted ends its transactions as the other
// participants did. A ready leader's own memory: its successor sends them all again. On its shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "base/lifetime.h"
#include "server/transactions/transaction_table.h"

namespace jangada::server::transactions {

class DeferredMarkers {
 public:
  /// `calls` and `table` outlive it. `group`: the coordinator's.
  DeferredMarkers(GroupId group, TransactionCalls& calls, const TransactionTable& table,
                  int32_t coordinator_epoch)
      : group_(group), calls_(calls), table_(table), coordinator_epoch_(coordinator_epoch) {}

  /// Sends those that are neither under way nor committed, at most once a second.
  void Send(int64_t now_us);
  /// What the table does not know yet of committed markers, for `most` transactions.
  DeferCommand Progress(size_t most) const;

 private:
  using Key = std::pair<TransactionNumber, GroupId>;
  enum class State : uint8_t { kUnderWay, kCommitted };

  void SendOne(const Decided& decided, GroupId participant);

  // Constant after construction.
  const GroupId group_;
  TransactionCalls& calls_;
  const TransactionTable& table_;
  const int32_t coordinator_epoch_;

  std::map<Key, State> sent_;
  int64_t next_round_us_ = 0;
  Lifetime lifetime_;
};

}  // namespace jangada::server::transactions
