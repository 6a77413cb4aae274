#include "server/partition/queues/dead_letter_writer.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "server/partition/sequence_errors.h"

namespace jangada::server::queues {
namespace {

constexpr size_t kMostLetters = 1'000;
/// A batch shares its connection with Raft's votes, so only a single dead letter may be larger.
constexpr size_t kMostLettersBytes = 256 << 10;
constexpr int32_t kLastSequence = 1 << 30;
constexpr int64_t kFirstPauseUs = 20'000;
constexpr int64_t kLongestPauseUs = 1'280'000;
constexpr int kFailuresUntilStalled = 8;

/// No other batch ever uses these sequence numbers, so a target that has seen them has this batch.
bool IsWritten(const Status& sent) {
  if (sent.ok()) return true;
  const ErrorCode code = sent.error().code;
  return code == ErrorCode::kDuplicateSequence || code == kSequenceReused ||
         code == kSequenceUnverifiable;
}

/// The target would refuse the same batch for ever.
bool NeedsNewBatch(ErrorCode code) {
  return code == ErrorCode::kUnknownProducer || code == ErrorCode::kOutOfOrderSequence ||
         code == ErrorCode::kProducerFenced || code == ErrorCode::kInvalidArgument ||
         code == ErrorCode::kRecordTooLarge;
}

size_t MaxBatchBytesOf(const TopicInfo* topic) {
  const auto config = topic == nullptr ? TopicConfig() : ParseTopicConfig(topic->configs);
  return static_cast<size_t>((config.ok() ? *config : TopicConfig()).max_message_bytes);
}

}  // namespace

DeadLetterWriter::DeadLetterWriter(QueueCore& core, SettleJournal& journal)
    : core_(core),
      journal_(journal),
      logged_batch_(core.applied().dead_letter_batch),
      backoff_(kFirstPauseUs, kLongestPauseUs) {}

std::string DeadLetterWriter::stall_reason() const {
  return backoff_.failures() >= kFailuresUntilStalled ? last_failure_ : "";
}

Result<DeadLetterWriter::Target> DeadLetterWriter::FindTarget() const {
  const std::string& name = core_.config.dead_letter_topic;
  const ClusterMetadataPtr metadata = core_.host().metadata();
  const auto topic = metadata->FindTopic(name);
  if (topic == nullptr) {
    return Error{ErrorCode::kUnknownTopic, "there is no topic '" + name + "'; create it"};
  }
  if (CleanupPolicyOf(topic->configs).compacts) {
    return Error{ErrorCode::kFailedPrecondition,
                 "topic '" + name + "' is compacted; set cleanup.policy=delete"};
  }
  const auto queue = FindQueue(*metadata, core_.applied().name);
  if (queue != nullptr && queue->topics.contains(KeyOf(*topic))) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the queue reads topic '" + name + "', so its letters would circle; name another"};
  }
  const auto place = static_cast<size_t>(core_.partition.where().partition);
  return Target{topic->partitions[place % topic->partitions.size()].group,
                MaxBatchBytesOf(topic.get())};
}

/// True if the batch's target topic is deleted, or keeps failing and is no longer the queue's
/// dead-letter topic.
bool DeadLetterWriter::IsBatchOutdated() const {
  const ClusterMetadataPtr metadata = core_.host().metadata();
  if (!logged_batch_ || logged_batch_->target.value() >= metadata->next_group) return false;
  const auto topic = metadata->FindTopicOfGroup(logged_batch_->target);
  return topic == nullptr || topic->deleted_at_ms ||
         (backoff_.failures() >= kFailuresUntilStalled &&
          topic->name != core_.config.dead_letter_topic);
}

Status DeadLetterWriter::Admit(GroupId target) const {
  LetterGate* gate = core_.partition.options().letter_gate;
  const auto topic = core_.host().metadata()->FindTopicOfGroup(target);
  if (gate == nullptr || core_.letter_writer.empty()) return {};
  if (topic == nullptr)
    return Error{ErrorCode::kUnavailable, "this node does not know their topic yet"};
  return gate->Admit(core_.letter_writer, topic->name);
}

