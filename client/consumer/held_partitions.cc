// Positions and offsets of a group member's partitions.
#include "client/consumer/held_partitions.h"

#include <algorithm>
#include <utility>

#include "jangada/client.h"

namespace jangada::client {
namespace {

/// How long a partition rests after an error.
constexpr int64_t kRestUs = 1'000'000;
/// A node answers so many offsets in one call (group.proto).
constexpr size_t kMostAskedOffsets = 10'000;

std::string Named(const TopicPartition& where) {
  return "partition " + std::to_string(where.partition) + " of '" + where.topic + "'";
}

/// The topic was deleted, or the cluster was restored. Then only the group's offsets still count.
bool VoidsPosition(const Error& error) {
  return error.code == ErrorCode::kUnknownTopic || error.code == ErrorCode::kFailedPrecondition;
}

Error NotHeld(const TopicPartition& where) {
  return {ErrorCode::kNotFound, Named(where) + " is not assigned to this consumer"};
}

}  // namespace

HeldPartitions::HeldPartitions(Client& client, const GroupConsumerOptions& options)
    : core_(client.core()),
      options_(options),
      reader_(client, options.consumer),
      news_(std::make_shared<GroupNews>(core_, options.group, reader_)) {}

HeldPartitions::~HeldPartitions() { news_->Detach(); }

// ---- coming and going ----

bool HeldPartitions::IsReadyToAdd() {
  if (options_.start.at() != OffsetQuery::At::kLatest) return true;
  if (first_topics_ == nullptr) {
    first_topics_ = std::make_shared<FirstTopics>(core_, news_);
    first_topics_->Ask(options_.topics);
  }
  return !first_topics_->is_asking();
}

void HeldPartitions::Add(const TopicPartition& where, const std::optional<GroupOffset>& committed) {
  held_[where] = {};
  if (committed) return Place(*committed);
  retry_at_us_ = 0;
}

void HeldPartitions::Drop(const TopicPartition& where) {
  if (auto dropped = held_.extract(where)) {
    KeepOrigin(where, &dropped.mapped());
    if (dropped.mapped().has_uncommitted_records) has_lost_records_ = true;
  }
  reader_.Unassign(where);
}

std::vector<TopicPartition> HeldPartitions::all() const {
  std::vector<TopicPartition> partitions;
  for (const auto& [where, partition] : held_) partitions.push_back(where);
  return partitions;
}

void HeldPartitions::Place(const GroupOffset& committed) {
  WarnIfReplaced(committed);
  Partition& partition = held_.at(committed.where);
  if (std::exchange(partition.committed, committed.offset) != committed.offset) {
    partition.sought.reset();
  }
  if (partition.sought) return Read(committed.where, &partition, Start(*partition.sought));
  if (committed.offset >= 0) {
    partition.topic_id = committed.topic_id;
    return Read(committed.where, &partition, Start::Offset(committed.offset));
  }
  if (!committed.topic_id.empty()) {
    partition.topic_id = committed.topic_id;
    const auto origin = origins_.find(committed.where);
    if (origin != origins_.end() && origin->second.topic_id != committed.topic_id) {
      origins_.erase(origin);
    }
  }
  Read(committed.where, &partition, StartWithoutOffset(committed));
}

/// The end has moved on since it was first looked up, and the beginning may be gone.
Start HeldPartitions::StartWithoutOffset(const GroupOffset& placed) const {
  if (options_.start.at() == OffsetQuery::At::kEarliest) return options_.start;
  if (first_topics_ != nullptr && first_topics_->IsYounger(placed)) return Start::Earliest();
  const auto found = origins_.find(placed.where);
  if (found == origins_.end()) return options_.start;
  return Start::Offset(found->second.offset, found->second.topic_id);
}

/// Before the reader or `partition` forgets how far it is.
void HeldPartitions::KeepOrigin(const TopicPartition& where, Partition* partition) {
  if (partition->state == State::kReading) Advance(partition, reader_.Position(where));
  if (partition->committed >= 0) {
    origins_.erase(where);
  } else if (partition->origin) {
    origins_.try_emplace(
        where,
        GroupOffset{.where = where, .offset = *partition->origin, .topic_id = partition->topic_id});
  }
}

void HeldPartitions::WarnIfReplaced(const GroupOffset& placed) {
  if (placed.topic_id.empty()) return;
  const std::string& topic = placed.where.topic;
  const std::string former = std::exchange(topic_ids_[topic], placed.topic_id);
  if (former.empty() || former == placed.topic_id) return;
  core_.Warn("topic '" + topic + "' was deleted and created again; group '" + options_.group +
             "' reads the new one");
}

void HeldPartitions::Read(const TopicPartition& where, Partition* partition, const Start& start) {
  if (!start.topic_id().empty()) partition->topic_id = start.topic_id();
  partition->state = State::kReading;
  partition->start = start;
  partition->position.reset();
  if (start.at() == OffsetQuery::At::kLatest) partition->read_at_ms = core_.loop.WallNowMs();
  Advance(partition, start.offset());
  reader_.Assign(where, start.InTopic(partition->topic_id));
  if (partition->paused) (void)reader_.Pause(where);
}

void HeldPartitions::Advance(Partition* partition, std::optional<int64_t> position) {
  if (!position) return;
  partition->position = position;
  if (!partition->origin) partition->origin = position;
  if (partition->sought && !partition->sought->offset())
    partition->sought = Start::Offset(*position);
}

// ---- reading ----

Status HeldPartitions::Maintain() {
  TRY(TakeOffsets());
  if (core_.loop.NowUs() < retry_at_us_) return {};
  retry_at_us_ = INT64_MAX;
  for (auto& [where, partition] : held_) {
    if (partition.state != State::kFailed) continue;
    const std::optional<int64_t> position = partition.position;
    // The end has moved on since.
    const bool is_end = !position && partition.start.at() == OffsetQuery::At::kLatest;
    const Start start = is_end ? Start::Time(partition.read_at_ms) : partition.start;
    Read(where, &partition, position ? Start::Offset(*position) : start);
  }
  AskOffsets();
  return {};
}

void HeldPartitions::AskOffsets() {
  std::vector<TopicPartition> asked;
  for (auto& [where, partition] : held_) {
    if (partition.state != State::kUnplaced && partition.state != State::kAsked) continue;
    partition.state = asked.size() < kMostAskedOffsets ? State::kAsked : State::kUnplaced;
    if (partition.state == State::kAsked) asked.push_back(where);
  }
  if (asked.empty()) return trouble_.clear();
  news_->AskOffsets(std::move(asked));
}

Status HeldPartitions::TakeOffsets() {
  const auto answer = news_->TakeOffsets();
  if (!answer) return {};
  const bool will_pass = answer->ok() || answer->failure().retriable;
  const int64_t rest_us = will_pass ? core_.options.max_retry_backoff_ms * 1000 : kRestUs;
  retry_at_us_ = std::min(retry_at_us_, core_.loop.NowUs() + rest_us);
  trouble_ = answer->ok() ? "" : answer->error().message;
  if (!answer->ok()) return will_pass ? Status() : answer->status();
  for (const GroupOffset& committed : answer->value()) {
    const auto found = held_.find(committed.where);
    if (found != held_.end() && found->second.state == State::kAsked) Place(committed);
  }
  return {};
}

Result<ConsumedRecords> HeldPartitions::Poll(int64_t timeout_ms) {
  for (auto& [where, partition] : held_) {
    if (partition.state == State::kReading && !partition.position)
      Advance(&partition, reader_.Position(where));
  }
  Result<ConsumedRecords> polled = reader_.PollAtMost(options_.max_poll_records, timeout_ms);
  if (polled.ok()) {
    if (!polled->records.empty()) OnRecords(*polled);
    return polled;
  }
  OnFailure(polled.error());
  if (VoidsPosition(polled.error())) return ConsumedRecords();
  return polled;
}

void HeldPartitions::OnRecords(const ConsumedRecords& polled) {
  Partition& partition = held_.at(polled.where);
  const int64_t first = polled.records.front().offset;
  Advance(&partition, first);
  partition.position = polled.next_offset;
  partition.topic_id = polled.topic_id;
  partition.has_uncommitted_records = true;
  in_hand_ = GroupOffset{.where = polled.where, .offset = first};
}

/// The reader has dropped the partition that failed.
void HeldPartitions::OnFailure(const Error& error) {
  const std::vector<TopicPartition> read = reader_.assignment();
  for (auto& [where, partition] : held_) {
    if (partition.state != State::kReading || std::ranges::binary_search(read, where)) continue;
    partition.state = State::kFailed;
    if (!VoidsPosition(error)) continue;
    if (error.code == ErrorCode::kFailedPrecondition) {
      core_.Warn("after a restore of the cluster, group '" + options_.group + "' reads " +
                 Named(where) + " from its restored offset");
    }
    if (partition.has_uncommitted_records) has_lost_records_ = true;
    KeepOrigin(where, &partition);
    partition = {.paused = partition.paused};
    news_->LookFor(where.topic);
  }
  retry_at_us_ = std::min(retry_at_us_, core_.loop.NowUs() + kRestUs);
}

// ---- offsets ----

std::vector<GroupOffset> HeldPartitions::Uncommitted(bool with_last_poll) {
  std::vector<GroupOffset> offsets;
  for (auto& [where, partition] : held_) {
    // The reader also passes markers and aborted records.
    if (partition.state == State::kReading) Advance(&partition, reader_.Position(where));
    if (!partition.position) continue;
    int64_t offset = *partition.position;
    if (!with_last_poll && in_hand_ && in_hand_->where == where) offset = in_hand_->offset;
    // The program has committed some of the last Poll's records by itself.
    const bool is_overtaken = offset < partition.committed && offset != *partition.position;
    if (offset == partition.committed || is_overtaken) continue;
    offsets.push_back({.where = where, .offset = offset, .topic_id = partition.topic_id});
  }
  return offsets;
}

Result<GroupOffset> HeldPartitions::Identify(GroupOffset offset) const {
  const auto found = held_.find(offset.where);
  if (found == held_.end()) return NotHeld(offset.where);
  if (offset.topic_id.empty()) offset.topic_id = found->second.topic_id;
  return offset;
}

void HeldPartitions::NoteCommitted(const std::vector<GroupOffset>& offsets) {
  for (const GroupOffset& offset : offsets) {
    const auto found = held_.find(offset.where);
    if (found == held_.end()) continue;
    Partition& partition = found->second;
    partition.committed = offset.offset;
    partition.sought.reset();
    if (offset.offset >= partition.position.value_or(0)) partition.has_uncommitted_records = false;
  }
}

void HeldPartitions::Rewind() {
  for (auto& [where, partition] : held_) {
    KeepOrigin(where, &partition);
    reader_.Unassign(where);
    partition = {.sought = partition.sought,
                 .committed = partition.committed,
                 .topic_id = partition.topic_id,
                 .paused = partition.paused};
  }
  in_hand_.reset();
  has_lost_records_ = false;
  retry_at_us_ = 0;
}

// ---- the program's wishes ----

Status HeldPartitions::Seek(const TopicPartition& where, const Start& start) {
  const auto found = held_.find(where);
  if (found == held_.end()) return NotHeld(where);
  if (start.offset().value_or(0) < 0) {
    return Error{ErrorCode::kInvalidArgument, "an offset is 0 or more"};
  }
  if (in_hand_ && in_hand_->where == where) in_hand_.reset();
  // Records before it that are not committed must come again after a rewind.
  if (!found->second.has_uncommitted_records) found->second.sought = start;
  Read(where, &found->second, start);
  return {};
}

Status HeldPartitions::SetPaused(const TopicPartition& where, bool paused) {
  const auto found = held_.find(where);
  if (found == held_.end()) return NotHeld(where);
  Partition& partition = found->second;
  partition.paused = paused;
  if (partition.state != State::kReading) return {};
  // The reader has no such partition while its error waits to be polled.
  (void)(paused ? reader_.Pause(where) : reader_.Resume(where));
  return {};
}

std::optional<int64_t> HeldPartitions::Position(const TopicPartition& where) const {
  const auto found = held_.find(where);
  if (found == held_.end()) return std::nullopt;
  const std::optional<int64_t> read = reader_.Position(where);
  return read ? read : found->second.position;
}

bool HeldPartitions::SeeksStart(const TopicPartition& where) const {
  return held_.at(where).state == State::kReading && !Position(where);
}

std::string HeldPartitions::trouble() const {
  if (first_topics_ != nullptr && first_topics_->is_asking()) return first_topics_->trouble();
  return trouble_.empty() ? reader_.trouble() : trouble_;
}

}  // namespace jangada::client
