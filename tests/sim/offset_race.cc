#include "tests/sim/offset_race.h"

#include <utility>

#include "tests/sim/choice.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

constexpr int64_t kFirstRacerId = int64_t{1} << 41;  // no cluster gives out so many

bool MayAskAgain(const Error& error) {
  return error.code != ErrorCode::kUnknownProducer && error.code != ErrorCode::kProducerFenced &&
         error.code != ErrorCode::kOutOfOrderSequence &&
         error.code != ErrorCode::kDuplicateSequence;
}

}  // namespace

OffsetRace::OffsetRace(ClientContext& context, Cluster& cluster)
    : context_(context),
      random_(context.world.Stream(0x72616365)),
      routes_(context, context.world.Stream(0x7261636572)) {
  if (!context.swarm.mirrors) return;
  cluster.checker().AddEntryHook(
      [this](GroupId group, const server::ClusterMetadata& metadata, const raft::Entry& entry) {
        const auto topic = metadata.FindTopic(where_.topic);
        if (topic != nullptr && topic->partitions.front().group == group &&
            entry.type == raft::EntryType::kRecords) {
          OnCommitted(entry);
        }
      });
}

void OffsetRace::Start() {
  context_.world.After(LogUniform(random_, 20 * kMs, 400 * kMs), [this] { BeginRound(); });
}

void OffsetRace::BeginRound() {
  if (finishing_) return;
  unanswered_ = kWriters;
  for (size_t writer = 0; writer < kWriters; ++writer) {
    Attempt attempt{writer, end_, static_cast<int32_t>(random_.Between(1, 3))};
    storage::BatchBuilder builder;
    builder.SetProducer(kFirstRacerId + static_cast<int64_t>(writer), 0, sequences_.at(writer));
    for (int32_t i = 0; i < attempt.records; ++i) {
      builder.Add({.timestamp_ms = context_.NowMs(), .value = std::to_string(end_)});
    }
    attempt.batch = builder.Build().value();
    context_.world.After(LogUniform(random_, 1, 5 * kMs), [this, attempt] { Send(attempt); });
  }
}

void OffsetRace::Send(const Attempt& attempt) {
  const server::ProduceRequest request{.where = where_,
                                       .batch = attempt.batch,
                                       .timeout_us = context_.swarm.transactions.call_timeout_us,
                                       .expected_offset = attempt.offset};
  routes_.Ask<server::ProduceResult>(
      Target::Leader(where_),
      [request](server::Broker& broker, auto reply) { broker.Produce(request, std::move(reply)); },
      [this, attempt](const Result<server::ProduceResult>& answer) {
        if (answer.ok()) return OnAnswer(attempt, *answer);
        if (!MayAskAgain(answer.error())) {
          return context_.judge.Fail("offset-race", "a writer is told: " + answer.error().message);
        }
        context_.world.After(LogUniform(random_, 20 * kMs, 200 * kMs),
                             [this, attempt] { Send(attempt); });
      });
}

void OffsetRace::OnAnswer(const Attempt& attempt, const server::ProduceResult& answer) {
  const auto winner = winners_.find(attempt.offset);
  const bool is_told_won = !answer.other_end;
  const std::string told = "writer " + std::to_string(attempt.writer) + " is told that it has " +
                           (is_told_won ? "won" : "lost") + " offset " +
                           std::to_string(attempt.offset);
  if (winner == winners_.end()) {
    return context_.judge.Fail("offset-race", told + ", at which nothing is committed");
  }
  if (is_told_won != (winner->second == attempt.writer)) {
    return context_.judge.Fail("offset-race",
                               told + ", which writer " + std::to_string(winner->second) + " has");
  }
  if (is_told_won ? answer.base_offset != attempt.offset : answer.other_end != end_) {
    return context_.judge.Fail("offset-race", told + ", with another offset than the log's");
  }
  if (is_told_won) sequences_.at(attempt.writer) += attempt.records;
  if (is_told_won && answer.duplicate) context_.reached.Count(Rare::kRaceWonByRetry);
  if (--unanswered_ > 0) return;
  context_.reached.Count(Rare::kRaceDecided);
  Start();
}

void OffsetRace::OnCommitted(const raft::Entry& entry) {
  const std::string_view batch = entry.payload.view();
  const std::string expected = storage::DecodeRecords(batch, 0).value().front().value.value_or("");
  if (expected != std::to_string(entry.base_offset)) {
    context_.judge.Fail("offset-race", "a batch that expected offset " + expected + " is at " +
                                           std::to_string(entry.base_offset));
  }
  winners_[entry.base_offset] =
      static_cast<size_t>(storage::ReadBatchHeader(batch).value().producer_id - kFirstRacerId);
  end_ = entry.base_offset + entry.record_count;
}

}  // namespace jangada::sim
