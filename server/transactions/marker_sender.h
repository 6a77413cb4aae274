// MarkerSender: brings the decisions of the table to their participants, for each id one
// transaction after the other, again and again until every marker is committed. A ready leader's
// own memory: its successor sends all that the table does not call complete. On its shard.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/executor.h"
#include "base/lifetime.h"
#include "server/transactions/transaction_table.h"

namespace jangada::server::transactions {

class MarkerSender {
 public:
  /// Then whoever waits for markers is told to try again.
  static constexpr int64_t kHoldUs = 5'000'000;

  /// What it refers to outlives the sender.
  struct Context {
    GroupId group;
    Executor& executor;
    TransactionCalls& calls;
    const TransactionTable& table;
    /// Whether the participant's topic is deleted, and not purged.
    std::function<bool(GroupId)> is_in_trash;
  };

  MarkerSender(Context context, int32_t coordinator_epoch)
      : context_(std::move(context)), coordinator_epoch_(coordinator_epoch) {}
  ~MarkerSender();
  MarkerSender(const MarkerSender&) = delete;
  MarkerSender& operator=(const MarkerSender&) = delete;

  /// The table has changed for the id. It may have dropped a transaction whose markers are under
  /// way: a command can bring the word of an earlier leader.
  void OnChanged(std::string_view transactional_id);
  /// `done` once the transactions that the id has decided so far have ended everywhere, perhaps at
  /// once; kThrottled after kHoldUs.
  void Await(std::string_view transactional_id, Callback<Status> done);
  /// The kThrottled of Await, if a transaction of the id has waited for its markers for kHoldUs.
  Status CheckNotStalled(std::string_view transactional_id) const;
  /// Answers those that have waited for too long; with `error`, all.
  void EndWaits(const std::optional<Error>& error = std::nullopt);

  /// The id's transactions up to this one have ended everywhere.
  TransactionNumber Delivered(std::string_view transactional_id) const;
  /// What the table does not know yet of that, for `most` ids.
  CompleteCommand Completions(size_t most) const;
  /// The transactions that wait only for topics in the trash, for `most` ids.
  DeferCommand Deferrals(size_t most) const;
  /// The participants that have yet to commit its marker.
  std::vector<GroupId> Missing(std::string_view transactional_id, const Decided& decided) const;

 private:
  static constexpr int64_t kFirstBackoffUs = 10'000;
  static constexpr int64_t kMaxBackoffUs = 250'000;

  struct Waiting {
    TransactionNumber through;
    int64_t deadline_us = 0;
    Callback<Status> done;
  };
  /// Of an id that has decided transactions in the table.
  struct Line {
    TransactionNumber delivered;
    TransactionEnd sending;  // while `missing` is not empty
    int64_t sending_since_us = 0;
    std::set<GroupId> missing;
    std::vector<GroupId> failed;  // of those; `timer` sends their markers again
    Executor::TimerId timer = 0;
    Backoff backoff{kFirstBackoffUs, kMaxBackoffUs};
    std::vector<Waiting> waiting;
  };
  using Lines = std::map<std::string, Line, std::less<>>;

  bool WaitsOnlyForTrash(const Line& line) const;
  Error WhyLate(const Line& line) const;
  void SendNext(Lines::iterator line);
  void Send(const std::string& transactional_id, const TransactionEnd& end, GroupId participant);
  void OnAnswer(const std::string& transactional_id, TransactionNumber number, GroupId participant,
                bool ended);

  // Constant after construction.
  const Context context_;
  const int32_t coordinator_epoch_;

  // 1. For each missing participant one call is under way, or it is among the failed ones.
  // 2. While participants are missing, `sending` is a decided transaction of the table.
  Lines lines_;
  Lifetime lifetime_;
};

}  // namespace jangada::server::transactions
