// InstantTransactions: the transactions of an InstantBroker. Every call is answered before it
// returns, with a little of everything that an answer can hold, or with one error. One thread.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/broker/transaction_broker.h"

namespace jangada::fuzz {

class InstantTransactions final : public server::TransactionBroker {
 public:
  /// What every call fails with from now on; nullopt: none does.
  void FailWith(std::optional<ErrorCode> code) { fail_ = code; }

  void FindCoordinator(std::string, Callback<Result<NodeId>> done) override {
    done(Answer(NodeId(2)));
  }
  void List(server::ListTransactions,
            Callback<Result<std::vector<server::TransactionDescription>>> done) override {
    done(Answer(std::vector{Ongoing("x")}));
  }
  void Init(server::InitTransactions, Callback<Result<server::ProducerIdentity>> done) override {
    done(Answer(kProducer));
  }
  void Add(server::AddToTransaction, Callback<Status> done) override { done(Answer()); }
  void End(server::EndTransaction, Callback<Result<server::ProducerIdentity>> done) override {
    done(Answer(kProducer));
  }
  void Describe(std::string transactional_id,
                Callback<Result<server::TransactionDescription>> done) override {
    done(Answer(Ongoing(std::move(transactional_id))));
  }
  void Abort(server::AbortTransaction, Callback<Status> done) override { done(Answer()); }
  void DescribeProducers(server::TopicPartition,
                         Callback<Result<std::vector<server::ProducerDescription>>> done) override {
    done(Answer(std::vector<server::ProducerDescription>{{kProducer, 4, 1'000, 0}}));
  }
  void AbortOpen(server::TopicPartition, server::ProducerIdentity, Callback<Status> done) override {
    done(Answer());
  }

 private:
  static constexpr server::ProducerIdentity kProducer{7, 3};

  static server::TransactionDescription Ongoing(std::string transactional_id) {
    return {.transactional_id = std::move(transactional_id),
            .state = server::TransactionState::kOngoing,
            .producer = kProducer,
            .timeout_ms = 60'000,
            .start_ms = 1'000,
            .open_us = 5'000,
            .participant_count = 2,
            .participants = {{"t", 0}, {"t", 1}}};
  }

  Status Answer() const { return fail_ ? Error{*fail_, "as the target chose"} : Status(); }
  template <class T>
  Result<T> Answer(T value) const {
    TRY(Answer());
    return value;
  }

  std::optional<ErrorCode> fail_;
};

}  // namespace jangada::fuzz
