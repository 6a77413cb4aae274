// ChainTask: one task of a program with exactly once, as Kafka Streams has them. In each
// transaction it reads on in its input, writes what follows from that, and commits its offset.
// After any error it begins anew from its group's offset and its changelog. Now and then it goes on
// with another transactional id, as after a rebalance. One thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/steps.h"
#include "tests/sim/routes.h"
#include "tests/sim/transaction_calls.h"
#include "tests/sim/transaction_watch.h"

namespace jangada::sim {

// The topics, in the order in which a payment passes them.
inline constexpr const char* kPaymentsTopic = "payments";
inline constexpr const char* kRoutedTopic = "routed";      // its reader deletes what it has read
inline constexpr const char* kBookingsTopic = "bookings";  // the debit in 0, the credit in 1
inline constexpr const char* kBalancesTopic = "balances";  // how many each booking task has booked
inline constexpr int32_t kChainPartitions = 2;             // of all but the last
inline constexpr const char* kBookingGroup = "booking";

/// A record of the chain has the value "NUMBER:TEXT". Empty: it is not one of them.
std::string ChainTextOf(const storage::Record& record);
std::string PaymentName(int32_t partition, int64_t offset);

/// All committed records, once every transaction has ended that was open at the call.
void ReadAllCommitted(Routes& routes, const server::TopicPartition& where,
                      Done<std::vector<storage::Record>> done);

class ChainTask {
 public:
  enum class Kind : uint8_t {
    kPaying,   // has no input
    kRouting,  // payments to routed
    kBooking,  // routed to bookings and balances
  };
  struct Options {
    Kind kind = Kind::kPaying;
    int32_t partition = 0;
    int64_t think_us = 0;
    TransactionWatch* watch = nullptr;  // null: nobody watches
  };

  ChainTask(ClientContext& context, const Options& options, Random random);

  void Start() { Recover(); }
  /// It begins nothing more.
  void Finish() { is_finished_ = true; }

  server::TopicPartition input() const;
  /// Up to where it has committed; -1: it does not know.
  int64_t position() const { return position_; }
  const std::string& last_error() const { return last_error_; }

 private:
  struct Transaction {
    history::TransactionNumber number = 0;
    std::vector<storage::Record> input;
    int64_t input_end = 0;
    std::map<server::TopicPartition, std::vector<storage::Record>> output;
  };

  std::string group() const;
  std::string id() const;
  void Later(int64_t most_us, void (ChainTask::*step)());
  void GoOn(const Status& status);
  template <class T, class Request>
  void Send(const Target& target, const Request& request, Done<T> done);

  void Recover();
  void FetchPosition(const Next& next);
  void LoadBalance(const Next& next);

  void Transact();
  void Poll(Transaction& transaction, const Next& next);
  void Process(Transaction* transaction);
  void Produce(Transaction& transaction, const Next& next);
  void Stage(const Transaction& transaction, const Next& next);
  void Commit(const Transaction& transaction, const Next& next);
  void Purge();

  ClientContext& context_;
  const Options options_;
  Random random_;
  Routes routes_;
  const std::unique_ptr<TransactionCalls> calls_ = MakeBrokerCalls(context_);
  uint64_t id_number_ = 0;
  server::ProducerIdentity identity_;
  int64_t position_ = -1;
  int64_t balance_ = 0;
  bool is_finished_ = false;
  std::string last_error_;
};

}  // namespace jangada::sim
