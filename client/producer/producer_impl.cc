#include "client/producer/producer_impl.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <set>

#include "base/check.h"
#include "client/producer/partitioner.h"
#include "client/waits.h"

namespace jangada::client {
namespace {

/// What a request has beside its batch: names and numbers.
constexpr size_t kRequestOverhead = 4 << 10;
/// A try ends at the latest so long after its try_timeout_ms.
constexpr int64_t kTryGraceMs = 500;

}  // namespace

Intake::Pending Producer::Impl::MakePending(const std::string& topic, Record record,
                                            Callback<Result<Delivery>> done,
                                            std::optional<int32_t> partition) {
  if (record.timestamp_ms <= 0) record.timestamp_ms = core_.loop.WallNowMs();
  const size_t charged_bytes = Intake::ChargeFor(record);
  return {.topic = topic,
          .record = std::move(record),
          .done = std::move(done),
          .partition = partition,
          .charged_bytes = charged_bytes,
          .expires_us = core_.loop.NowUs() + BoundedMs(options_.delivery_timeout_ms) * 1000};
}

void Producer::Impl::Submit(Intake::Pending pending) {
  if (Admit(&pending, options_.max_block_ms)) return;
  Refuse(std::move(pending),
         {ErrorCode::kThrottled, "no buffer space became free within " +
                                     std::to_string(options_.max_block_ms) + " ms, for " +
                                     std::to_string(options_.buffer_bytes) +
                                     " bytes wait for acknowledgement; this record was not sent"});
}

bool Producer::Impl::TrySubmit(Intake::Pending* pending) { return Admit(pending, 0); }

/// False: there is no room, and `pending` is as it was.
bool Producer::Impl::Admit(Intake::Pending* pending, int64_t wait_ms) {
  if (!options_are_good_.ok()) {
    Refuse(std::move(*pending), options_are_good_.error());
    return true;
  }
  // A callback that sends must not wait for itself. The last flush includes its records.
  const bool may_wait = wait_ms == 0 || !core_.loop.IsCurrent() || closed_;
  switch (may_wait ? intake_.Admit(pending, wait_ms) : intake_.AdmitAnyway(pending)) {
    case Intake::Admission::kTaken: return true;
    case Intake::Admission::kTakenFirst:
      core_.loop.Post([self = shared_from_this()] { self->TakeIn(); });
      return true;
    case Intake::Admission::kClosed:
      Refuse(std::move(*pending),
             {ErrorCode::kShuttingDown, "the producer is closed; this record was not sent"});
      return true;
    case Intake::Admission::kNoRoom: return false;
  }
  return false;
}

void Producer::Impl::Refuse(Intake::Pending pending, Error error) {
  intake_.CountRefused();
  core_.loop.Post([self = shared_from_this(), topic = std::move(pending.topic),
                   done = std::move(pending.done), error = std::move(error)]() mutable {
    self->Fail(topic, done, error);
    self->intake_.Through(1, 0);
  });
}

bool Producer::Impl::Flush(int64_t timeout_ms) {
  SendAllNow();
  return intake_.AwaitAllThrough(timeout_ms);
}

void Producer::Impl::FlushAdmitted() {
  SendAllNow();
  intake_.AwaitAdmittedThrough(BoundedMs(options_.delivery_timeout_ms) +
                               BoundedMs(options_.try_timeout_ms) + kTryGraceMs);
}

void Producer::Impl::SendAllNow() {
  CHECK(!core_.loop.IsCurrent());
  core_.loop.Post([self = shared_from_this()] {
    for (auto& [name, topic] : self->topics_) {
      topic.flushing = !topic.waiting.empty();
      for (const auto& partition : topic.partitions) {
        partition->queue.Flush();
        self->Pump(partition.get());
      }
    }
  });
}

void Producer::Impl::BeginTransaction(const ProducerIdentity& identity) {
  core_.loop.RunAndWait([this, &identity] {
    given_up_.reset();
    identities_->Give(identity);
    for (auto& [name, topic] : topics_) {
      for (const auto& partition : topic.partitions) partition->queue.BeginTransaction();
    }
  });
}

void Producer::Impl::GiveUpTransaction(const Error& why) {
  core_.loop.Post([self = shared_from_this(), why] {
    if (self->closed_) return;
    self->given_up_ = why;
    self->FailAll(why);
  });
}

void Producer::Impl::Open() {
  listener_ = core_.metadata.Listen([this](const std::string& topic) { OnMetadata(topic); });
}

void Producer::Impl::Close() {
  if (closed_) return failures_->Flush();
  closed_ = true;
  core_.metadata.StopListening(listener_);
  for (const auto& [name, topic] : topics_) core_.metadata.Unfollow(name);
  failures_->WarnOfClose([this] {
    FailAll(
        {ErrorCode::kShuttingDown, "the producer was closed before the record was acknowledged"});
  });
}

void Producer::Impl::Fail(const std::string& topic, Callback<Result<Delivery>>& done,
                          const Error& error) {
  failures_->Note(error, /*has_callback=*/static_cast<bool>(done));
  if (done) return done(error);
  if (!transactional_) failures_->Warn(topic, error);  // a transaction's Commit returns the error
}

void Producer::Impl::FailAll(const Error& error) {
  TakeIn();
  for (auto& [name, topic] : topics_) {
    FailWaiting(&topic, std::numeric_limits<int64_t>::max(), error);
    for (const auto& partition : topic.partitions) {
      core_.loop.Cancel(partition->timer);
      partition->queue.FailAll(error);
      Deliver(partition.get());
    }
  }
}

void Producer::Impl::TakeIn() {
  Intake::Taken taken = intake_.TakeAll();
  std::set<std::string> touched;
  for (Intake::Pending& pending : taken.records) {
    if (given_up_.has_value()) {
      Fail(pending.topic, pending.done, *given_up_);
      intake_.Through(1, pending.charged_bytes);
      continue;
    }
    if (pending.charged_bytes + kRequestOverhead > options_.max_request_bytes) {
      Fail(pending.topic, pending.done,
           {ErrorCode::kRecordTooLarge, "the record has " + std::to_string(pending.charged_bytes) +
                                            " bytes, more than a request of " +
                                            std::to_string(options_.max_request_bytes) +
                                            " can carry"});
      intake_.Through(1, pending.charged_bytes);
      continue;
    }
    touched.insert(pending.topic);
    const auto [topic, is_new] = topics_.try_emplace(pending.topic);
    if (is_new && !closed_) core_.metadata.Follow(pending.topic);
    topic->second.waiting.push_back(std::move(pending));
  }
  for (const std::string& name : touched) {
    Topic& topic = topics_[name];
    topic.flushing = topic.flushing || taken.in_a_hurry;
    PlaceWaiting(name, &topic);
    for (const auto& partition : topic.partitions) {
      if (!closed_ && !partition->queue.empty()) Pump(partition.get());
    }
  }
}

void Producer::Impl::OnMetadata(const std::string& name) {
  const auto it = topics_.find(name);
  if (it == topics_.end()) return;
  Topic& topic = it->second;
  PlaceWaiting(name, &topic);
  for (const auto& partition : topic.partitions) {
    const std::string leader = core_.metadata.LeaderOf(partition->where);
    if (!leader.empty()) streams_.LeaderIs(partition->where, leader);
    if (!leader.empty() && options_.idempotent &&
        streams_.TakeBackDoubted(partition->where, leader)) {
      partition->queue.SkipBackoff();
    }
    if (!partition->queue.empty()) Pump(partition.get());
  }
}

void Producer::Impl::PlaceWaiting(const std::string& name, Topic* topic) {
  const std::optional<int32_t> count = core_.metadata.PartitionCount(name);
  const bool may_place =
      count.value_or(0) > 0 && ReclaimFromRemoved(topic, static_cast<size_t>(*count));
  if (topic->waiting.empty()) return;
  if (may_place) {
    topic->count = static_cast<size_t>(*count);
    for (auto i = static_cast<int32_t>(topic->partitions.size()); i < *count; ++i) {
      topic->partitions.push_back(std::make_unique<Partition>(
          TopicPartition{name, i}, core_.metadata.TopicId(name), options_, transactional_));
    }
    std::deque<Intake::Pending> waiting;
    waiting.swap(topic->waiting);
    for (Intake::Pending& pending : waiting) {
      if (MayBeNew(*count, pending)) {
        topic->waiting.push_back(std::move(pending));
      } else {
        Place(topic, std::move(pending));
      }
    }
    if (topic->flushing) {
      for (const auto& partition : topic->partitions) partition->queue.Flush();
    }
    topic->flushing = topic->flushing && !topic->waiting.empty();
    if (topic->waiting.empty()) return;
  }
  // Those that were sent since a node was asked may be for a topic, or a right, that is newer.
  const int64_t asked_us = core_.metadata.AsOfUs(name) + options_.delivery_timeout_ms * 1000;
  if (const auto refusal = core_.metadata.RefusalOf(name)) FailWaiting(topic, asked_us, *refusal);
  if (core_.metadata.IsGone(name)) {
    FailWaiting(topic, asked_us,
                {ErrorCode::kUnknownTopic, "there is no topic '" + name + "'; create it first"});
  }
  if (const std::string trouble = core_.channels.TokenTrouble(); !trouble.empty()) {
    FailWaiting(topic, core_.loop.NowUs(), {ErrorCode::kUnavailable, trouble});
  }
  FailWaiting(topic, core_.loop.NowUs(),
              {ErrorCode::kUnavailable, "no node could be asked about topic '" + name +
                                            "' in time; is the cluster running there?"});
  if (!topic->waiting.empty()) core_.metadata.Want(name);
}

/// The unwritten records of removed partitions wait again, before the newer ones. False: some are
/// still in flight, and newer records of their keys must not overtake them.
bool Producer::Impl::ReclaimFromRemoved(Topic* topic, size_t count) {
  bool has_all = true;
  for (size_t i = count; i < topic->partitions.size(); ++i) {
    Partition& partition = *topic->partitions[i];
    if (partition.queue.empty() || !IsRemoved(partition)) continue;
    if (partition.queue.has_batches_in_flight()) {
      has_all = false;
      continue;
    }
    const TopicPartition& where = partition.where;
    std::vector<Intake::Pending> reclaimed = partition.queue.TakeUnwritten(where);
    topic->waiting.insert(topic->waiting.begin(), std::make_move_iterator(reclaimed.begin()),
                          std::make_move_iterator(reclaimed.end()));
    topic->flushing = true;
    partition.queue.GiveUpWaiting(
        {ErrorCode::kUnknownTopic, "topic '" + where.topic +
                                       "' was deleted and recreated, without partition " +
                                       std::to_string(where.partition)});
    Deliver(&partition);
  }
  return has_all;
}

bool Producer::Impl::IsRemoved(const Partition& partition) const {
  const TopicPartition& where = partition.where;
  const std::optional<int32_t> count = core_.metadata.PartitionCount(where.topic);
  return count.has_value() && where.partition >= *count &&
         partition.topic_id != core_.metadata.TopicId(where.topic);
}

/// A partition that we know nothing of may have been made since we last asked.
bool Producer::Impl::MayBeNew(int32_t count, const Intake::Pending& pending) const {
  const int64_t sent_us = pending.expires_us - options_.delivery_timeout_ms * 1000;
  return pending.partition.value_or(0) >= count && core_.metadata.AsOfUs(pending.topic) < sent_us;
}

void Producer::Impl::FailWaiting(Topic* topic, int64_t until_us, const Error& error) {
  while (!topic->waiting.empty() && topic->waiting.front().expires_us <= until_us) {
    Intake::Pending failed = std::move(topic->waiting.front());
    topic->waiting.pop_front();
    Fail(failed.topic, failed.done, error);
    intake_.Through(1, failed.charged_bytes);
  }
}

/// Kafka's default for records without a key: stay with one partition until its batch is full or
/// sent. One whose leader is known is preferred.
size_t Producer::Impl::NextSticky(const Topic& topic) const {
  const size_t count = topic.count;
  for (size_t step = 1; step <= count; ++step) {
    const size_t next = (topic.sticky + step) % count;
    if (!core_.metadata.LeaderOf(topic.partitions[next]->where).empty()) return next;
  }
  return (topic.sticky + 1) % count;
}

Producer::Impl::Partition* Producer::Impl::Choose(Topic* topic, const Intake::Pending& pending) {
  const auto count = static_cast<int32_t>(topic->count);
  if (pending.partition.has_value()) {
    if (*pending.partition < 0 || *pending.partition >= count) return nullptr;
    return topic->partitions[static_cast<size_t>(*pending.partition)].get();
  }
  if (const auto by_key = PartitionByKey(options_.partitioner, pending.record.key, count)) {
    return topic->partitions[static_cast<size_t>(*by_key)].get();
  }
  if (topic->sticky >= topic->count ||
      !topic->partitions[topic->sticky]->queue.HasRoomFor(pending.charged_bytes)) {
    topic->sticky = NextSticky(*topic);
  }
  return topic->partitions[topic->sticky].get();
}

void Producer::Impl::Place(Topic* topic, Intake::Pending pending) {
  Partition* partition = Choose(topic, pending);
  if (partition == nullptr) {
    Fail(pending.topic, pending.done,
         {ErrorCode::kUnknownTopic,
          "topic '" + pending.topic + "' has no partition " + std::to_string(*pending.partition) +
              "; they count from 0 to " + std::to_string(topic->count - 1)});
    intake_.Through(1, pending.charged_bytes);
    return;
  }
  partition->queue.SetThrottledUs(streams_.throttled_us());
  partition->queue.Add(pending.record,
                       {.done = std::move(pending.done),
                        .charged_bytes = pending.charged_bytes,
                        .names_partition = pending.partition.has_value()},
                       core_.loop.NowUs(), pending.expires_us);
}

std::optional<Error> Producer::Impl::Gone(const Partition& partition) const {
  const TopicPartition& where = partition.where;
  if (auto refusal = core_.metadata.RefusalOf(where.topic)) return refusal;
  if (core_.metadata.IsGone(where.topic)) {
    return Error{ErrorCode::kUnknownTopic, "there is no topic '" + where.topic + "' any more"};
  }
  return std::nullopt;
}

void Producer::Impl::Pump(Partition* partition) {
  if (closed_) return;
  PartitionQueue& queue = partition->queue;
  const int64_t now_us = core_.loop.NowUs();
  queue.SetThrottledUs(streams_.throttled_us());
  queue.Expire(now_us);
  if (queue.needs_identity()) GiveIdentity(partition);
  const std::string leader = core_.metadata.LeaderOf(partition->where);
  if (!leader.empty()) {
    queue.SetLeader(leader);
    while (const auto what = queue.Next(now_us)) streams_.Send(leader, partition->where, *what);
  } else if (const auto gone = Gone(*partition)) {
    queue.GiveUpWaiting(*gone);
  } else if (!queue.empty()) {
    const std::string why = core_.metadata.TroubleOf(partition->where.topic);
    queue.NoteTrouble({ErrorCode::kUnavailable, "no leader is known for partition " +
                                                    std::to_string(partition->where.partition) +
                                                    " of '" + partition->where.topic + "'" +
                                                    (why.empty() ? "" : ": " + why)});
    core_.metadata.Want(partition->where.topic);
  }
  Deliver(partition);
  core_.loop.Cancel(partition->timer);
  const int64_t due_us = queue.NextDueUs(now_us);
  if (due_us != INT64_MAX) {
    partition->timer = core_.loop.After(due_us - now_us, [self = weak_from_this(), partition] {
      if (const auto impl = self.lock()) impl->Pump(partition);
    });
  }
}

void Producer::Impl::Deliver(Partition* partition) {
  for (PartitionQueue::Finished& finished : partition->queue.TakeFinished()) {
    if (finished.base_offset.ok()) ++acknowledged_requests_;
    int64_t index = 0;
    for (QueuedRecord& record : finished.records) {
      if (!finished.base_offset.ok()) {
        Fail(partition->where.topic, record.done, finished.base_offset.error());
      } else if (record.done) {
        const int64_t offset = *finished.base_offset < 0 ? -1 : *finished.base_offset + index;
        record.done(Delivery{.partition = partition->where.partition, .offset = offset});
      }
      ++index;
    }
    intake_.Through(index, finished.charged_bytes);
  }
}

void Producer::Impl::OnAnswer(const TopicPartition& where, int64_t number,
                              const Reply<ProduceAck>& reply) {
  Partition* partition =
      topics_[where.topic].partitions[static_cast<size_t>(where.partition)].get();
  if (reply.ok()) {
    partition->denied_since_us.reset();
    partition->queue.OnAck(number, reply.value());
  } else {
    Failure failure = reply.failure();
    if (failure.error.code == ErrorCode::kUnknownTopic && where.partition > 0) {
      // Only newer metadata tell whether the topic was created again with fewer partitions.
      const int64_t since_us = partition->denied_since_us.value_or(core_.loop.NowUs());
      partition->denied_since_us = since_us;
      failure.retriable = failure.retriable || IsRemoved(*partition) ||
                          core_.metadata.AsOfUs(where.topic) < since_us;
    }
    if (failure.error.code == ErrorCode::kNotLeader) {
      core_.metadata.LearnLeader(where, failure.leader_address);
    }
    // Whatever went wrong, news of the leader can only help.
    core_.metadata.Want(where.topic);
    partition->queue.OnFailure(number, failure, core_.loop.NowUs());
  }
  Pump(partition);
}

void Producer::Impl::GiveIdentity(Partition* partition) {
  if (identities_->generation() == partition->identity_generation) {
    if (!transactional_) identities_->Ask();
    return;
  }
  partition->identity_generation = identities_->generation();
  partition->queue.SetIdentity(*identities_->identity());
}

void Producer::Impl::OnIdentity() {
  if (closed_) return;
  for (auto& [name, topic] : topics_) {
    for (const auto& partition : topic.partitions) {
      if (!partition->queue.needs_identity()) continue;
      if (identities_->refusal()) partition->queue.GiveUpWaiting(*identities_->refusal());
      Pump(partition.get());
    }
  }
}

}  // namespace jangada::client
