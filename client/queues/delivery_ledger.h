// DeliveryLedger: the records that a queue's worker holds, and its settlements until they are
// answered, over any number of streams. It decides what to send and what each answer means. No
// clock, no I/O and no lock.
#pragma once

#include <compare>
#include <cstdint>
#include <deque>
#include <future>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/rpc/reply.h"
#include "jangada/queue_worker.h"

namespace jangada::client {

struct RecordPlace {
  TopicPartition where;
  int64_t offset = 0;
  friend auto operator<=>(const RecordPlace&, const RecordPlace&) = default;
};

/// As the message Settlement of queue.proto.
struct Settlement {
  enum class Outcome : uint8_t { kAccept = 1, kRetry, kReject, kRenew, kReturn };
  RecordPlace place;
  Outcome outcome = Outcome::kAccept;
  std::optional<int64_t> delay_ms = std::nullopt;
  std::string reason = {};
  int64_t delivery_id = 0;
};

/// A future that has its value already.
std::future<Status> SettledAtOnce(Status status);

class DeliveryLedger {
 public:
  explicit DeliveryLedger(int64_t settle_timeout_us) : settle_timeout_us_(settle_timeout_us) {}

  // ---- for the program; QueueWorker says what each does ----

  std::optional<QueueDelivery> HandOut();
  /// It fills in the settlement's place and delivery id.
  std::future<Status> Settle(const QueueDelivery& delivery, Settlement settlement);
  Status Renew(const QueueDelivery& delivery);
  /// Settles all that the program has seen and not settled.
  void RetrySeen();

  // ---- for the stream ----

  /// These count as sent from now on.
  std::vector<Settlement> TakeOutgoing(size_t most);
  void OnDelivery(QueueDelivery delivery);
  void OnLost(const RecordPlace& place, const Error& why);
  /// nullopt: the settlement is synced.
  void OnAnswer(const RecordPlace& place, const std::optional<Failure>& failure);
  /// The next stream repeats what is unanswered and renews what the program has. Unless the node
  /// has done so (`has_returned_unseen`), it also returns the other records.
  void OnStreamEnded(bool has_returned_unseen);
  /// A few times a second: repeats settlements that have failed, and fails those that are overdue.
  void OnTick(int64_t now_us, const std::string& trouble);
  /// Fails all settlements and forgets all records. Returns the error that one of them got.
  Status Abandon(const Error& why);

  bool has_unanswered() const { return !unanswered_.empty(); }
  /// One sentence about the records that were lost, or not settled, since the last call; or empty.
  std::string TakeWarning();

 private:
  struct Held {
    uint64_t ticket = 0;
    int64_t delivery_id = 0;
    std::optional<Error> lost = std::nullopt;
  };
  struct Unanswered {
    enum class State : uint8_t { kUnsent, kSent, kAwaitsTick };
    Settlement settlement;
    std::optional<std::promise<Status>> promise;  // absent: the program awaits nothing
    State state = State::kUnsent;
    bool maybe_done = false;                            // by an earlier try
    std::optional<int64_t> deadline_us = std::nullopt;  // from the first tick on
  };

  /// nullptr: it is settled, or a later delivery has replaced it.
  const Held* Find(const QueueDelivery& delivery) const;
  /// Forgets the record, and queues the settlement unless one for that place is under way.
  void Enqueue(Settlement settlement, std::optional<std::promise<Status>> promise);
  Status Fail(Unanswered& unanswered, const Error& why);
  void NoteMishap(const RecordPlace& place, const std::string& what);

  const int64_t settle_timeout_us_;
  uint64_t tickets_ = 0;
  // 1. Each entry of `unseen_` has one in `held_`; the program has seen the others of `held_`.
  // 2. Answers name only a place, so a record is not handed out while its place is `unanswered_`.
  std::map<RecordPlace, Held> held_;
  std::map<uint64_t, QueueDelivery> unseen_;  // by ticket
  std::map<RecordPlace, Unanswered> unanswered_;
  std::deque<RecordPlace> unsent_;  // may name some that are no longer kUnsent
  std::set<RecordPlace> renewals_;
  std::string first_mishap_;
  int64_t mishaps_ = 0;
};

}  // namespace jangada::client
