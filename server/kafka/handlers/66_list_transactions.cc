// ListTransactions, key 66, v0 to v2: the transactional ids that this node coordinates; clients
// ask every node. The duration of version 1 passes transactions that are open for longer than it,
// the pattern of version 2 (RE2) the ids that it matches as a whole.
#include <re2/re2.h>

#include <algorithm>
#include <array>
#include <memory>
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

/// Bounds on the work that a pattern costs for each id.
constexpr size_t kLongestPattern = 1024;
constexpr int kLargestProgram = 1000;

/// nullptr: it is invalid or too large.
std::unique_ptr<RE2> Compile(const std::string& text) {
  if (text.size() > kLongestPattern) return nullptr;
  auto pattern = std::make_unique<RE2>(text, RE2::Quiet);
  if (!pattern->ok() || pattern->ProgramSize() > kLargestProgram) return nullptr;
  return pattern;
}

/// `pattern`: nullptr passes all.
ListTransactionsResponse ResponseOf(const ListTransactionsRequest& request, const RE2* pattern,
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
    if (pattern != nullptr && !RE2::FullMatch(one.transactional_id, *pattern)) continue;
    response.transactions.push_back(
        {one.transactional_id, one.producer.producer_id, NameOf(one.state)});
  }
  return response;
}

}  // namespace

void HandleListTransactions(Call<ListTransactionsRequest> call) {
  std::unique_ptr<RE2> pattern;
  if (const auto& text = call.request.transactional_id_pattern; text && !text->empty()) {
    pattern = Compile(*text);
    if (pattern == nullptr) return call.Answer({.error_code = Code::kInvalidRegularExpression});
  }
  TransactionBroker& transactions = call.broker().transactions();
  transactions.List({.include_ended = true},
                    [call = std::move(call), pattern = std::move(pattern)](
                        const Result<std::vector<TransactionDescription>>& all) mutable {
                      if (all.ok())
                        return call.Answer(ResponseOf(call.request, pattern.get(), *all));
                      call.Answer({.error_code = ReportTransactionError(call, all.error())});
                    });
}

}  // namespace jangada::server::kafka
