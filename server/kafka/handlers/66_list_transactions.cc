// ListTransactions, key 66, v0 to v2: the transactional ids that this node coordinates; clients
// ask every node. The duration of version 1 passes transactions that are open for longer than it,
// the pattern of version 2 (RE2) the ids that it matches as a whole.
#include <algorithm>
#include <array>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/broker/transaction_broker.h"
#include "server/groups/client_pattern.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

/// Kafka's, of which the last two do not occur here.
constexpr auto kStates = std::to_array<std::string_view>(
    {"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
     "PrepareEpochFence"});

/// They bound the work that a pattern costs for each id.
constexpr groups::ClientPattern::Limits kIdPatternLimits = {.bytes = 1024, .program_size = 1000};

/// `pattern`: nullptr passes all.
ListTransactionsResponse ResponseOf(const Call<ListTransactionsRequest>& call,
                                    const groups::ClientPattern* pattern,
                                    const std::vector<TransactionDescription>& all) {
  const ListTransactionsRequest& request = call.request;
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
    if (call.gone() != nullptr && call.gone()->cancelled()) break;
    if (pattern != nullptr && !pattern->Matches(one.transactional_id)) continue;
    response.transactions.push_back(
        {one.transactional_id, one.producer.producer_id, NameOf(one.state)});
  }
  return response;
}

}  // namespace

void HandleListTransactions(Call<ListTransactionsRequest> call) {
  using Listed = Result<std::vector<TransactionDescription>>;
  std::shared_ptr<const groups::ClientPattern> pattern;
  if (const auto& text = call.request.transactional_id_pattern; text && !text->empty()) {
    pattern = std::make_shared<groups::ClientPattern>(*text, kIdPatternLimits);
    if (!pattern->fault().empty()) {
      return call.Answer({.error_code = Code::kInvalidRegularExpression});
    }
  }
  const auto answer = [pattern](Call<ListTransactionsRequest>& asked, const Listed& all) {
    if (all.ok()) return asked.Answer(ResponseOf(asked, pattern.get(), *all));
    asked.Answer({.error_code = ReportTransactionError(asked, all.error())});
  };
  TransactionBroker& transactions = call.broker().transactions();
  transactions.List({.include_ended = true}, ContinueWith<Listed>(std::move(call), answer));
}

}  // namespace jangada::server::kafka
