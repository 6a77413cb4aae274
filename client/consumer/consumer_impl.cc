#include "client/consumer/consumer_impl.h"

#include <algorithm>
#include <chrono>

#include "client/consumer/decode_piece.h"
#include "client/waits.h"
#include "storage/record_batch/record_batch.h"

namespace jangada::client {
namespace {

/// A piece counts as so many bytes at least, so that pieces without batches have a bound too.
constexpr size_t kLeastPieceBytes = 64;

size_t BytesOf(const std::vector<Bytes>& batches) {
  size_t bytes = 0;
  for (const Bytes& batch : batches) bytes += batch.size();
  return bytes;
}

Error NotAssigned(const TopicPartition& where) {
  return {ErrorCode::kNotFound, "partition " + std::to_string(where.partition) + " of '" +
                                    where.topic + "' is not assigned to this consumer"};
}

}  // namespace

Result<ConsumedRecords> Consumer::Impl::Poll(size_t max_records, int64_t timeout_ms) {
  TRY(options_are_good_);
  const int64_t deadline_us = core_.loop.NowUs() + BoundedMs(timeout_ms) * 1000;
  for (;;) {
    const int64_t left_ms = std::max<int64_t>(0, (deadline_us - core_.loop.NowUs()) / 1000);
    std::optional<ReadAhead::Piece> piece = ahead_.Take(left_ms);
    if (!piece.has_value()) return ConsumedRecords{};
    if (piece->error.has_value()) return *std::move(piece->error);
    const bool has_batches = !piece->batches.empty();
    auto records = DecodePiece(&*piece, max_records, ahead_);
    if (!records.ok()) {
      if (!ahead_.End(piece->where, piece->generation)) continue;
      core_.loop.Post([self = shared_from_this(), where = piece->where] {
        if (self->partitions_.contains(where) && !self->ahead_.assigned(where)) self->Drop(where);
      });
      return records.error();
    }
    if (piece->bytes > 0) {
      core_.loop.Post([self = shared_from_this(), where = piece->where,
                       generation = piece->generation,
                       bytes = piece->bytes] { self->Polled(where, generation, bytes); });
    }
    // An answer without records would tell the caller that there are none, where more may follow.
    if (!has_batches || !ahead_.IsShown(piece->where, piece->generation)) continue;
    return ConsumedRecords{.where = std::move(piece->where),
                           .records = std::move(records).value(),
                           .high_watermark = piece->high_watermark,
                           .log_start_offset = piece->log_start_offset,
                           .next_offset = piece->end,
                           .topic_id = std::move(piece->topic_id)};
  }
}

void Consumer::Impl::Open() {
  listener_ = core_.metadata.Listen([this](const std::string& topic) { OnMetadata(topic); });
}

void Consumer::Impl::Close() {
  core_.metadata.StopListening(listener_);
  while (!topics_.empty()) UnassignTopic(std::string(topics_.begin()->first));
  while (!partitions_.empty()) Drop(TopicPartition(partitions_.begin()->first));
}

// ---- assignment ----

void Consumer::Impl::Assign(const TopicPartition& where, const Start& start) {
  const auto [it, is_new] = partitions_.try_emplace(where, options_);
  Partition& partition = it->second;
  if (is_new) core_.metadata.Follow(where.topic);
  partition.start = start.offset().has_value() ? std::nullopt : std::optional(start);
  partition.next_offset = start.offset().value_or(0);
  partition.paused = false;
  partition.out_of_range.reset();
  if (!start.offset() || start.topic_id() != partition.topic_id) partition.cluster_id.clear();
  partition.topic_id = start.topic_id();
  Renew(where, &partition);
  Continue(where, &partition);
}

void Consumer::Impl::AssignTopic(const std::string& topic, const Start& start) {
  UnassignTopic(topic);
  topics_.emplace(topic, Topic{.start = start});
  core_.metadata.Follow(topic);
  core_.metadata.Want(topic);
  ExpandTopic(topic, false);
}

void Consumer::Impl::Unassign(const TopicPartition& where) {
  if (partitions_.contains(where)) Drop(where);
  ahead_.Forget(where);
}

void Consumer::Impl::UnassignTopic(const std::string& name) {
  const auto topic = topics_.find(name);
  if (topic != topics_.end()) {
    core_.metadata.Unfollow(name);
    topics_.erase(topic);
    ahead_.Forget({name, -1});
  }
  for (const TopicPartition& where : ahead_.assignment()) {
    if (where.topic == name) Unassign(where);
  }
}

Status Consumer::Impl::Seek(const TopicPartition& where, const Start& start) {
  if (!ahead_.assigned(where)) return NotAssigned(where);
  const auto it = partitions_.find(where);
  const bool paused = it != partitions_.end() && it->second.paused;
  const bool keeps_topic = it != partitions_.end() && start.offset() && start.topic_id().empty();
  Assign(where, keeps_topic ? Start::Offset(*start.offset(), it->second.topic_id) : start);
  return paused ? Pause(where, true) : Status();
}

/// What was read ahead of a paused partition is forgotten, so that it takes no room from others.
Status Consumer::Impl::Pause(const TopicPartition& where, bool pause) {
  const auto it = partitions_.find(where);
  if (it == partitions_.end()) return NotAssigned(where);
  Partition& partition = it->second;
  if (partition.paused == pause) return {};
  partition.paused = pause;
  if (pause) {
    const size_t bytes = BeginGeneration(where, &partition);
    partition.next_offset = ahead_.GiveBack(where).value_or(partition.next_offset);
    Free(bytes);
  }
  Continue(where, &partition);
  return {};
}

Consumer::Impl::Partition* Consumer::Impl::Find(const TopicPartition& where, uint64_t generation) {
  const auto it = partitions_.find(where);
  if (it == partitions_.end() || it->second.generation != generation) return nullptr;
  return &it->second;
}

size_t Consumer::Impl::BeginGeneration(const TopicPartition& where, Partition* partition) {
  poller_->Cancel(where);
  core_.loop.Cancel(partition->timer);
  partition->timer = 0;
  partition->backoff.Reset();
  partition->asking = partition->is_caught_up = false;
  partition->end.reset();
  partition->since_us = core_.loop.NowUs();
  partition->generation = ++last_generation_;
  return std::exchange(partition->buffered_bytes, 0);
}

void Consumer::Impl::Renew(const TopicPartition& where, Partition* partition) {
  const size_t bytes = BeginGeneration(where, partition);
  ahead_.Assign(
      where, partition->generation,
      partition->start.has_value() ? std::nullopt : std::optional(partition->next_offset));
  Free(bytes);
}

void Consumer::Impl::Drop(const TopicPartition& where) {
  const auto it = partitions_.find(where);
  poller_->Cancel(where);
  core_.loop.Cancel(it->second.timer);
  const size_t bytes = it->second.buffered_bytes;
  partitions_.erase(it);
  core_.metadata.Unfollow(where.topic);
  Free(bytes);
}

// ---- reading ----

void Consumer::Impl::Continue(const TopicPartition& where, Partition* partition) {
  if (partition->paused || partition->asking || partition->timer != 0) return;
  if (!options_are_good_.ok()) return;  // Poll says so
  if (partition->start.has_value()) return AskStart(where, partition);
  if (partition->buffered_bytes < options_.buffer_bytes_per_partition &&
      buffered_bytes_ < options_.buffer_bytes) {
    Fetch(where, partition);
  }
}

/// A time after the last record means the end: as it was before the time was asked for, or what
/// came in between would be left out.
bool Consumer::Impl::MustAskEnd(const Partition& partition) {
  return partition.start->at() == OffsetQuery::At::kTimestamp && !partition.end.has_value();
}

void Consumer::Impl::AskStart(const TopicPartition& where, Partition* partition) {
  partition->asking = true;
  const std::string node = core_.nodes.Next();
  OffsetQuery query{.where = where,
                    .at = partition->start->at(),
                    .timestamp_ms = partition->start->timestamp_ms()};
  if (MustAskEnd(*partition)) query = {.where = where, .at = OffsetQuery::At::kLatest};
  core_.wire.ListOffset(node, query, options_.isolation, core_.options.try_timeout_ms,
                        [self = weak_from_this(), where, generation = partition->generation,
                         node](const Reply<OffsetAnswer>& reply) {
                          const auto impl = self.lock();
                          Partition* asked =
                              impl == nullptr ? nullptr : impl->Find(where, generation);
                          if (asked != nullptr) impl->OnStart(where, asked, node, reply);
                        });
}

void Consumer::Impl::OnStart(const TopicPartition& where, Partition* partition,
                             const std::string& node, const Reply<OffsetAnswer>& reply) {
  partition->asking = false;
  if (!reply.ok()) {
    const Failure& failure = reply.failure();
    if (failure.retriable || failure.disconnected) core_.nodes.Failed(node);  // ask another
    return OnFailure(where, partition, node, failure);
  }
  core_.nodes.Answered(node);
  const int64_t found = reply.value().offset;
  if (MustAskEnd(*partition)) {
    partition->end = found;
    return AskStart(where, partition);
  }
  // Beyond the end is no place where deleting records leads to: that is somebody's mistake.
  const auto out_of_range = std::exchange(partition->out_of_range, std::nullopt);
  if (out_of_range.has_value()) {
    if (options_.out_of_range == OutOfRangePolicy::kEarliest && found <= partition->next_offset) {
      return Fail(where, *out_of_range);
    }
    if (options_.warn_out_of_range) {
      core_.Warn("partition " + std::to_string(where.partition) + " of '" + where.topic +
                 "' has no offset " + std::to_string(partition->next_offset) +
                 "; reading goes on at " + std::to_string(found));
    }
  }
  const auto position = ahead_.position(where);
  const bool all_polled = !position.has_value() || *position == partition->next_offset;
  partition->next_offset = found >= 0 ? found : partition->end.value_or(0);
  partition->start.reset();
  partition->end.reset();
  partition->backoff.Reset();
  if (all_polled) ahead_.GoOnAt(where, partition->next_offset);
  Continue(where, partition);
}

void Consumer::Impl::Fetch(const TopicPartition& where, Partition* partition) {
  const std::string leader = core_.metadata.LeaderOf(where);
  if (leader.empty()) {
    const std::string why = core_.metadata.TroubleOf(where.topic);
    ahead_.set_trouble(where, "no leader is known for partition " +
                                  std::to_string(where.partition) + " of '" + where.topic + "'" +
                                  (why.empty() ? "" : ": " + why));
    core_.metadata.Want(where.topic);
    return;
  }
  partition->asking = true;
  partition->asked_us = core_.loop.NowUs();
  if (partition->backoff.failures() == 0) ahead_.set_trouble(where, {});
  const FetchQuery query{.where = where,
                         .offset = partition->next_offset,
                         .max_bytes = partition->fetch_size.Bytes(partitions_.size()),
                         .max_wait_ms = options_.max_wait_ms,
                         .isolation = options_.isolation,
                         .topic_id = partition->topic_id,
                         .cluster_id = partition->cluster_id};
  poller_->Fetch(leader, query, std::exchange(partition->is_caught_up, false),
                 [self = weak_from_this(), where, generation = partition->generation,
                  leader](Reply<Fetched> reply) {
                   const auto impl = self.lock();
                   Partition* asked = impl == nullptr ? nullptr : impl->Find(where, generation);
                   if (asked != nullptr) {
                     impl->OnFetched(where, asked, leader, std::move(reply));
                   }
                 });
}

void Consumer::Impl::OnFetched(const TopicPartition& where, Partition* partition,
                               const std::string& node, Reply<Fetched> reply) {
  partition->asking = false;
  if (!reply.ok()) return OnFailure(where, partition, node, reply.failure());
  partition->backoff.Reset();
  ahead_.set_trouble(where, {});
  Fetched& fetched = reply.value();
  if (partition->topic_id.empty()) partition->topic_id = fetched.topic_id;
  if (partition->cluster_id.empty()) partition->cluster_id = fetched.cluster_id;
  // Transactions and compaction leave holes, so the node says where reading goes on.
  const int64_t end = std::max(partition->next_offset, fetched.next_offset);
  partition->is_caught_up = end == partition->next_offset || end >= fetched.high_watermark;
  if (!partition->is_caught_up)
    partition->fetch_size.OnAnswerWithBacklog(core_.loop.NowUs() - partition->asked_us);
  if (end > partition->next_offset) {
    const size_t bytes = std::max(kLeastPieceBytes, BytesOf(fetched.batches));
    partition->buffered_bytes += bytes;
    buffered_bytes_ += bytes;
    ahead_.Push({.where = where,
                 .generation = partition->generation,
                 .from = std::exchange(partition->next_offset, end),
                 .end = end,
                 .batches = std::move(fetched.batches),
                 .high_watermark = fetched.high_watermark,
                 .log_start_offset = fetched.log_start_offset,
                 .bytes = bytes,
                 .topic_id = partition->topic_id},
                static_cast<size_t>(options_.fetch_bytes));
  } else {
    // Who is told at once that there is nothing must not ask at once again.
    const int64_t next_us = partition->asked_us + options_.retry_backoff_ms * 1000;
    const int64_t early_us = next_us - core_.loop.NowUs();
    if (early_us > 0) return ContinueLater(where, partition, early_us);
  }
  Continue(where, partition);
}

void Consumer::Impl::OnFailure(const TopicPartition& where, Partition* partition,
                               const std::string& node, const Failure& failure) {
  const ErrorCode code = failure.error.code;
  if (code == ErrorCode::kOffsetOutOfRange) {
    if (options_.out_of_range == OutOfRangePolicy::kFail) return Fail(where, failure.error);
    const bool earliest = options_.out_of_range == OutOfRangePolicy::kEarliest;
    partition->start = earliest ? Start::Earliest() : Start::Latest();
    partition->out_of_range = failure.error;
    return Continue(where, partition);
  }
  ahead_.set_trouble(where, failure.error.message);
  if (code == ErrorCode::kTimeout) partition->fetch_size.OnTimeout();
  if (code == ErrorCode::kNotLeader) {
    core_.metadata.LearnLeader(where, failure.leader_address);
  } else if (failure.disconnected) {
    core_.metadata.NodeFailed(node);
  } else if (!failure.retriable && code != ErrorCode::kUnknownTopic) {
    return Fail(where, failure.error);
  }
  // kUnknownTopic from a leader: the topic is gone, which the next metadata confirm.
  core_.metadata.Want(where.topic);
  RetryLater(where, partition);
}

void Consumer::Impl::RetryLater(const TopicPartition& where, Partition* partition) {
  ContinueLater(where, partition, partition->backoff.NextUs());
}

void Consumer::Impl::ContinueLater(const TopicPartition& where, Partition* partition,
                                   int64_t delay_us) {
  partition->timer = core_.loop.After(
      delay_us, [self = weak_from_this(), where, generation = partition->generation] {
        const auto impl = self.lock();
        Partition* waiting = impl == nullptr ? nullptr : impl->Find(where, generation);
        if (waiting == nullptr) return;
        waiting->timer = 0;
        impl->Continue(where, waiting);
      });
}

void Consumer::Impl::Fail(const TopicPartition& where, const Error& error) {
  const uint64_t generation = partitions_.at(where).generation;
  Drop(where);
  Error named = error;
  if (error.code == ErrorCode::kOffsetOutOfRange || error.code == ErrorCode::kFailedPrecondition) {
    named.message = "partition " + std::to_string(where.partition) + " of '" + where.topic +
                    "': " + error.message;
  }
  ahead_.Push({.where = where, .generation = generation, .batches = {}, .error = named});
}

/// A topic is also missing while its cluster awaits a restore, which only a fetch is told.
void Consumer::Impl::FailAsLost(const TopicPartition& where, const Partition& partition,
                                const Error& lost) {
  if (partition.cluster_id.empty() || lost.code != ErrorCode::kUnknownTopic)
    return Fail(where, lost);
  const FetchQuery query{.where = where,
                         .offset = partition.next_offset,
                         .max_bytes = 1,
                         .topic_id = partition.topic_id,
                         .cluster_id = partition.cluster_id};
  auto on_reply = [self = weak_from_this(), where, generation = partition.generation,
                   lost](const Reply<Fetched>& reply) {
    const auto impl = self.lock();
    if (impl == nullptr || impl->Find(where, generation) == nullptr) return;
    const bool is_restore = !reply.ok() && reply.error().code == ErrorCode::kFailedPrecondition;
    impl->Fail(where, is_restore ? reply.error() : lost);
  };
  core_.wire.Fetch(core_.nodes.Next(), query, core_.options.try_timeout_ms, std::move(on_reply));
}

void Consumer::Impl::Polled(const TopicPartition& where, uint64_t generation, size_t bytes) {
  Partition* partition = Find(where, generation);
  if (partition == nullptr) return;  // counted when the generation ended
  partition->buffered_bytes -= bytes;
  Free(bytes);
  Continue(where, partition);
}

/// Room for others, who may be waiting for it.
void Consumer::Impl::Free(size_t bytes) {
  const bool was_full = buffered_bytes_ >= options_.buffer_bytes;
  buffered_bytes_ -= bytes;
  if (!was_full || buffered_bytes_ >= options_.buffer_bytes) return;
  for (auto& [where, partition] : partitions_) Continue(where, &partition);
}

// ---- metadata ----

void Consumer::Impl::OnMetadata(const std::string& name) {
  const bool gone = core_.metadata.IsGone(name) || core_.metadata.RefusalOf(name).has_value();
  std::vector<TopicPartition> of_topic;
  for (const auto& [where, partition] : partitions_) {
    if (where.topic == name) of_topic.push_back(where);
  }
  for (const TopicPartition& where : of_topic) {
    Partition& partition = partitions_.at(where);
    if (const auto lost = Lost(where, &partition, gone)) {
      FailAsLost(where, partition, *lost);
    } else {
      Continue(where, &partition);
    }
  }
  ExpandTopic(name, gone);
}

/// Why the partition can't be read any more, if so.
std::optional<Error> Consumer::Impl::Lost(const TopicPartition& where, Partition* partition,
                                          bool gone) {
  if (auto refusal = core_.metadata.RefusalOf(where.topic)) return refusal;
  if (gone) return Error{ErrorCode::kUnknownTopic, "there is no topic '" + where.topic + "'"};
  const std::optional<int32_t> count = core_.metadata.PartitionCount(where.topic);
  if (!count.has_value()) return std::nullopt;
  if (where.partition < 0 || where.partition >= *count) {
    // It may have been made after the nodes were asked.
    if (core_.metadata.AsOfUs(where.topic) < partition->since_us) return std::nullopt;
    return Error{ErrorCode::kUnknownTopic,
                 "topic '" + where.topic + "' has no partition " + std::to_string(where.partition) +
                     "; they count from 0 to " + std::to_string(*count - 1)};
  }
  const std::string id = core_.metadata.TopicId(where.topic);
  if (partition->topic_id.empty()) partition->topic_id = id;
  if (partition->topic_id == id) return std::nullopt;
  return Error{ErrorCode::kUnknownTopic,
               "topic '" + where.topic +
                   "' was deleted and recreated; its offsets begin at 0 again, so assign it again"};
}

/// Assigns the partitions of a topic that is read as a whole, once they are known.
void Consumer::Impl::ExpandTopic(const std::string& name, bool gone) {
  const auto it = topics_.find(name);
  if (it == topics_.end()) return;
  Topic& topic = it->second;
  const auto count = static_cast<size_t>(core_.metadata.PartitionCount(name).value_or(0));
  const bool first_time = topic.assigned == 0;
  for (; topic.assigned < count; ++topic.assigned) {
    Assign({name, static_cast<int32_t>(topic.assigned)},
           first_time ? topic.start : Start::Earliest());
  }
  if (topic.assigned > 0) {  // its partitions say what becomes of it
    return ahead_.set_trouble({name, -1}, {});
  }
  if (gone) {
    core_.metadata.Unfollow(name);
    topics_.erase(it);
    const Error unknown{ErrorCode::kUnknownTopic,
                        "there is no topic '" + name + "'; create it first"};
    ahead_.Push({.where = {name, -1},
                 .batches = {},
                 .error = core_.metadata.RefusalOf(name).value_or(unknown)});
  } else {
    ahead_.set_trouble({name, -1}, core_.metadata.TroubleOf(name));
    core_.metadata.Want(name);
  }
}

}  // namespace jangada::client
