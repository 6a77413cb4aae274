#include "client/producer/partition_queue.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>

#include "client/producer/batch_fit.h"

namespace jangada::client {
namespace {

constexpr int64_t kNever = std::numeric_limits<int64_t>::max();

/// Sequences wrap to 0 after 2^31 - 1, as Kafka's do.
int32_t AdvanceSequence(int32_t sequence, int32_t count) {
  return static_cast<int32_t>((static_cast<uint32_t>(sequence) + static_cast<uint32_t>(count)) &
                              0x7fffffffU);
}

/// Then full batches are tried again, since the topic's limit may have been raised.
constexpr int64_t kLearntLimitUs = 60'000'000;

/// The node has refused the batch for what it holds.
bool IsAboutRecords(ErrorCode code) {
  return code == ErrorCode::kRecordTooLarge || code == ErrorCode::kInvalidArgument ||
         code == ErrorCode::kCorruptRecord;
}

}  // namespace

size_t PartitionQueue::RecordsLimit() const {
  const size_t limit = std::min(options_.batch_bytes, learnt_limit_);
  if (options_.max_batch_bytes <= storage::kBatchHeaderSize) return limit;
  return std::min(limit, options_.max_batch_bytes - storage::kBatchHeaderSize);
}

/// One large record must not make a batch larger than a topic takes.
bool PartitionQueue::HasRoomFor(size_t charged_bytes) const {
  return has_open_batch() &&
         batches_.back().builder.records_bytes() + charged_bytes <= RecordsLimit();
}

void PartitionQueue::Add(const storage::Record& record, QueuedRecord queued, int64_t now_us,
                         int64_t expires_us) {
  if (has_open_batch() && !HasRoomFor(queued.charged_bytes)) Encode(&batches_.back());
  if (!has_open_batch()) {
    // Likely as much as the batch before, and only while that one counts towards the buffer.
    const size_t likely_bytes = batches_.empty() ? 0 : batches_.back().charged_bytes;
    Batch& batch = batches_.emplace_back(options_.compression);
    batch.builder.Reserve(std::min(likely_bytes, RecordsLimit()));
    batch.opened_us = now_us;
    batch.expires_us = expires_us;
  }
  Batch& batch = batches_.back();
  Append(&batch, record, std::move(queued));
  if (batch.builder.records_bytes() >= RecordsLimit()) {
    Encode(&batch);
    Settle();
  }
}

void PartitionQueue::Append(Batch* batch, const storage::Record& record, QueuedRecord queued) {
  batch->builder.Add(record);
  ++batch->count;
  batch->charged_bytes += queued.charged_bytes;
  batch->records.push_back(std::move(queued));
}

void PartitionQueue::Flush() {
  if (has_open_batch()) flushing_ = true;
}

void PartitionQueue::SetIdentity(const ProducerIdentity& identity) {
  CHECK(!identity_.has_value());
  identity_ = identity;
  next_sequence_ = 0;
}

void PartitionQueue::BeginTransaction() {
  CHECK(batches_.empty());
  identity_.reset();
  stopped_ = false;
  retry_at_us_ = 0;
  backoff_.Reset();
  last_error_ = {};
}

bool PartitionQueue::Encode(Batch* batch) {
  if (batch == &batches_.back()) flushing_ = false;
  if (transactional_) batch->builder.SetTransactional();
  batch->records_bytes = batch->builder.records_bytes();
  Result<std::string> built = std::move(batch->builder).Finish();
  batch->state = State::kWaiting;
  if (!built.ok()) {
    GiveUp(batch, built.error());
    return false;
  }
  batch->unsent = std::move(built).value();
  const size_t limit = options_.max_batch_bytes;
  if (limit == 0 || batch->unsent.size() <= limit) return true;
  // What fits in no form goes as it is: the limit may have been raised, and else the node says so.
  const auto records = storage::DecodeRecords(batch->unsent, 0, limit * kMostExpansion);
  if (!records.ok()) return true;
  if (const auto fitted = BatchWithin(limit, *records, transactional_)) {
    fitted->ToString().swap(batch->unsent);  // which frees the larger one
  }
  return true;
}

void PartitionQueue::Number(Batch* batch) {
  batch->numbered = true;
  // Bytes that were sent may still be with gRPC.
  std::string bytes = batch->encoded.empty() ? std::move(batch->unsent) : batch->encoded.ToString();
  if (options_.idempotent) {
    bytes = storage::WithProducer(std::move(bytes), identity_->producer_id, identity_->epoch,
                                  next_sequence_);
    next_sequence_ = AdvanceSequence(next_sequence_, batch->count);
  }
  batch->encoded = Bytes(std::move(bytes));
}

/// REQUIRES: it is encoded.
std::vector<storage::Record> PartitionQueue::RecordsOf(const Batch& batch) {
  const std::string_view bytes =
      batch.encoded.empty() ? std::string_view(batch.unsent) : batch.encoded.view();
  return storage::DecodeRecords(bytes, 0, storage::kBatchHeaderSize + batch.records_bytes).value();
}

/// The log recognizes a retry only as the batch that it has stored.
bool PartitionQueue::MaySplit(const Batch& batch) {
  return batch.state == State::kWaiting && batch.count > 1 && !batch.maybe_written;
}

void PartitionQueue::Split(size_t index) {
  Batch whole = std::exchange(batches_[index], Batch(options_.compression));
  batches_.emplace(batches_.begin() + static_cast<ptrdiff_t>(index), options_.compression);
  const std::vector<storage::Record> records = RecordsOf(whole);
  for (size_t i = 0; i < records.size(); ++i) {
    Append(&batches_[i < records.size() / 2 ? index : index + 1], records[i],
           std::move(whole.records[i]));
  }
  int32_t records_before = 0;
  for (Batch* half : {&batches_[index], &batches_[index + 1]}) {
    half->expires_us = whole.expires_us;
    half->numbered = whole.numbered && options_.idempotent;
    if (Encode(half) && half->numbered) {
      const storage::BatchHeader header = storage::ReadBatchHeader(whole.encoded.view()).value();
      half->encoded = Bytes(
          storage::WithProducer(std::move(half->unsent), header.producer_id, header.producer_epoch,
                                AdvanceSequence(header.base_sequence, records_before)));
    }
    records_before += half->count;
  }
}

bool PartitionQueue::SplitRefused(const Batch& batch, const Error& refusal, int64_t now_us) {
  if (!MaySplit(batch) || refusal.reason == ErrorReason::kEveryRecordRefused) return false;
  if (refusal.code == ErrorCode::kRecordTooLarge) {
    learnt_limit_ = std::min(learnt_limit_, batch.records_bytes / 2);
    learnt_until_us_ = now_us + kLearntLimitUs;
  } else if (transactional_) {
    return false;  // the bad record would fail the transaction all the same
  }
  probing_ = true;
  size_t index = 0;
  while (&batches_[index] != &batch) ++index;
  Split(index);
  return true;
}

bool PartitionQueue::ReadyToSend(const Batch& batch, int64_t now_us) const {
  if (batch.state == State::kWaiting) return true;
  return batch.state == State::kOpen &&
         (flushing_ || now_us - batch.opened_us >= options_.linger_ms * 1000);
}

std::optional<PartitionQueue::Try> PartitionQueue::Next(int64_t now_us) {
  const int max_in_flight = options_.idempotent && !probing_ ? options_.max_in_flight : 1;
  if (draining_ || needs_identity() || in_flight_ >= max_in_flight || now_us < retry_at_us_) {
    return std::nullopt;
  }
  if (now_us >= learnt_until_us_) learnt_limit_ = SIZE_MAX;
  for (size_t i = 0; i < batches_.size(); ++i) {
    while (batches_[i].records_bytes > learnt_limit_ && MaySplit(batches_[i])) Split(i);
    Batch& batch = batches_[i];
    if (stopped_ || (options_.stop_at_failure && !batch.outcome.ok())) return std::nullopt;
    if (batch.state == State::kInFlight || batch.state == State::kDone) continue;
    if (!ReadyToSend(batch, now_us)) return std::nullopt;
    if (batch.state == State::kOpen && !Encode(&batch)) {
      Settle();
      return std::nullopt;
    }
    if (!batch.numbered) Number(&batch);
    batch.state = State::kInFlight;
    batch.number = ++last_number_;
    ++in_flight_;
    const int64_t left_ms = (batch.expires_us - now_us) / 1000;
    return Try{batch.number, batch.encoded,
               std::clamp<int64_t>(left_ms, 1, options_.try_timeout_ms)};
  }
  return std::nullopt;
}

PartitionQueue::Batch* PartitionQueue::FindInFlight(int64_t number) {
  for (Batch& batch : batches_) {
    if (batch.state == State::kInFlight && batch.number == number) return &batch;
  }
  return nullptr;
}

void PartitionQueue::OnAck(int64_t number, const ProduceAck& ack) {
  Batch* batch = FindInFlight(number);
  if (batch == nullptr) return;  // given up meanwhile
  --in_flight_;
  backoff_.Reset();
  batch->state = State::kDone;
  batch->outcome = ack.base_offset;
  unused_sequence_.reset();  // a log that has forgotten the producer takes any sequence
  probing_ = false;
  Settle();
}

bool PartitionQueue::IsOldestUnfinished(const Batch& batch) const {
  for (const Batch& other : batches_) {
    if (&other == &batch) return true;
    if (other.state != State::kDone) return false;
  }
  return false;
}

std::optional<Error> PartitionQueue::Verdict(const Batch& batch, const Failure& failure) {
  const ErrorCode code = failure.error.code;
  if (code == ErrorCode::kOutOfOrderSequence || code == ErrorCode::kUnknownProducer) {
    // Behind a batch that failed this is only its echo, and says that this one was not written.
    if (!IsOldestUnfinished(batch) || renumber_) return std::nullopt;
    if (batch.maybe_written || transactional_) return failure.error;
    renumber_ = true;  // the log forgot us; surely nothing of this batch is in it
    return std::nullopt;
  }
  // To give it up now would take the sequences from older batches that must be sent again.
  if (IsAboutRecords(code) && !IsOldestUnfinished(batch)) return std::nullopt;
  if (failure.fate_unknown && !options_.idempotent) return failure.error;
  if (failure.retriable || failure.disconnected) return std::nullopt;
  return failure.error;
}

/// Whatever the last try met: a batch that may be in the log must not fail with a code that says it
/// is not.
Error PartitionQueue::FateUnknown(const Error& error) {
  if (error.code == ErrorCode::kTimeout) return error;
  return {ErrorCode::kTimeout, error.message + "; the record may have been written"};
}

void PartitionQueue::OnFailure(int64_t number, const Failure& failure, int64_t now_us) {
  Batch* batch = FindInFlight(number);
  if (batch == nullptr) return;
  --in_flight_;
  if (failure.error.code == ErrorCode::kDuplicateSequence) {  // written, too long ago to know where
    batch->state = State::kDone;
    unused_sequence_.reset();
    Settle();
    return;
  }
  batch->state = State::kWaiting;
  const std::optional<Error> final_error = Verdict(*batch, failure);
  batch->maybe_written = batch->maybe_written || failure.fate_unknown;
  last_error_ = failure.error;
  // It speaks of "this node".
  if (last_error_.code == ErrorCode::kDiskFull) last_error_.message.insert(0, leader_ + ": ");
  draining_ = true;
  if (!final_error.has_value()) {
    RetryLater(now_us);
  } else if (batch->maybe_written || !IsAboutRecords(final_error->code)) {
    GiveUp(batch, batch->maybe_written ? FateUnknown(*final_error) : *final_error);
  } else if (!SplitRefused(*batch, *final_error, now_us)) {
    GiveUpRefused(batch, *final_error);
  }
  Settle();
}

void PartitionQueue::RetryLater(int64_t now_us) {
  if (now_us < retry_at_us_) return;  // one failure, several batches
  retry_at_us_ = now_us + backoff_.NextUs();
}

void PartitionQueue::SetLeader(const std::string& address) {
  if (leader_ == address) return;
  leader_ = address;
  // Not to nothing: two nodes may name each other.
  retry_at_us_ -= std::max<int64_t>(backoff_.last_us() - options_.retry_backoff_ms * 1000, 0);
  backoff_.Reset();
}

void PartitionQueue::SetThrottledUs(int64_t total_us) {
  const int64_t more_us = total_us - std::exchange(throttled_us_, total_us);
  if (more_us == 0) return;
  for (Batch& batch : batches_) batch.expires_us += more_us;
}

void PartitionQueue::Expire(int64_t now_us) {
  for (Batch& batch : batches_) {
    if (batch.state == State::kDone) continue;
    if (batch.state == State::kInFlight || now_us < batch.expires_us) break;
    std::string what = "the record was not acknowledged within " +
                       std::to_string(options_.delivery_timeout_ms) + " ms";
    if (!last_error_.message.empty()) what += " (last: " + last_error_.message + ")";
    if (batch.maybe_written) {
      GiveUp(&batch, {ErrorCode::kTimeout, what + "; it may have been written"});
    } else {
      GiveUp(&batch, {ErrorCode::kUnavailable, what + "; it was not written"});
    }
  }
  Settle();
}

void PartitionQueue::GiveUpWaiting(const Error& why) {
  for (Batch& batch : batches_) {
    if (batch.state == State::kDone) continue;
    if (batch.state == State::kInFlight) break;  // the rest once it is answered
    GiveUp(&batch, batch.maybe_written ? FateUnknown(why) : why);
  }
  Settle();
}

void PartitionQueue::GiveUp(Batch* batch, Error error) {
  renumber_ = renumber_ || (options_.idempotent && batch->numbered);
  if (batch->maybe_written) unused_sequence_.reset();
  if (batch == &batches_.back()) flushing_ = false;
  batch->state = State::kDone;
  batch->outcome = std::move(error);
}

void PartitionQueue::GiveUpRefused(Batch* batch, Error refusal) {
  const auto may_be_in_log = [](const Batch& other) {
    return other.maybe_written || other.state == State::kDone;
  };
  if (options_.idempotent && !renumber_ && std::ranges::none_of(batches_, may_be_in_log)) {
    unused_sequence_ = storage::ReadBatchHeader(batch->encoded.view()).value().base_sequence;
  }
  GiveUp(batch, std::move(refusal));
}

void PartitionQueue::Settle() {
  if (in_flight_ == 0) {
    draining_ = false;
    if (renumber_) Renumber();
  }
  while (!batches_.empty()) {
    Batch& batch = batches_.front();
    if (batch.state == State::kInFlight || (batch.state != State::kDone && !stopped_)) return;
    if (batch.state != State::kDone) {
      const Error why{ErrorCode::kFailedPrecondition, "an earlier record of the partition failed"};
      GiveUp(&batch, batch.maybe_written ? FateUnknown(why) : why);
    }
    FinishOldest();
  }
}

void PartitionQueue::FinishOldest() {
  Batch& batch = batches_.front();
  stopped_ = stopped_ || (options_.stop_at_failure && !batch.outcome.ok());
  finished_.push_back({.records = std::move(batch.records),
                       .base_offset = std::move(batch.outcome),
                       .charged_bytes = batch.charged_bytes});
  batches_.pop_front();
}

void PartitionQueue::Renumber() {
  for (Batch& batch : batches_) {
    if (batch.state == State::kWaiting && batch.numbered && batch.maybe_written) {
      GiveUp(&batch, {ErrorCode::kTimeout,
                      "an earlier record of the partition failed (" + last_error_.message +
                          ") while the outcome of this one was unknown; it may have been written"});
    }
    batch.numbered = false;
  }
  renumber_ = false;
  if (const std::optional<int32_t> unused = std::exchange(unused_sequence_, std::nullopt)) {
    next_sequence_ = *unused;
  } else {
    identity_.reset();
  }
}

void PartitionQueue::FailAll(const Error& error) {
  for (Batch& batch : batches_) {
    if (batch.state != State::kDone) GiveUp(&batch, error);
  }
  unused_sequence_.reset();  // what is under way may yet be written
  in_flight_ = 0;
  Settle();
}

std::vector<Intake::Pending> PartitionQueue::TakeUnwritten(const TopicPartition& where) {
  CHECK_EQ(in_flight_, 0);
  if (has_open_batch()) Encode(&batches_.back());
  const auto waits = [](const Batch& batch) { return batch.state == State::kWaiting; };
  std::vector<Intake::Pending> taken;
  // The log takes sequences in their order, so it lacks all that follow an unwritten batch.
  if (empty() || batches_.front().maybe_written || !std::ranges::all_of(batches_, waits)) {
    return taken;
  }
  for (Batch& batch : batches_) {
    std::vector<storage::Record> records = RecordsOf(batch);
    for (size_t i = 0; i < records.size(); ++i) {
      QueuedRecord& queued = batch.records[i];
      taken.push_back(
          {.topic = where.topic,
           .record = std::move(records[i]),
           .done = std::move(queued.done),
           .partition = queued.names_partition ? std::optional(where.partition) : std::nullopt,
           .charged_bytes = queued.charged_bytes,
           .expires_us = batch.expires_us});
    }
  }
  batches_.clear();
  Renumber();
  return taken;
}

int64_t PartitionQueue::NextDueUs(int64_t now_us) const {
  int64_t due_us = kNever;
  // What is due already waits for something else than time.
  const auto at = [&](int64_t when_us) {
    if (when_us > now_us) due_us = std::min(due_us, when_us);
  };
  for (const Batch& batch : batches_) {
    if (batch.state == State::kInFlight || batch.state == State::kDone) continue;
    at(batch.expires_us);
    at(retry_at_us_);
    if (batch.state == State::kOpen) at(batch.opened_us + options_.linger_ms * 1000);
    break;
  }
  return due_us;
}

}  // namespace jangada::client
