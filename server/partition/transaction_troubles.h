// What goes wrong with transactions, as `jangada status` tells it.
#pragma once

#include "base/troubles.h"

namespace jangada::server {

inline constexpr troubles::Trouble kTransactionsFull{
    .kind = "transactions_full",
    .what = "had no room for more transactions",
    .impact =
        "a partition has 5,000 open transactions, a transaction 10,000 partitions, or a partition "
        "of __transaction_state no room beside ids that were used within the hour",
    .next =
        "find the producers with jangada transaction list; let them reuse their ids, and "
        "remove those of one user with jangada user clean NAME"};

inline constexpr troubles::Trouble kOrphanTransactions{
    .kind = "orphan_transactions",
    .what = "aborted transactions that no coordinator knew",
    .impact =
        "data was given up with jangada recover, and such a transaction may be committed in other "
        "partitions",
    .next = "the node's log names each; check what their producers wrote"};

}  // namespace jangada::server
