#include "server/partition/queues/courier.h"

#include <algorithm>
#include <utility>

#include "server/partition/sequence_errors.h"

namespace jangada::server::queues {
namespace {

constexpr size_t kMostLetters = 1'000;
/// They travel beside the votes, so only a single letter may be larger.
constexpr size_t kMostLettersBytes = 256 << 10;
constexpr int32_t kLastSequence = 1 << 30;
constexpr int64_t kFirstPauseUs = 20'000;
constexpr int kMostPauseDoublings = 6;
constexpr int kFailuresUntilHindrance = 8;

/// No other batch ever has these sequence numbers, so a target that knows them has this one.
bool IsWritten(const Status& sent) {
  if (sent.ok()) return true;
  const ErrorCode code = sent.error().code;
  return code == ErrorCode::kDuplicateSequence || code == kSequenceReused ||
         code == kSequenceUnverifiable;
}

/// The target would refuse the same batch for ever.
bool NeedsNewDispatch(ErrorCode code) {
  return code == ErrorCode::kUnknownProducer || code == ErrorCode::kOutOfOrderSequence ||
         code == ErrorCode::kProducerFenced || code == ErrorCode::kInvalidArgument ||
         code == ErrorCode::kRecordTooLarge;
}

size_t MaxBatchBytesOf(const TopicInfo* topic) {
  const auto config = topic == nullptr ? TopicConfig() : ParseTopicConfig(topic->configs);
  return static_cast<size_t>((config.ok() ? *config : TopicConfig()).max_message_bytes);
}

}  // namespace

std::string Courier::hindrance() const {
  return failures_ >= kFailuresUntilHindrance ? last_failure_ : "";
}

Result<Courier::Target> Courier::FindTarget() const {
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

/// Its target is deleted, or fails and is no longer the queue's.
bool Courier::IsDispatchOutdated() const {
  const ClusterMetadataPtr metadata = core_.host().metadata();
  if (!dispatch_ || dispatch_->target.value() >= metadata->next_group) return false;
  const auto topic = metadata->FindTopicOfGroup(dispatch_->target);
  return topic == nullptr || topic->deleted_at_ms ||
         (failures_ >= kFailuresUntilHindrance && topic->name != core_.config.dead_letter_topic);
}

void Courier::Look() {
  if (is_busy_) return;
  if (IsDispatchOutdated()) EndDispatch();
  if (dispatch_) {
    const auto topic = core_.host().metadata()->FindTopicOfGroup(dispatch_->target);
    target_ = {dispatch_->target, MaxBatchBytesOf(topic.get())};
    copies_records_ = dispatch_->copies_records;
    return Begin(dispatch_->offsets);
  }
  while (core_.config.dead_letter_topic.empty() && core_.table.runs(Phase::kCondemned) > 0) {
    core_.table.Bury(core_.table.First(Phase::kCondemned)->offsets);
  }
  if (core_.table.runs(Phase::kCondemned) == 0) {
    failures_ = 0;
    return;
  }
  const Result<Target> target = FindTarget();
  if (!target.ok()) return Pause(target.error());
  target_ = *target;
  copies_records_ = core_.config.copies_dead_records;
  Begin(core_.table.Condemned(kMostLetters));
}

// ---- copying ----

void Courier::Begin(const std::vector<int64_t>& offsets) {
  is_busy_ = true;
  records_.clear();
  copied_ = 0;
  for (const int64_t offset : offsets) {
    for (const DeliveryTable::Run& run : core_.table.Within({offset, offset + 1})) {
      if (run.value.phase != Phase::kCondemned) continue;
      records_.push_back({offset, {.deliveries = run.value.deliveries, .doom = run.value.doom}});
    }
  }
  if (records_.size() == offsets.size() && !offsets.empty()) return CopyNext();
  EndDispatch();
  Pause({ErrorCode::kDataCorrupt, "an operator has given up a command of the queue"});
}

/// A new dispatch ends where its batch is full. One from the log has all its records.
void Courier::CopyNext() {
  const int64_t log_start_offset = core_.partition.state().log_start_offset();
  for (; copied_ < records_.size(); ++copied_) {
    if (copies_records_ && records_[copied_].offset >= log_start_offset) break;
    if (copies_records_) records_[copied_].copy = DeadRecord::Copy::kGone;
  }
  const LetterHead its_head = head();
  size_t bytes = 0;
  for (size_t i = 0; i < copied_ && !dispatch_; ++i) {
    bytes += LetterBytes(its_head, records_[i]);
    if (i == 0 || bytes <= std::min(kMostLettersBytes, target_.max_batch_bytes)) continue;
    records_.resize(i);
    copied_ = i;
  }
  if (copied_ == records_.size()) return dispatch_ ? Send() : Log();
  // In a later turn: the reads may all be answered at once.
  core_.executor().Post(core_.IfAlive([this] {
    core_.read({.offset = records_[copied_].offset, .max_bytes = 1},
               core_.IfAlive([this](Result<FetchResult> read) { OnRead(std::move(read)); }));
  }));
}

void Courier::OnRead(Result<FetchResult> read) {
  if (records_[copied_].offset < core_.partition.state().log_start_offset()) return CopyNext();
  if (!read.ok()) return Pause(read.error());
  if (read->batches.empty()) return Pause({ErrorCode::kUnavailable, "the log is being rewritten"});
  const size_t overhead = LetterBytes(head(), {});
  auto copy = [batch = std::move(read->batches.front()),
               wanted =
                   std::vector(records_.begin() + static_cast<ptrdiff_t>(copied_), records_.end()),
               most = target_.max_batch_bytes - std::min(overhead, target_.max_batch_bytes)] {
    return CopyDeadRecords(batch, wanted, most, kMostLettersBytes);
  };
  RunAside(core_.partition.options().workers, core_.turn, core_.executor(), std::move(copy),
           core_.IfAlive(
               [this](Result<std::vector<DeadRecord>> copied) { OnCopied(std::move(copied)); }));
}

void Courier::OnCopied(Result<std::vector<DeadRecord>> copied) {
  if (!copied.ok()) return Pause(copied.error());
  for (DeadRecord& dead : *copied) records_[copied_++] = std::move(dead);
  CopyNext();
}

// ---- sending ----

void Courier::Log() {
  if (!producer_ || producer_->target != target_.group || producer_->sequence > kLastSequence) {
    return core_.host().AllotProducerId(core_.partition.group(),
                                        core_.IfAlive([this](const Result<int64_t>& id) {
                                          if (!id.ok()) return Pause(id.error());
                                          producer_ = {*id, 0, target_.group};
                                          Log();
                                        }));
  }
  Dispatch dispatch{.target = target_.group,
                    .producer_id = producer_->id,
                    .sequence = producer_->sequence,
                    .date_ms = core_.partition.context().DateMs(),
                    .copies_records = copies_records_,
                    .offsets = {}};
  for (const DeadRecord& dead : records_) dispatch.offsets.push_back(dead.offset);
  producer_->sequence += static_cast<int32_t>(records_.size());
  journal_.Amend().dispatch = dispatch_ = std::move(dispatch);
  journal_.Await(core_.IfAlive(
      [this](const Status& logged) { logged.ok() ? Send() : Pause(logged.error()); }));
}

void Courier::Send() {
  if (!dispatch_ || core_.applied().dispatch != dispatch_) {
    return Pause({ErrorCode::kTimeout, "the partition commits nothing at present"});
  }
  Result<Bytes> batch = BuildLetters(head(), *dispatch_, records_);
  if (!batch.ok()) return Pause(batch.error());
  core_.host().SendLetters(core_.partition.group(), target_.group, *std::move(batch),
                           core_.IfAlive([this](const Status& sent) { OnSent(sent); }));
}

void Courier::OnSent(const Status& sent) {
  if (!IsWritten(sent)) {
    if (NeedsNewDispatch(sent.error().code)) {
      EndDispatch();
      producer_.reset();
    }
    return Pause(sent.error());
  }
  for (const DeadRecord& dead : std::exchange(records_, {})) {
    core_.table.Bury({dead.offset, dead.offset + 1});
  }
  EndDispatch();
  failures_ = 0;
  is_busy_ = false;
}

void Courier::EndDispatch() {
  dispatch_.reset();
  SettleQueue& command = journal_.Amend();
  command.ends_dispatch = true;
  command.dispatch.reset();
  core_.on_change();
}

void Courier::Pause(const Error& why) {
  is_busy_ = true;
  records_.clear();
  last_failure_ = why.message;
  const int64_t pause_us = kFirstPauseUs << std::min(failures_, kMostPauseDoublings);
  failures_ = std::min(failures_ + 1, kFailuresUntilHindrance);
  pause_timer_ = core_.executor().After(pause_us, [this] {
    is_busy_ = false;
    core_.on_change();
  });
}

}  // namespace jangada::server::queues
