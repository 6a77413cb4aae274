#include "client/cli/output/transaction_json.h"

#include <nlohmann/json.hpp>

#include "client/cli/output/json_values.h"

namespace jangada::client {

const char* NameOf(TransactionState state) {
  switch (state) {
    case TransactionState::kUnspecified: break;
    case TransactionState::kEmpty: return "empty";
    case TransactionState::kOngoing: return "ongoing";
    case TransactionState::kPrepareCommit: return "prepare-commit";
    case TransactionState::kPrepareAbort: return "prepare-abort";
    case TransactionState::kCompleteCommit: return "complete-commit";
    case TransactionState::kCompleteAbort: return "complete-abort";
  }
  return "unknown";
}

namespace json {
namespace {

Json TransactionOf(const TransactionView& view) {
  Json partitions = Json::array();
  for (const TopicPartition& where : view.partitions) {
    partitions.push_back({{"topic", where.topic}, {"partition", where.partition}});
  }
  const bool open = view.start_ms >= 0;
  return {{"transactional_id", view.transactional_id},
          {"state", NameOf(view.state)},
          {"producer_id", view.producer_id},
          {"producer_epoch", view.producer_epoch},
          {"timeout_ms", view.timeout_ms},
          {"start_ms", open ? Json(view.start_ms) : Json()},
          {"open_ms", open ? Json(view.open_ms) : Json()},
          {"coordinator", view.coordinator},
          {"partition_count", view.partition_count},
          {"partitions", partitions}};
}

}  // namespace

std::string Transaction(const TransactionView& view) { return Document(TransactionOf(view)); }

std::string Transactions(const TransactionListView& view) {
  Json transactions = Json::array();
  for (const TransactionView& one : view.transactions) transactions.push_back(TransactionOf(one));
  return Document({{"transactions", transactions},
                   {"truncated", view.truncated},
                   {"unanswered", view.unanswered}});
}

std::string AbortedTransaction(const std::string& transactional_id) {
  return Document({{"transactional_id", transactional_id}, {"aborted", true}});
}

}  // namespace json
}  // namespace jangada::client
