// What goes wrong with transactions, as `jangada status` tells it.
#pragma once

#include "base/troubles.h"

namespace jangada::server {

inline constexpr troubles::Trouble kTransactionsFull{
    .kind = "transactions_full",
    .what = "had no room for more transactions",
    .impact = "a partition has 5,000 open transactions, or a transaction 10,000 partitions",
    .next = "find the producers with jangada transaction list"};

inline constexpr troubles::Trouble kIdsFull{
    .kind = "transactions_full",
    .what = "refused new transactional ids",
    .impact = "a partition of __transaction_state was full of ids that were used within the hour",
    .next =
        "find them with jangada transaction list --all, let producers reuse theirs, and remove a "
        "user's with jangada user clean NAME (ANONYMOUS on an open cluster)"};

inline constexpr troubles::Trouble kOrphanTransactions{
    .kind = "orphan_transactions",
    .what = "aborted transactions that no coordinator knew",
    .impact =
        "data was given up with jangada recover, and such a transaction may be committed in other "
        "partitions",
    .next = "the node's log names each; check what their producers wrote"};

}  // namespace jangada::server
