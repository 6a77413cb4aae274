// ProduceQueue: one partition's requests within one ProduceStream. It keeps what the stream
// promises: batches are appended in the order of their requests, and answered in that order.
//
// Requests go to the log one behind the other without waiting; to a leader elsewhere by a stream,
// unless there is only one. Those in flight all took the same way. A request that was surely not
// done, for want of a leader, waits and is tried again; those behind it wait with it. A request of
// an idempotent producer is tried again even when its fate is unknown; any other is then answered
// kTimeout. Where a client without a producer id must send a request again itself, it must do so
// with all that it had sent behind it.
//
// The batches of a transaction are an idempotent producer's. A queue may hold those of several
// transactions, each numbered from 0: one that is tried again after its transaction has ended is
// refused for its epoch, and so falls into no later one.
//
// It follows the rules of retry.h, but retries its window as a whole: a loop for each request
// would reorder them. Any thread; a mutex of its own, which is not held while answers leave.
#pragma once

#include <deque>
#include <memory>
#include <mutex>
#include <optional>

#include "base/backoff.h"
#include "server/broker/limits.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/forwarded_produce.h"
#include "server/grpc/forwarding/forwarding_broker.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {

class ProduceQueue : public std::enable_shared_from_this<ProduceQueue> {
 public:
  using Answer = Callback<Result<ProduceResult>>;

  ProduceQueue(ForwardingBroker& forwarding, TopicPartition where, CallScope scope)
      : forwarding_(forwarding), where_(std::move(where)), scope_(std::move(scope)) {}

  /// `answer` runs once, after those of all earlier requests.
  void Add(Bytes batch, std::optional<InTransaction> transaction, TimePoint deadline,
           Answer answer);

 private:
  enum class State {
    kWaiting,
    kInFlight,
    kFailed,
    kDone
  };  // kFailed: to be judged once nothing is in flight
  struct Item {
    uint64_t serial = 0;
    Bytes batch;
    std::optional<InTransaction> transaction;
    bool idempotent = false;
    CallScope scope;
    TimePoint began;
    Answer answer;
    State state = State::kWaiting;
    bool fate_unknown = false;  // of some try so far
    bool refused = false;       // in flight, behind one that its client must send again
    std::optional<Result<ProduceResult>> result;
  };

  void Dispatch();
  Item* NextToSend(const std::optional<NodeId>& leader);
  bool MaySendBehind(const std::optional<NodeId>& leader) const;
  void ChooseWay(const std::optional<NodeId>& leader);
  bool GaveUp(Item* item, bool has_leader);
  void OnResult(uint64_t serial, Result<ProduceResult> result);
  bool IsWorthAnotherTry(const Item& item, ErrorCode code) const;
  void JudgeFailed();
  void RefuseBehind(const Item& refused);
  void AnswerFront();

  ForwardingBroker& forwarding_;
  const TopicPartition where_;
  const CallScope scope_;

  // Under mutex_.
  // Invariants: 1. serials in items_ grow by 1. 2. in_flight_ counts the items in kInFlight. 3.
  // while pausing_ or backing_off_, nothing is sent.
  std::mutex mutex_;
  std::deque<Item> items_;
  uint64_t next_serial_ = 0;
  size_t in_flight_ = 0;
  bool pausing_ = false;      // something failed: wait until nothing is in flight
  bool has_failed_ = false;   // the last answer asked for another try
  bool backing_off_ = false;  // a timer will go on
  bool sending_ = false;      // one thread at a time sends, so that the order holds
  bool answering_ = false;    // one thread at a time answers, so that the order holds
  Backoff backoff_{kFirstBackoffUs, kMaxBackoffUs};
  // The way of the requests in flight; only the thread that sends changes it.
  std::optional<NodeId> way_to_;
  std::unique_ptr<ForwardedProduce> stream_;  // null: they go one at a time, or not elsewhere
  /// Of the plain requests in flight: set once one of them was refused.
  std::shared_ptr<CancellationToken> window_ = std::make_shared<CancellationToken>();
};

}  // namespace jangada::server::grpc_api
