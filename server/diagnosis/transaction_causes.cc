// The causes that concern transactions: who holds the readers of committed records back, and since
// when. Each kind has one line, about its oldest transaction.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include "server/diagnosis/cause_list.h"
#include "server/diagnosis/long_transactions.h"

namespace jangada::diagnosis {
namespace {

using Transaction = v1::NodeReport::LongTransaction;

/// The id as a word of a command: itself where a shell leaves it alone.
std::string AsArgument(const std::string& id) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  const bool fits = !id.empty() && id.front() != '-' && Shown(id) == id;
  return fits && std::ranges::all_of(id, is_plain) ? id : "ID";
}

/// "orders/0, orders/1 and 3 more partitions"
std::string Places(const Transaction& transaction) {
  std::vector<std::string> places;
  for (const Transaction::Partition& where : transaction.partitions()) {
    places.push_back(where.topic() + "/" + std::to_string(where.partition()));
  }
  if (const int32_t more = transaction.partition_count() - transaction.partitions_size();
      more > 0) {
    places.push_back(
        Counted(more, places.empty() ? "{partition|partitions}" : "more {partition|partitions}"));
  }
  return Listed(std::move(places));
}

/// The transactions of one kind.
struct Found {
  const Transaction* oldest = nullptr;
  int64_t count = 0;
  std::set<std::string> topics;

  void Add(const Transaction& transaction) {
    ++count;
    for (const Transaction::Partition& where : transaction.partitions())
      topics.insert(where.topic());
    if (oldest == nullptr || transaction.open_for_ms() > oldest->open_for_ms()) {
      oldest = &transaction;
    }
  }

  /// `state` follows the transaction's name. `is_cut`: the reports do not name all.
  Finding Describe(const char* kind, const std::string& state, bool is_cut) const {
    const std::string& id = oldest->transactional_id();
    Finding finding{.kind = kind,
                    .what = (id.empty() ? "a transaction" : "transaction " + Shown(id)) + state,
                    .for_ms = oldest->open_for_ms(),
                    .impact = "readers of committed records wait for it",
                    .partitions = oldest->partition_count(),
                    .topics = topics};
    if (oldest->partition_count() > 0) finding.impact += " in " + Places(*oldest);
    if (count > 1) {
      finding.impact += std::string(", and for ") + (is_cut ? "at least " : "") +
                        Counted(count - 1, "more like it");
    }
    return finding;
  }
};

}  // namespace

void FindTransactionCauses(const Assessment& all, CauseList& causes) {
  Found decided, overdue, open;
  bool is_cut = false;
  for (const auto& [id, node] : all.nodes) {
    if (node.report == nullptr || node.state == NodeState::kDataLost) continue;
    is_cut = is_cut || node.report->long_transactions() > node.report->transactions_size();
    for (const Transaction& one : node.report->transactions()) {
      const int64_t counted_ms = one.open_for_ms() - one.uncounted_ms();
      Found& ongoing = IsOverdue(counted_ms, one.timeout_ms()) ? overdue : open;
      (one.decided() ? decided : ongoing).Add(one);
    }
  }
  if (decided.oldest != nullptr) {
    Finding finding =
        decided.Describe("transaction_unfinished", " is decided, but has been open", is_cut);
    finding.next =
        "it ends once its partitions have leaders; see which: jangada transaction describe " +
        AsArgument(decided.oldest->transactional_id());
    // The partitions of deleted topics are counted, but not named.
    if (decided.oldest->partitions_size() == 0 && decided.oldest->partition_count() > 0) {
      finding.next += "; if they belong to deleted topics, purge those: jangada topic trash";
    }
    causes.Add(finding);
  }
  if (overdue.oldest != nullptr) {
    Finding finding = overdue.Describe("transaction_overdue",
                                       " has outlived its time-out, and has been open", is_cut);
    finding.next = "read the log of its coordinator, and end it: jangada transaction abort " +
                   AsArgument(overdue.oldest->transactional_id());
    causes.Add(finding);
  }
  if (open.oldest != nullptr) {
    Finding finding = open.Describe("transaction_open", " has been open", is_cut);
    finding.severity = v1::Cause::NOTICE;
    finding.next =
        "its producer or its time-out of " + Counted(open.oldest->timeout_ms() / 1000, "s") +
        " ends it, or: jangada transaction abort " + AsArgument(open.oldest->transactional_id());
    causes.Add(finding);
  }
}

}  // namespace jangada::diagnosis
