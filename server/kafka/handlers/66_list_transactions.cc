// ListTransactions, key 66, v0 and v1: the transactional ids that this node coordinates; clients
// ask every node. The duration of version 1 passes transactions that are open for longer than it.
#include <algorithm>
#include <array>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/broker/transaction_broker.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

/// Kafka's, of which the last two do not occur here.
constexpr auto kStates = std::to_array<std::string_view>(
    {"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
     "PrepareEpochFence"});

ListTransactionsResponse ResponseOf(const ListTransactionsRequest& request,
                                    const std::vector<TransactionDescription>& all) {
  ListTransactionsResponse response;
  const std::set<std::string> states(request.state_filters.begin(), request.state_filters.end());
  const std::set<int64_t> producers(request.producer_id_filters.begin(),
                                    request.producer_id_filters.end());
  for (const std::string& state : states) {
    if (std::ranges::count(kStates, state) == 0) response.unknown_state_filters.push_back(state);
  }
  for (const TransactionDescription& one : all) {
    if (!states.empty() && !states.contains(NameOf(one.state))) continue;
    if (!producers.empty() && !producers.contains(one.producer.producer_id)) continue;
    const int64_t open_ms = one.start_ms < 0 ? 0 : one.open_us / 1000;
    if (open_ms <= request.duration_filter_ms) continue;
    response.transactions.push_back(
        {one.transactional_id, one.producer.producer_id, NameOf(one.state)});
  }
  return response;
}

}  // namespace

void HandleListTransactions(Call<ListTransactionsRequest> call) {
  TransactionBroker& transactions = call.broker().transactions();
  transactions.List(
      {.include_ended = true},
      [call = std::move(call)](const Result<std::vector<TransactionDescription>>& all) mutable {
        if (all.ok()) return call.Answer(ResponseOf(call.request, *all));
        call.Answer({.error_code = ReportTransactionError(call, all.error())});
      });
}

}  // namespace jangada::server::kafka
