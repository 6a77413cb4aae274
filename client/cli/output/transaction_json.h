// What -o json prints for `transaction list`, `describe` and `abort`; see json.h. Pure.
#pragma once

#include <string>

#include "jangada/transaction.h"

namespace jangada::client {

/// "ongoing", "prepare-commit" and the like, in tables and in JSON.
const char* NameOf(TransactionState state);

namespace json {

std::string Transaction(const TransactionView& view);
std::string Transactions(const TransactionListView& view);
std::string AbortedTransaction(const std::string& transactional_id);

}  // namespace json
}  // namespace jangada::client
