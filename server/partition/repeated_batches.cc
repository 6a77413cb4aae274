#include "server/partition/repeated_batches.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/log_rate_limiter.h"
#include "base/troubles.h"
#include "server/partition/sequence_errors.h"
#include "server/replication/replica.h"

namespace jangada::server {
namespace {

constexpr troubles::Trouble kSequencesReused{
    .kind = "sequences_reused",
    .severity = troubles::Severity::kNotice,
    .what = "refused batches that reuse sequence numbers",
    .impact = "they were not written, and their producers got an error",
    .next = "its log names the producers; look for a forked client, or kafkajs without keys"};

constexpr troubles::Trouble kSequencesUnverifiable{
    .kind = "sequences_unverifiable",
    .severity = troubles::Severity::kNotice,
    .what = "refused batches that repeat very old sequence numbers",
    .impact = "their producers cannot know whether they were written before",
    .next = "its log names the producers; look for a client that was copied by a fork"};

/// A small batch counts as a page, for its call and its search. That bounds their number too.
size_t CostOfRepetition(const RepeatedBatch& batch) {
  return std::max<size_t>(batch.bytes.size(), 4096);
}

/// The batch may be a duplicate, so no error may say that it is not in the log.
Error NotCompared(const std::string& reason) {
  return {ErrorCode::kTimeout,
          "the batch repeats sequence numbers and could not be compared with the log, so it may "
          "have been written; send it again (" +
              reason + ")"};
}

}  // namespace

void RepeatedBatches::Add(RepeatedBatch batch, uint64_t flight) {
  if (!MakeRoom(CostOfRepetition(batch))) {
    return batch.call->Answer(NotCompared("too many such batches are waiting"));
  }
  bytes_ += CostOfRepetition(batch);
  batch.call->ArmTimer();
  if (flight == 0) return Enqueue(std::move(batch));
  awaiting_.emplace(flight, std::move(batch));
}

/// Drops the batches whose calls have timed out, if that is necessary.
bool RepeatedBatches::MakeRoom(size_t bytes) {
  const auto has_room = [&] { return bytes_ == 0 || bytes_ + bytes <= context_.max_bytes; };
  if (has_room()) return true;
  const auto release_if_answered = [this](const RepeatedBatch& batch) {
    if (batch.call->answered()) bytes_ -= CostOfRepetition(batch);
    return batch.call->answered();
  };
  std::erase_if(awaiting_, [&](const auto& one) { return release_if_answered(one.second); });
  queue_.erase_if([&](const Queued& one) { return one.search && release_if_answered(one.batch); });
  return has_room();
}

void RepeatedBatches::OnFlightEnded(uint64_t flight, const Result<ProduceResult>& result) {
  // One at a time, in the order of their arrival: an answer may cause another call.
  for (auto first = awaiting_.lower_bound(flight);
       first != awaiting_.end() && first->first == flight; first = awaiting_.lower_bound(flight)) {
    RepeatedBatch batch = std::move(awaiting_.extract(first).mapped());
    if (!result.ok()) {
      Answer(batch, result);
      continue;
    }
    if (batch.answer_if_equal.ok()) {
      batch.answer_if_equal = result;
      batch.answer_if_equal->duplicate = true;
    }
    Enqueue(std::move(batch));
  }
}

void RepeatedBatches::OnLeadershipLost() {
  std::vector<std::shared_ptr<ProduceCall>> calls;
  for (const Queued& queued : queue_) calls.push_back(queued.batch.call);
  for (const auto& call : calls) call->Answer(NotCompared("the leadership has changed"));
}

/// The search begins from the window as it is now; later appends may push the originals out of it.
void RepeatedBatches::Enqueue(RepeatedBatch batch) {
  const Producers::Producer* producer = context_.state.producers().Find(batch.producer.producer_id);
  if (producer == nullptr || producer->epoch() != batch.producer.epoch ||
      IsBefore(producer->last().last_sequence, batch.producer.sequence)) {
    return Answer(batch, NotCompared("the partition's state has changed"));
  }
  OriginalSearch search(batch.producer, *producer, context_.state.local_start_offset());
  queue_.push_back({.batch = std::move(batch), .search = std::move(search)});
  SubmitNext();
}

void RepeatedBatches::SubmitNext() {
  while (!queue_.empty() && queue_.front().search && queue_.front().batch.call->answered()) {
    bytes_ -= CostOfRepetition(queue_.front().batch);
    queue_.pop_front();
  }
  if (queue_.empty()) return;
  std::optional<OriginalSearch> search = std::exchange(queue_.front().search, std::nullopt);
  if (!search) return;
  if (context_.checker == nullptr) {
    context_.checker = std::make_shared<DuplicateChecker>(context_.shard);
  }
  const std::weak_ptr<bool> alive = life_;
  const auto read = [this, alive](OriginalSearch::Read what, Callback<Result<LogExcerpt>> done) {
    if (alive.expired()) return done(Error{ErrorCode::kShuttingDown, "the partition is gone"});
    Read(what, std::move(done));
  };
  const auto done = [this, alive](const Result<DuplicateFinding>& finding) {
    if (!alive.expired()) OnChecked(finding);
  };
  const RepeatedBatch& batch = queue_.front().batch;
  context_.checker->Submit({.batch = batch.bytes,
                            .search = std::move(*search),
                            .transaction_first_offset = batch.transaction_first_offset,
                            .shard = &context_.shard,
                            .read = read,
                            .done = done});
}

void RepeatedBatches::Read(OriginalSearch::Read read, Callback<Result<LogExcerpt>> done) {
  auto on_read = [this, alive = std::weak_ptr<bool>(life_),
                  done = std::move(done)](Result<std::vector<raft::Entry>> entries) mutable {
    if (alive.expired()) return done(Error{ErrorCode::kShuttingDown, "the partition is gone"});
    // Only a leader's log is sure to lack no records but the deleted ones.
    if (!context_.replica->IsReadyLeader()) {
      return done(Error{ErrorCode::kNotLeader, "this node no longer leads the partition"});
    }
    const int64_t log_start_offset = context_.state.local_start_offset();
    if (entries.ok()) return done(LogExcerpt{*std::move(entries), log_start_offset});
    if (entries.error().code != ErrorCode::kOffsetOutOfRange) return done(entries.error());
    done(LogExcerpt{{}, log_start_offset});
  };
  const int64_t offset = std::max(read.offset, context_.state.local_start_offset());
  if (offset >= context_.state.high_watermark()) return on_read(std::vector<raft::Entry>());
  context_.replica->ReadOffset(offset, read.max_bytes, std::move(on_read));
}

void RepeatedBatches::OnChecked(const Result<DuplicateFinding>& finding) {
  const RepeatedBatch batch = std::move(queue_.front().batch);
  queue_.pop_front();
  SubmitNext();
  if (!finding.ok()) return Answer(batch, NotCompared(finding.error().message));
  Answer(batch, AnswerFor(batch, *finding));
}

Result<ProduceResult> RepeatedBatches::AnswerFor(const RepeatedBatch& batch,
                                                 DuplicateFinding finding) {
  switch (finding) {
    case DuplicateFinding::kSameRecords: break;
    case DuplicateFinding::kOtherRecords:
      return Refusal(kSequenceReused, batch.producer, "belongs to other records",
                     "nothing was written; take a new producer id or epoch, and start at 0");
    case DuplicateFinding::kEndedTransaction:
      return Refusal(kSequenceReused, batch.producer, "belongs to a transaction that has ended",
                     "nothing was written; abort this transaction, and take a new epoch");
    case DuplicateFinding::kNotFound:
      // A remembered batch is missing only if it was trimmed or compacted, which must not make an
      // honest retry fail.
      if (batch.answer_if_equal.ok()) break;
      return Refusal(kSequenceUnverifiable, batch.producer, "is too old to compare its records",
                     "they may have been written before; go on with a new producer id");
  }
  return batch.answer_if_equal;
}

/// Also reports it to the operator.
Error RepeatedBatches::Refusal(ErrorCode code, const ProducerBatch& batch, std::string_view reason,
                               std::string_view consequence) {
  troubles::Note(code == kSequenceReused ? kSequencesReused : kSequencesUnverifiable);
  if (const int64_t now_us = context_.shard.NowUs(); now_us >= next_log_line_us_) {
    next_log_line_us_ = now_us + LogRateLimiter::kMinuteUs;
    log::Info(
        "refused a batch topic={} partition={} producer={} epoch={} reason=\"sequence {} {}\"",
        context_.where.topic, context_.where.partition, batch.producer_id, batch.epoch,
        batch.sequence, reason);
  }
  return {code, fmt::format("producer {} epoch {} repeats sequence {}, which {}: {}",
                            batch.producer_id, batch.epoch, batch.sequence, reason, consequence)};
}

void RepeatedBatches::Answer(const RepeatedBatch& batch, Result<ProduceResult> answer) {
  bytes_ -= CostOfRepetition(batch);
  batch.call->Answer(std::move(answer));
}

}  // namespace jangada::server
