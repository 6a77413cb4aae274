// TransactionalProducer: one producer with a transactional id, as a client library has it: it runs
// one transaction after the other and repeats each request until it is answered, until another
// producer takes its id or it is killed. It speaks transactions v2, or the older protocol, in which
// it adds its participants itself and asks for a new epoch whenever a request may still be under
// way. It fails the run where it is told what no producer should be that does everything right.
// One thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/routes.h"
#include "tests/sim/transaction_calls.h"
#include "tests/sim/transaction_watch.h"

namespace jangada::sim {

/// What a member of a group has read, and wants to commit with what it made of it.
struct Input {
  server::GroupMembership member;
  server::TopicPartition where;
  history::Consumed consumed;
};

/// One transaction.
struct Work {
  std::vector<server::TopicPartition> batches;  // where each goes; all are sent at once
  /// One more batch goes to this partition, whose topic may be deleted or made again at any time.
  std::optional<server::TopicPartition> fleeting;
  std::optional<Input> input;
  bool commit = true;
  int64_t pause_us = 0;     // before one of its steps
  int64_t patience_us = 0;  // then it is aborted, whatever is under way, unless it is being ended
  bool wavers = false;      // a commit that fails may be followed by an abort
  bool echoes = false;      // under v2, some of its requests come again after its end
};

class TransactionalProducer {
 public:
  struct Options {
    history::Incarnation incarnation;
    bool v2 = true;
    bool by_kafka = false;
    bool may_be_aborted = false;      // by an operator
    std::function<void()> on_commit;  // called whenever it asks for one
  };
  /// Called when it has an identity, after each transaction, and when it is fenced.
  using OnIdle = std::function<void(bool committed)>;

  /// All that is referred to outlives it.
  TransactionalProducer(ClientContext& context, TransactionWatch& watch, Routes& routes,
                        TransactionCalls& calls, Options options, Random random);

  void Start(OnIdle on_idle);
  /// REQUIRES: it is idle, and not dead.
  void Run(Work work);
  /// Another producer is about to ask for its id.
  void NoteReplaced() { replaced_ = true; }
  /// It says nothing more.
  void Kill();

  bool has_identity() const { return identity_.producer_id >= 0; }
  bool is_dead() const { return dead_; }
  const std::string& last_error() const { return last_error_; }

 private:
  enum class Step : uint8_t { kAddPartitions, kProduce, kAddGroup, kStage, kPause, kEnd };
  /// Of a batch among those of its transaction in its partition, when it is sent.
  enum class Turn : uint8_t {
    kFirst,
    kNext,   // all before it are acknowledged
    kEarly,  // one before it is not
  };
  struct Batch {
    server::ProduceRequest request;
    std::vector<history::Value> values;
    bool acknowledged = false;
  };
  struct Transaction {
    history::TransactionNumber number = 0;  // 0: none is under way
    Work work;
    Input input;  // that of `work`, if it has one
    std::deque<Step> steps;
    std::vector<Batch> batches;
    bool added = false;            // the coordinator has acknowledged a participant
    bool ending = false;           // its commit or its abort was asked for
    bool commit_in_doubt = false;  // a request to commit it may have been carried out
    std::vector<std::function<void()>> echoes;
  };

  // ---- its requests: transactional_producer.cc ----
  template <class T, class Request>
  void Send(const Target& target, const Request& request, Done<T> done);
  void After(int64_t delay_us, std::function<void()> task);
  void RetryLater(std::function<void()> task);
  void Init();
  void NextStep();
  void Add(bool group);
  void MakeBatches();
  void Produce(size_t at);
  void OnRefused(size_t at, Turn turn, const Error& error);
  void Stage();

  // ---- how a transaction ends: transactional_producer_end.cc ----
  void OnError(const Error& error, std::function<void()> again);
  void Commit();
  void OnCommitFailed(const Error& error);
  void Abort(bool by_init);
  void AskToAbort();
  void OnAbortedByCluster();
  void OnFenced(const Error& error);
  void NoteFate(bool committed);
  void Finish(const server::ProducerIdentity& next, bool committed);
  void Echo();
  void Unexpected(const Error& error);
  static bool IsPassing(const Error& error);
  static bool LeavesDoubt(const Error& error);

  const std::string& id() const { return options_.incarnation.transactional_id; }

  ClientContext& context_;
  TransactionWatch& watch_;
  Routes& routes_;
  TransactionCalls& calls_;
  const Options options_;
  Random random_;
  OnIdle on_idle_;
  server::ProducerIdentity identity_;
  std::map<server::TopicPartition, int32_t> sequences_;  // the next of each, in this epoch
  Transaction transaction_;
  uint64_t round_ = 0;  // grows when the answers and timers that are under way count no more
  /// No transaction that the cluster may abort for its time-out began before this; -1: none began.
  int64_t open_since_us_ = -1;
  bool replaced_ = false;
  bool dead_ = false;
  std::string last_error_;
};

template <class T, class Request>
void TransactionalProducer::Send(const Target& target, const Request& request, Done<T> done) {
  const auto send = [this, target, request](Done<T> answered) {
    routes_.Call<T>(
        target,
        [this, request](NodeId to, Done<T> reply) { calls_.Send(to, request, std::move(reply)); },
        std::move(answered));
  };
  if (options_.v2 && transaction_.work.echoes && random_.Chance(1, 2)) {
    transaction_.echoes.push_back([send] { send([](const Result<T>&) {}); });
  }
  send([this, round = round_, done = std::move(done)](const Result<T>& answer) {
    if (round != round_) return;
    if (!answer.ok()) last_error_ = answer.error().message;
    done(answer);
  });
}

}  // namespace jangada::sim
