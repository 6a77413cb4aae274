#include "tests/sim/transaction_bystanders.h"

#include <utility>

#include "server/broker/transaction_broker.h"
#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

using server::Broker;
using server::ProduceResult;
using server::TransactionDescription;

/// No cluster of a run gives out producer ids as high as this.
constexpr int64_t kFirstProducerId = int64_t{1} << 41;

}  // namespace

void PlainWriter::Think() {
  const auto most_us = static_cast<uint64_t>(2 * context_.swarm.transactions.think_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this] {
    if (!finishing_) Write();
  });
}

void PlainWriter::Write() {
  const TransactionPlan& plan = context_.swarm.transactions;
  storage::BatchBuilder builder;
  if (random_.Chance(3, 4) && context_.swarm.IsCrowded()) {
    builder.SetProducer(kFirstProducerId + ++producers_, /*epoch=*/0, /*base_sequence=*/0);
  }
  const std::vector<history::Value> values = AddRecords(context_, random_, &builder);
  const server::ProduceRequest request{.where = OneOf(plan.Partitions(), random_),
                                       .batch = builder.Build().value(),
                                       .timeout_us = plan.call_timeout_us};
  routes_.Ask<ProduceResult>(
      Target::Leader(request.where),
      [request](Broker& broker, Callback<Result<ProduceResult>> reply) {
        broker.Produce(request, std::move(reply));
      },
      [this, values](const Result<ProduceResult>& result) {
        if (result.ok()) {
          watch_.Tell(&history::TransactionChecker::OnAcknowledged, values, result->base_offset);
        }
        Think();
      });
}

void TransactionOperator::Think() {
  const auto most_us = static_cast<uint64_t>(context_.swarm.transactions.mishap_every_us);
  if (most_us == 0 || ids_.empty()) return;
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this] {
    if (finishing_) return;
    Think();
    const std::string& id = OneOf(ids_, random_);
    routes_.Ask<TransactionDescription>(
        Target::OfId(id),
        [id](Broker& broker, Callback<Result<TransactionDescription>> reply) {
          broker.transactions().Describe(id, std::move(reply));
        },
        [this](const Result<TransactionDescription>& described) {
          if (described.ok() && !described->participants.empty()) Abort(*described);
        });
  });
}

/// Also one that is being committed, which must be refused.
void TransactionOperator::Abort(const TransactionDescription& transaction) {
  const Done<Unit> count = [this](const Result<Unit>& aborted) {
    if (aborted.ok()) context_.reached.Count(Rare::kAbortedByOperator);
  };
  if (random_.Chance(1, 2)) {
    const server::TopicPartition where = OneOf(transaction.participants, random_);
    return routes_.Ask<Unit>(
        Target::Leader(where),
        [where, producer = transaction.producer](Broker& broker, Callback<Result<Unit>> reply) {
          broker.transactions().AbortOpen(where, producer, AsUnit(std::move(reply)));
        },
        count);
  }
  server::AbortTransaction request{.transactional_id = transaction.transactional_id};
  if (random_.Chance(1, 2)) request.start_ms = transaction.start_ms;
  routes_.Ask<Unit>(
      Target::OfId(request.transactional_id),
      [request](Broker& broker, Callback<Result<Unit>> reply) {
        broker.transactions().Abort(request, AsUnit(std::move(reply)));
      },
      count);
}

}  // namespace jangada::sim