void DeadLetterWriter::Poll() {
  if (writing_.is_set() || backoff_timer_.is_pending()) return;
  if (IsBatchOutdated()) EndBatch();
  if (logged_batch_) {
    const auto topic = core_.host().metadata()->FindTopicOfGroup(logged_batch_->target);
    target_ = {logged_batch_->target, MaxBatchBytesOf(topic.get())};
    copies_records_ = logged_batch_->copies_records;
    return WriteBatch(logged_batch_->offsets);
  }
  while (core_.config.dead_letter_topic.empty() && core_.table.runs(RecordState::kArchiving) > 0) {
    core_.table.Archive(core_.table.First(RecordState::kArchiving)->offsets);
  }
  if (core_.table.runs(RecordState::kArchiving) == 0) return backoff_.Reset();
  const Result<Target> target = FindTarget();
  if (!target.ok()) return BackOff(target.error());
  target_ = *target;
  copies_records_ = core_.config.copies_dead_records;
  WriteBatch(core_.table.ArchivingOffsets(kMostLetters));
}

void DeadLetterWriter::WriteBatch(const std::vector<int64_t>& offsets) {
  Steps()
      .While(core_.lifetime().watch())
      .Then([this](const Next& next) { next(Admit(target_.group)); })
      .Then([this, offsets](const Next& next) { next(CollectRecords(offsets)); })
      .Then([this](const Next& next) { CopyRecords(next); })
      .Then([this](const Next& next) { logged_batch_ ? next() : EnsureProducer(next); })
      .Then([this](const Next& next) { logged_batch_ ? next() : LogBatch(next); })
      .Then([this](const Next& next) { SendBatch(next); })
      .Run([this, hold = writing_.Set()](const Status& written) {
        hold.Release();
        written.ok() ? backoff_.Reset() : BackOff(written.error());
      });
}

// ---- copying ----

Status DeadLetterWriter::CollectRecords(const std::vector<int64_t>& offsets) {
  records_.clear();
  copied_ = 0;
  for (const int64_t offset : offsets) {
    for (const DeliveryTable::Run& run : core_.table.Within({offset, offset + 1})) {
      if (run.value.state != RecordState::kArchiving) continue;
      records_.push_back({offset,
                          {.delivery_count = run.value.delivery_count,
                           .dead_letter_reason = run.value.dead_letter_reason},
                          run.value.reason});
    }
  }
  if (records_.size() == offsets.size() && !offsets.empty()) return {};
  EndBatch();
  return Error{ErrorCode::kDataCorrupt, "an operator has given up a command of the queue"};
}

/// A new batch is cut off where it is full. A batch that is already logged keeps all its records.
void DeadLetterWriter::CopyRecords(const Next& next) {
  const int64_t log_start_offset = core_.partition.state().log_start_offset();
  for (; copied_ < records_.size(); ++copied_) {
    if (copies_records_ && records_[copied_].offset >= log_start_offset) break;
    if (copies_records_) records_[copied_].copy = DeadRecord::Copy::kGone;
  }
  const DeadLetterOrigin its_origin = origin();
  size_t bytes = 0;
  for (size_t i = 0; i < copied_ && !logged_batch_; ++i) {
    bytes += DeadLetterBytes(its_origin, records_[i]);
    if (i == 0 || bytes <= std::min(kMostLettersBytes, target_.max_batch_bytes)) continue;
    records_.resize(i);
    copied_ = i;
  }
  if (copied_ == records_.size()) return next();
  // The read begins in a later turn: reads that complete at once would otherwise recurse.
  auto on_read = core_.lifetime().Guard(
      [this, next](Result<FetchResult> read) { CopyFrom(std::move(read), next); });
  core_.executor().Post(core_.lifetime().Guard([this, on_read] {
    core_.read({.offset = records_[copied_].offset, .max_bytes = 1}, on_read);
  }));
}

