// How a transactional producer gets its identity and brings records and offsets into a transaction.
#include "tests/sim/transactional_producer.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/log.h"

namespace jangada::sim {
namespace {

using history::TransactionChecker;
using server::ProduceResult;
using server::ProducerIdentity;

constexpr uint64_t kTransactionRetryUs = 100'000;

}  // namespace

TransactionalProducer::TransactionalProducer(ClientContext& context, TransactionWatch& watch,
                                             Routes& routes, TransactionCalls& calls,
                                             Options options, Random random)
    : context_(context),
      watch_(watch),
      routes_(routes),
      calls_(calls),
      options_(std::move(options)),
      random_(random) {}

void TransactionalProducer::Start(OnIdle on_idle) {
  on_idle_ = std::move(on_idle);
  Init();
}

void TransactionalProducer::Kill() {
  ++round_;
  dead_ = true;
}

void TransactionalProducer::After(int64_t delay_us, std::function<void()> task) {
  context_.world.After(delay_us, [this, round = round_, task = std::move(task)] {
    if (round == round_) task();
  });
}

void TransactionalProducer::RetryLater(std::function<void()> task) {
  After(static_cast<int64_t>(random_.Below(kTransactionRetryUs)), std::move(task));
}

void TransactionalProducer::Init() {
  server::InitTransactions request{.transactional_id = id(),
                                   .timeout_ms = context_.swarm.transactions.timeout_ms};
  if (has_identity()) request.current = identity_;
  Send<ProducerIdentity>(Target::OfId(id()), request, [this](const Result<ProducerIdentity>& next) {
    if (next.ok()) {
      watch_.Tell(&TransactionChecker::OnInitialized, options_.incarnation);
      if (!transaction_.commit_in_doubt) NoteFate(/*committed=*/false);
      return Finish(*next, /*committed=*/false);
    }
    if (IsPassing(next.error())) return RetryLater([this] { Init(); });
    if (next.error().code != ErrorCode::kProducerFenced || !replaced_) {
      return Unexpected(next.error());
    }
    context_.reached.Count(Rare::kZombieFenced);
    Echo();
    Kill();
    on_idle_(/*committed=*/false);
  });
}

void TransactionalProducer::Run(Work work) {
  transaction_.number = watch_.NewTransaction();
  transaction_.input = work.input.value_or(Input());
  transaction_.work = std::move(work);
  if (open_since_us_ < 0) open_since_us_ = context_.world.now_us();
  const ProducerIdentity identity = identity_;
  log::Debug("transaction {} of {} begins as producer {}/{}", transaction_.number, id(),
             identity.producer_id, identity.epoch);
  MakeBatches();

  std::deque<Step>& steps = transaction_.steps;
  if (!transaction_.batches.empty()) {
    steps = {Step::kProduce};
    if (!options_.v2) steps.push_front(Step::kAddPartitions);
  }
  if (transaction_.work.input) {
    const auto stage =
        steps.insert(random_.Chance(1, 4) ? steps.begin() : steps.end(), Step::kStage);
    if (!options_.v2) steps.insert(stage, Step::kAddGroup);
  }
  if (transaction_.work.pause_us > 0) {
    const auto place = static_cast<std::ptrdiff_t>(random_.Below(steps.size() + 1));
    steps.insert(steps.begin() + place, Step::kPause);
  }
  steps.push_back(Step::kEnd);
  After(transaction_.work.patience_us, [this] {
    if (transaction_.ending) return;
    context_.reached.Count(Rare::kAbortedUnderWay);
    Abort(/*by_init=*/!options_.v2);
  });
  NextStep();
}

void TransactionalProducer::NextStep() {
  const Step step = transaction_.steps.front();
  transaction_.steps.pop_front();
  switch (step) {
    case Step::kAddPartitions: return Add(/*group=*/false);
    case Step::kAddGroup: return Add(/*group=*/true);
    case Step::kStage: return Stage();
    case Step::kPause: return After(transaction_.work.pause_us, [this] { NextStep(); });
    case Step::kProduce:
      for (size_t at = 0; at < transaction_.batches.size(); ++at) Produce(at);
      return;
    case Step::kEnd:
      // The older protocol has no empty transaction.
      if (!options_.v2 && !transaction_.added) return Finish(identity_, false);
      // Kafka's clients commit only what has begun.
      if (options_.by_kafka && transaction_.batches.empty() && !transaction_.work.input) {
        return Abort(/*by_init=*/false);
      }
      return transaction_.work.commit ? Commit() : Abort(/*by_init=*/false);
  }
}

void TransactionalProducer::Add(bool group) {
  server::AddToTransaction request{.transactional_id = id(), .producer = identity_};
  if (group) {
    request.group = transaction_.input.member.group;
  } else {
    std::set<server::TopicPartition> partitions;
    for (const Batch& batch : transaction_.batches) partitions.insert(batch.request.where);
    request.partitions.assign(partitions.begin(), partitions.end());
  }
  Send<Unit>(Target::OfId(id()), request, [this, group](const Result<Unit>& added) {
    if (added.ok()) {
      transaction_.added = true;
      return NextStep();
    }
    if (added.error().code == ErrorCode::kUnknownTopic && transaction_.work.fleeting) {
      return Abort(/*by_init=*/true);
    }
    OnError(added.error(), [this, group] { Add(group); });
  });
}

void TransactionalProducer::MakeBatches() {
  const Swarm& swarm = context_.swarm;
  const ProducerIdentity identity = identity_;
  std::vector<server::TopicPartition> places = transaction_.work.batches;
  if (transaction_.work.fleeting) places.push_back(*transaction_.work.fleeting);
  for (const server::TopicPartition& where : places) {
    storage::BatchBuilder builder;
    builder.SetProducer(identity.producer_id, identity.epoch, sequences_[where]);
    builder.SetTransactional();
    Batch batch;
    batch.values = AddRecords(context_, random_, &builder);
    sequences_[where] += builder.count();
    batch.request = {.where = where,
                     .batch = builder.Build().value(),
                     .timeout_us = swarm.transactions.call_timeout_us,
                     .transaction = server::InTransaction{id(), /*adds=*/options_.v2}};
    watch_.Tell(&TransactionChecker::OnSends, transaction_.number, batch.values);
    transaction_.batches.push_back(std::move(batch));
  }
}

void TransactionalProducer::Produce(size_t at) {
  const std::vector<Batch>& batches = transaction_.batches;
  const server::ProduceRequest& request = batches[at].request;
  Turn turn = Turn::kFirst;
  for (size_t earlier = 0; earlier < at; ++earlier) {
    if (batches[earlier].request.where != request.where || turn == Turn::kEarly) continue;
    turn = batches[earlier].acknowledged ? Turn::kNext : Turn::kEarly;
  }
  Send<ProduceResult>(Target::Leader(request.where), request,
                      [this, at, turn](const Result<ProduceResult>& result) {
                        if (!result.ok()) return OnRefused(at, turn, result.error());
                        Batch& batch = transaction_.batches[at];
                        batch.acknowledged = true;
                        watch_.Tell(&TransactionChecker::OnAcknowledged, batch.values,
                                    result->base_offset);
                        if (std::ranges::all_of(transaction_.batches, &Batch::acknowledged))
                          NextStep();
                      });
}

void TransactionalProducer::OnRefused(size_t at, Turn turn, const Error& error) {
  // Sent again, it might reach another topic of the same name.
  if (transaction_.batches[at].request.where == transaction_.work.fleeting) {
    return Abort(/*by_init=*/!options_.v2);
  }
  const bool unknown = error.code == ErrorCode::kUnknownProducer;
  if (turn == Turn::kEarly && (unknown || error.code == ErrorCode::kOutOfOrderSequence)) {
    return RetryLater([this, at] { Produce(at); });
  }
  // Between its transactions, a partition may forget a producer that keeps its epoch.
  if (unknown && turn == Turn::kFirst && !options_.v2) return Abort(/*by_init=*/true);
  OnError(error, [this, at] { Produce(at); });
}

void TransactionalProducer::Stage() {
  const Input& input = transaction_.input;
  watch_.Tell(&TransactionChecker::OnStages, transaction_.number, input.consumed);
  const server::OffsetToCommit offset{.where = input.where,
                                      .offset = input.consumed.to,
                                      .metadata = std::to_string(transaction_.number)};
  const server::StageOffsets request{.transaction = {id(), /*adds=*/options_.v2},
                                     .producer = identity_,
                                     .commit = {input.member, {offset}}};
  Send<Unit>(Target::OfGroup(input.member.group), request, [this](const Result<Unit>& staged) {
    if (staged.ok()) return NextStep();
    if (staged.error().code != ErrorCode::kFailedPrecondition) {
      return OnError(staged.error(), [this] { Stage(); });
    }
    context_.reached.Count(Rare::kPastStagingRefused);
    Abort(/*by_init=*/!options_.v2);
  });
}

}  // namespace jangada::sim
