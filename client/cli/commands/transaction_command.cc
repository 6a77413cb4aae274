// jangada transaction list | describe | abort
#include <iostream>
#include <map>
#include <memory>

#include "base/printable.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/table.h"
#include "client/cli/output/transaction_json.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr int32_t kMostListed = 10'000;  // that nodes take (transaction.proto)

constexpr const char* kTransactionShape =
    R"({"transactional_id": "string", "state": "string",
 "producer_id": "integer", "producer_epoch": "integer", "timeout_ms": "integer",
 "start_ms": "integer|null", "open_ms": "integer|null", "coordinator": "integer",
 "partition_count": "integer", "partitions": [{"topic": "string", "partition": "integer"}]})";

Option IdArgument(std::string* id) {
  return {.names = "ID", .target = id, .help = "The transactional id", .required = true};
}

/// "ledger[0,3] orders[1] and 12 more"
std::string PartitionsText(const TransactionView& view) {
  std::map<std::string, std::vector<int32_t>> by_topic;
  for (const TopicPartition& where : view.partitions) {
    by_topic[where.topic].push_back(where.partition);
  }
  std::vector<std::string> words;
  for (const auto& [topic, numbers] : by_topic) {
    words.push_back(topic + "[" + JoinNumbers(numbers) + "]");
  }
  const int64_t more = view.partition_count - std::ssize(view.partitions);
  if (more > 0) words.push_back(words.empty() ? Grouped(more) : "and " + Grouped(more) + " more");
  return Joined(words, " ");
}

/// In whole seconds; empty where nothing is open.
std::string OpenText(const TransactionView& view) {
  return view.start_ms < 0 ? "" : DurationText(view.open_ms / 1000 * 1000);
}

Status List(const Context& context, const TransactionFilter& filter) {
  if (filter.limit > kMostListed) {
    return Error{ErrorCode::kInvalidArgument, "--limit is at most 10000; give a smaller one"};
  }
  TRY_ASSIGN(const TransactionListView view,
             context.client.ListTransactions(filter, context.timeout_ms));
  Table table({"ID", "STATE", "OPEN", "TIMEOUT", "COORDINATOR", "PARTITIONS"});
  for (const TransactionView& one : view.transactions) {
    table.Add({one.transactional_id, NameOf(one.state), OpenText(one), DurationText(one.timeout_ms),
               one.coordinator, PartitionsText(one)});
  }
  TRY(context.output.Print(context.output.json ? json::Transactions(view)
                                               : table.ToString(context.output.color)));
  if (view.truncated && !context.output.json) {
    std::cerr << "jangada: warning: there are more; raise --limit to see them\n";
  }
  if (view.unanswered.empty()) return {};
  return Error{
      ErrorCode::kUnavailable,
      "these nodes did not answer or await an election, so that transactions may be missing: " +
          JoinNumbers(view.unanswered)};
}

Command TransactionListRow() {
  const auto filter = std::make_shared<TransactionFilter>();
  return {.name = "list",
          .about = "The open transactions of both APIs, the oldest first",
          .more =
              "Readers of committed records wait at the first record of an open transaction. "
              "STATE: ongoing; prepare-commit or prepare-abort (decided, but some partitions have "
              "yet to learn it); with --all also empty, complete-commit and complete-abort.",
          .options = {{.names = "--all",
                       .target = &filter->include_ended,
                       .help = "Also the transactional ids of which nothing is open"},
                      {.names = "--limit",
                       .value = "N",
                       .target = &filter->limit,
                       .help = "At most so many, up to 10000",
                       .at_least = 1}},
          .examples = {{"Who holds readers back", "jangada transaction list"}},
          .json = "{\"transactions\": [\n" + std::string(kTransactionShape) +
                  "],\n \"truncated\": \"boolean\", \"unanswered\": [\"integer\"]}",
          .also = {"ls", "find-hanging"},
          .run = [filter](const Context& context) { return List(context, *filter); }};
}

Status Describe(const Context& context, const std::string& id) {
  TRY_ASSIGN(const TransactionView view,
             context.client.DescribeTransaction(id, context.timeout_ms));
  if (context.output.json) return context.output.Print(json::Transaction(view));
  std::string out = "id           " + Printable(id) + "\nstate        " + NameOf(view.state) +
                    "\nproducer     " + std::to_string(view.producer_id) + ", epoch " +
                    std::to_string(view.producer_epoch) + "\ntimeout      " +
                    DurationText(view.timeout_ms) + "\ncoordinator  " +
                    std::to_string(view.coordinator) + "\n";
  if (view.start_ms >= 0) {
    out += "open         " + OpenText(view) + ", since " + TimeText(view.start_ms) +
           "\npartitions   " + PartitionsText(view) + "\n";
  }
  return context.output.Print(out);
}

Command TransactionDescribeRow() {
  const auto id = std::make_shared<std::string>();
  return {
      .name = "describe",
      .about = "A transactional id, and its open or last transaction",
      .more = "The offsets that it commits for groups appear as partitions of __consumer_offsets.",
      .arguments = {IdArgument(id.get())},
      .examples = {{"Where it has written", "jangada transaction describe settlement-1"}},
      .json = kTransactionShape,
      .also = {"show", "status", "info"},
      .run = [id](const Context& context) { return Describe(context, *id); }};
}

Status Abort(const Context& context, const std::string& id) {
  TRY_ASSIGN(const TransactionView view,
             context.client.DescribeTransaction(id, context.timeout_ms));
  if (view.state != TransactionState::kOngoing) {
    return Error{ErrorCode::kFailedPrecondition,
                 "no transaction of '" + id + "' is ongoing, for its state is " +
                     NameOf(view.state) + "; `jangada transaction list` shows the open ones"};
  }
  TRY(ConfirmLoss(context, "abort the transaction of " + Printable(id) + ", open for " +
                               OpenText(view) + " in " + PartitionsText(view) + "?"));
  TRY(context.client.AbortTransaction(id, view.start_ms, context.timeout_ms));
  return Answer(context, json::AbortedTransaction(id),
                "aborted the transaction of " + Printable(id));
}

Command AbortRow() {
  const auto id = std::make_shared<std::string>();
  return {.name = "abort",
          .about = "Abort an ongoing transaction in all its partitions",
          .more =
              "Readers go on at once, in place of waiting for its time-out. Its producer gets an "
              "error, and may do the work again. A transaction that is decided cannot be aborted. "
              "Asks first, or needs --yes.",
          .arguments = {IdArgument(id.get())},
          .examples = {{"Without confirmation", "jangada transaction abort settlement-1 --yes"}},
          .json = R"({"transactional_id": "string", "aborted": "boolean"})",
          .also = {"cancel", "rollback", "kill", "force-terminate"},
          .run = [id](const Context& context) { return Abort(context, *id); }};
}

}  // namespace

Command TransactionCommands() {
  return {.name = "transaction",
          .about = "List, describe or abort transactions",
          .examples = {{"Who holds readers back", "jangada transaction list"}},
          .also = {"transactions", "txn", "tx"},
          .commands = {TransactionListRow(), TransactionDescribeRow(), AbortRow()}};
}

}  // namespace jangada::client