void DeadLetterWriter::CopyFrom(Result<FetchResult> read, const Next& next) {
  if (records_[copied_].offset < core_.partition.state().log_start_offset()) {
    return CopyRecords(next);
  }
  if (!read.ok()) return next(read.error());
  if (read->batches.empty()) {
    return next(Error{ErrorCode::kUnavailable, "the log is being rewritten"});
  }
  const size_t overhead = DeadLetterBytes(origin(), {});
  auto copy = [batch = std::move(read->batches.front()),
               wanted =
                   std::vector(records_.begin() + static_cast<ptrdiff_t>(copied_), records_.end()),
               most = target_.max_batch_bytes - std::min(overhead, target_.max_batch_bytes)] {
    return CopyDeadRecords(batch, wanted, most, kMostLettersBytes);
  };
  const auto on_copied = [this, next](Result<std::vector<DeadRecord>> copied) {
    if (!copied.ok()) return next(copied.error());
    for (DeadRecord& dead : *copied) records_[copied_++] = std::move(dead);
    CopyRecords(next);
  };
  RunAside(core_.partition.options().workers, core_.caller_key, core_.executor(), std::move(copy),
           core_.lifetime().Guard(on_copied));
}

// ---- sending ----

void DeadLetterWriter::EnsureProducer(const Next& next) {
  if (producer_ && producer_->target == target_.group && producer_->sequence <= kLastSequence) {
    return next();
  }
  const auto on_allocated = [this, next](const Result<int64_t>& id) {
    if (!id.ok()) return next(id.error());
    producer_ = {*id, 0, target_.group};
    next();
  };
  core_.host().AllocateProducerId(core_.partition.group(), core_.lifetime().Guard(on_allocated));
}

void DeadLetterWriter::LogBatch(const Next& next) {
  CHECK(producer_.has_value());
  DeadLetterBatch batch{.target = target_.group,
                        .producer_id = producer_->id,
                        .sequence = producer_->sequence,
                        .date_ms = core_.partition.context().DateMs(),
                        .copies_records = copies_records_,
                        .offsets = {}};
  for (const DeadRecord& dead : records_) batch.offsets.push_back(dead.offset);
  producer_->sequence += static_cast<int32_t>(records_.size());
  journal_.Amend().dead_letter_batch = logged_batch_ = std::move(batch);
  journal_.Await(next);
}

void DeadLetterWriter::SendBatch(const Next& next) {
  if (!logged_batch_ || core_.applied().dead_letter_batch != logged_batch_) {
    return next(Error{ErrorCode::kTimeout, "the partition commits nothing at present"});
  }
  Result<Bytes> batch = BuildDeadLetters(origin(), *logged_batch_, records_);
  if (!batch.ok()) return next(batch.error());
  const auto on_sent = [this, next, bytes = batch->size()](const Status& sent) {
    LetterGate* gate = core_.partition.options().letter_gate;
    if (gate != nullptr && IsWritten(sent) && !core_.letter_writer.empty())
      gate->Charge(core_.letter_writer, bytes);
    next(OnSent(sent));
  };
  core_.host().SendDeadLetters(core_.partition.group(), target_.group, *std::move(batch),
                               core_.lifetime().Guard(on_sent));
}

Status DeadLetterWriter::OnSent(const Status& sent) {
  if (!IsWritten(sent)) {
    if (NeedsNewBatch(sent.error().code)) {
      EndBatch();
      producer_.reset();
    }
    return sent;
  }
  for (const DeadRecord& dead : std::exchange(records_, {})) {
    core_.table.Archive({dead.offset, dead.offset + 1});
  }
  EndBatch();
  return {};
}

void DeadLetterWriter::EndBatch() {
  logged_batch_.reset();
  SettleQueue& command = journal_.Amend();
  command.ends_dead_letter_batch = true;
  command.dead_letter_batch.reset();
  core_.on_change();
}

void DeadLetterWriter::BackOff(const Error& why) {
  records_.clear();
  last_failure_ = why.message;
  backoff_timer_.Start(backoff_.NextUs(), [this] { core_.on_change(); });
}

}  // namespace jangada::server::queues
