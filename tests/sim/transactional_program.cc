#include "tests/sim/transactional_program.h"

#include <utility>

#include "base/log.h"
#include "tests/sim/choice.h"

namespace jangada::sim {
namespace {

/// Fewer than a partition remembers of one producer, so that any of them may be sent again.
constexpr uint64_t kMostBatches = 4;
/// A hasty abort comes up to 2 to this power microseconds after the beginning.
constexpr uint64_t kHasteDoublings = 17;
constexpr uint64_t kShortPauseUs = 400'000;

}  // namespace

TransactionalProgram::TransactionalProgram(ClientContext& context, TransactionWatch& watch,
                                           Options options, Random random)
    : context_(context),
      watch_(watch),
      options_(std::move(options)),
      random_(random),
      routes_(context, Random(random_.Next())),
      calls_(options_.producer.by_kafka ? MakeKafkaCalls(context, Random(random_.Next()))
                                        : MakeBrokerCalls(context)),
      calm_(context.swarm.transactions.mishap_every_us == 0) {
  if (options_.consumes) member_.emplace(context, watch, Random(random_.Next()));
}

void TransactionalProgram::Start() {
  if (member_) member_->Start();
  Restart();
  if (!calm_) AwaitMishap();
}

void TransactionalProgram::Finish() {
  calm_ = finished_ = true;
  if (member_) member_->Finish();
  for (const auto& producer : producers_) producer->Kill();
}

void TransactionalProgram::Restart() {
  if (finished_) return;
  if (member_) member_->Rewind();
  if (!producers_.empty()) producers_.back()->NoteReplaced();
  TransactionalProducer::Options options = options_.producer;
  options.incarnation.number = static_cast<int64_t>(producers_.size()) + 1;
  log::Debug("{} is started", options.incarnation.transactional_id);
  producers_.push_back(std::make_unique<TransactionalProducer>(context_, watch_, routes_, *calls_,
                                                               options, Random(random_.Next())));
  TransactionalProducer& producer = *producers_.back();
  producer.Start([this, &producer](bool committed) { OnIdle(producer, committed); });
}

/// Only one process at a time asks for the id, so the newest has it in the end.
void TransactionalProgram::AwaitMishap() {
  const TransactionPlan& plan = context_.swarm.transactions;
  const auto most_us = static_cast<uint64_t>(2 * plan.mishap_every_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)), [this, &plan] {
    if (calm_) return;
    AwaitMishap();
    if (member_ && random_.Chance(2, 3)) return member_->Rebalance();
    TransactionalProducer& producer = *producers_.back();
    if (!producer.has_identity() || producer.is_dead()) return;
    if (random_.Chance(1, 2)) return Restart();
    producer.Kill();
    if (!options_.producer.may_be_aborted && random_.Chance(1, 2)) {
      std::string& id = options_.producer.incarnation.transactional_id;
      id = id.substr(0, id.find('/')) + "/" + std::to_string(producers_.size());
    }
    const auto away_us = static_cast<uint64_t>(random_.Chance(1, 4) ? 2'000 * plan.timeout_ms : 1);
    context_.world.After(static_cast<int64_t>(random_.Below(away_us)), [this] { Restart(); });
  });
}

void TransactionalProgram::OnIdle(TransactionalProducer& producer, bool committed) {
  if (committed && IsNewest(producer)) {
    ++committed_;
    if (member_) member_->Advance();
  }
  // Often at once, while the markers of the transaction before are on their way.
  const auto most_us =
      static_cast<uint64_t>(random_.Chance(1, 2) ? 1 : 4 * context_.swarm.transactions.think_us);
  context_.world.After(static_cast<int64_t>(random_.Below(most_us)),
                       [this, &producer] { Begin(producer); });
}

void TransactionalProgram::Begin(TransactionalProducer& producer) {
  if (producer.is_dead()) return;
  if (!member_ || !IsNewest(producer)) return producer.Run(MakeWork(std::nullopt));
  member_->Poll([this, &producer](std::optional<Input> input) {
    if (!producer.is_dead()) producer.Run(MakeWork(std::move(input)));
  });
}

Work TransactionalProgram::MakeWork(std::optional<Input> input) {
  const TransactionPlan& plan = context_.swarm.transactions;
  const std::vector<server::TopicPartition> partitions = plan.Partitions();
  Work work;
  work.input = std::move(input);
  const uint64_t batches = random_.Chance(1, 16) ? 0 : random_.Between(1, kMostBatches);
  for (uint64_t i = 0; i < batches; ++i) work.batches.push_back(OneOf(partitions, random_));
  work.commit = random_.Chance(2, 3);
  work.patience_us = 3'000 * plan.timeout_ms;
  if (calm_) return work;

  if (random_.Chance(1, 4)) work.fleeting = options_.find_fleeting();
  work.wavers = random_.Chance(1, 2);
  work.echoes = random_.Chance(1, 4);
  if (random_.Chance(1, 6)) {
    const uint64_t most_us = uint64_t{1} << random_.Between(kHasteDoublings / 2, kHasteDoublings);
    work.patience_us = static_cast<int64_t>(random_.Below(most_us));
  } else if (random_.Chance(1, work.input ? 4 : 16)) {
    const bool beyond = random_.Chance(1, 6);
    const auto most_us = beyond ? static_cast<uint64_t>(2'000 * plan.timeout_ms) : kShortPauseUs;
    work.pause_us = static_cast<int64_t>(random_.Below(most_us));
  }
  return work;
}

std::string TransactionalProgram::Describe() const {
  const TransactionalProducer::Options& producer = options_.producer;
  return producer.incarnation.transactional_id + (producer.v2 ? ", v2" : ", older protocol") +
         (producer.by_kafka ? " by Kafka's frames" : "") +
         ", was told last: " + producers_.back()->last_error();
}

}  // namespace jangada::sim
