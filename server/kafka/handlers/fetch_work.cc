#include "server/kafka/handlers/fetch_work.h"

#include <algorithm>
#include <functional>
#include <span>
#include <utility>

#include "server/cluster/topic_config.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/aborted_list.h"
#include "server/kafka/handlers/cluster_view.h"
#include "server/kafka/handlers/served_batch.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstWithIds = 13;
/// Read ahead by one partition that a fetch waited for.
constexpr size_t kWaitReadBytes = 1 << 20;
/// A client that gets no records for want of room is asked to wait so long (KIP-219).
constexpr int32_t kNoRoomPauseMs = 100;
/// A download is awaited so long at least, as with Kafka's remote.fetch.max.wait.ms. The error that
/// follows makes clients pause about as long.
constexpr int64_t kDownloadWaitUs = 500'000;
/// Once the batches have proved small, a round reads so many partitions at least.
constexpr size_t kReadsOfSmallBatches = 8;

size_t MaxBatchBytesOf(const TopicInfo& topic) {
  static const int64_t default_bytes = TopicConfig().max_message_bytes;
  const auto own = topic.configs.find("max.message.bytes");
  if (own == topic.configs.end()) return static_cast<size_t>(default_bytes);
  const Result<TopicConfig> config = ParseTopicConfig({*own});
  return static_cast<size_t>(config.ok() ? config->max_message_bytes : default_bytes);
}

size_t MaxBytesOf(const FetchRequest::Partition& asked) {
  return static_cast<size_t>(std::max(asked.max_bytes, 1));
}

}  // namespace

void FetchWork::Start() {
  const FetchRequest& request = call_.request;
  const int64_t wait_us =
      std::clamp<int64_t>(int64_t{request.max_wait_ms} * 1000, 0, kMaxFetchWaitUs);
  deadline_us_ = call_.shared().NowUs() + wait_us;
  min_bytes_ = static_cast<size_t>(std::max(request.min_bytes, 0));
  // A limit of 0 lets the first batch pass, as any other does.
  max_bytes_ = std::min(static_cast<size_t>(std::max(request.max_bytes, 1)), kMaxKafkaFetchBytes);
  min_bytes_ = std::min(min_bytes_, max_bytes_);
  read_committed_ = request.isolation_level == kReadCommitted;
  const size_t wanted = std::min(Prepare(), max_bytes_);
  share_ = call_.shared().fetch_bytes.ShareOf(call_.connection().address());
  share_.Reserve(wanted, kMinFetchBytes);
  max_bytes_ = share_.bytes();
  is_short_of_room_ = max_bytes_ < wanted;
  if (is_short_of_room_) min_bytes_ = std::min(min_bytes_, max_bytes_);
  if (max_bytes_ == 0 && wanted > 0) response_.throttle_time_ms = kNoRoomPauseMs;
  call_.broker().FindIdle(IdlePositions(), [work = shared_from_this()](IdleEnds ends) {
    work->call_.Continue([work, ends = std::move(ends)] { work->OnIdleFound(ends); });
  });
}

size_t FetchWork::Prepare() {
  const ClusterView view(call_);
  const bool by_id = call_.version() >= kFirstWithIds;
  if (!call_.request.rack_id.empty()) nearest_.emplace(call_, view);
  size_t wanted = 0;
  response_.topics.resize(call_.request.topics.size());
  for (Place place; place.topic < response_.topics.size(); ++place.topic) {
    const FetchRequest::Topic& topic = call_.request.topics[place.topic];
    const TopicInfo* known = by_id ? view.FindTopic(topic.id) : view.FindTopic(topic.name);
    FetchResponse::Topic& answer = response_.topics[place.topic];
    answer.name = known != nullptr ? known->name : topic.name;
    answer.id = topic.id;
    if (known != nullptr) max_batch_bytes_ = std::max(max_batch_bytes_, MaxBatchBytesOf(*known));
    answer.partitions.resize(topic.partitions.size());
    for (place.partition = 0; place.partition < topic.partitions.size(); ++place.partition) {
      FetchResponse::Partition& partition = AnswerAt(place);
      partition.index = AskedAt(place).index;
      partition.records.emplace();
      if (read_committed_) partition.aborted_transactions.emplace();
      by_id&& known == nullptr ? Fail(place, Code::kUnknownTopicId) : Admit(place, known);
      if (partition.error_code == Code::kNone) wanted += MaxBytesOf(AskedAt(place));
    }
  }
  return wanted;
}

void FetchWork::Admit(Place place, const TopicInfo* topic) {
  const FetchRequest::Partition& asked = AskedAt(place);
  const auto number = static_cast<size_t>(asked.index);
  if (topic == nullptr || number >= topic->partitions.size()) {
    return Fail(place, Code::kUnknownTopicOrPartition);
  }
  if (topic->kind != TopicKind::kRecords) {
    const Code code =
        CheckLeaderEpoch(call_.broker(), PartitionAt(place), asked.current_leader_epoch);
    if (code != Code::kNone) return Fail(place, code);
    if (asked.fetch_offset != 0) return Fail(place, Code::kOffsetOutOfRange);
    FetchResponse::Partition& answer = AnswerAt(place);
    answer.high_watermark = answer.last_stable_offset = answer.log_start_offset = 0;
    internal_ = PartitionAt(place);
    return;
  }
  NearestReplica::Route route;
  if (nearest_) route = nearest_->RouteOf(PartitionAt(place), asked);
  if (route.refusal != Code::kNone) return Fail(place, route.refusal);
  if (!route.nearer.empty()) return AdmitPart(place, std::move(route));
  idle_.push_back({.place = place,
                   .position = {.group = topic->partitions[number].group,
                                .offset = asked.fetch_offset,
                                .leader_epoch = asked.current_leader_epoch,
                                .read_committed = read_committed_,
                                .follower_may_serve = route.follower_may_serve}});
}

/// Nobody else uses this object yet.
void FetchWork::OnIdleFound(const IdleEnds& ends) {
  for (size_t index = 0; index < idle_.size(); ++index) {
    Idle& idle = idle_[index];
    if (const std::optional<LogEnds>& found = ends[index]) {
      FetchResponse::Partition& answer = AnswerAt(idle.place);
      answer.high_watermark = found->high_watermark;
      answer.last_stable_offset = found->last_stable_offset;
      answer.log_start_offset = found->log_start_offset;
    } else {
      idle.has_part = true;
      AdmitPart(idle.place, {.follower_may_serve = idle.position.follower_may_serve});
    }
  }
  if (nearest_) std::ranges::sort(parts_, {}, &Part::place);  // Admit has added some before
  ReadMore();
}

void FetchWork::AdmitPart(Place place, NearestReplica::Route route) {
  const Code code =
      CheckLeaderEpoch(call_.broker(), PartitionAt(place), AskedAt(place).current_leader_epoch);
  if (code != Code::kNone) return Fail(place, code);
  AddPart(place, std::move(route));
}

void FetchWork::AddPart(Place place, NearestReplica::Route route) {
  parts_.push_back({.place = place,
                    .where = PartitionAt(place),
                    .offset = AskedAt(place).fetch_offset,
                    .max_bytes = MaxBytesOf(AskedAt(place)),
                    .route = std::move(route)});
}

std::vector<ReadPosition> FetchWork::IdlePositions() const {
  std::vector<ReadPosition> positions;
  positions.reserve(idle_.size());
  for (const Idle& idle : idle_) positions.push_back(idle.position);
  return positions;
}

void FetchWork::Fail(Place place, Code code) {
  urgent_ = true;
  FetchResponse::Partition& answer = AnswerAt(place);
  answer.high_watermark = answer.last_stable_offset = answer.log_start_offset = -1;
  // Versions before 6 do not know the storage error, and kafka-go does not retry it.
  answer.error_code = code == Code::kKafkaStorageError ? Code::kNotLeaderOrFollower : code;
}

/// Replaces what the part had. REQUIRES: the lock, or nobody else yet.
void FetchWork::Take(Part* part, Result<FetchResult> result) {
  bytes_ -= std::exchange(part->bytes, 0);
  part->batches.clear();
  part->is_downloading = result.ok() && result->next_offset == part->offset;
  if (!result.ok()) return Fail(part->place, ReadCodeOf(result.error().code));
  FetchResponse::Partition& answer = AnswerAt(part->place);
  answer.high_watermark = result->high_watermark;
  answer.last_stable_offset = result->last_stable_offset;
  answer.log_start_offset = result->log_start_offset;
  if (result->read_from && nearest_) {
    urgent_ = true;
    answer.preferred_read_replica = result->read_from->value();
    nearest_->OnSentToFollower(part->where, part->offset);
  }
  part->batches = std::move(result->batches);
  part->aborted = std::move(result->aborted);
  for (const FetchedBatch& batch : part->batches) {
    part->bytes += batch.bytes.size();
    largest_batch_bytes_ = std::max(largest_batch_bytes_, batch.bytes.size());
  }
  bytes_ += part->bytes;
}

// ---- reading what is there ----

/// Answers may come before Broker::FetchAll returns; whoever ends a round begins the next.
void FetchWork::ReadMore() {
  for (std::vector<PartitionFetch> reads = PlanRound(); !reads.empty(); reads = PlanRound()) {
    call_.broker().FetchAll(std::move(reads));
    const std::lock_guard lock(mutex_);
    if (--unanswered_ > 0) return;
  }
  AfterReading();
}

/// A read brings one whole batch, however little it asks for. REQUIRES: the lock.
size_t FetchWork::ExpectedBatchBytes(size_t room) const {
  if (largest_batch_bytes_ == 0) return max_batch_bytes_;
  return std::max(largest_batch_bytes_, std::min(max_batch_bytes_, room / kReadsOfSmallBatches));
}

/// As many reads as the bytes allow. The first round asks all other partitions where they end, so
/// later rounds, which spend what is left of the bytes, skip those that have nothing new.
std::vector<PartitionFetch> FetchWork::PlanRound() {
  const std::lock_guard lock(mutex_);
  std::vector<PartitionFetch> reads;
  size_t room = max_bytes_ - std::min(bytes_, max_bytes_);
  const size_t batch_bytes = ExpectedBatchBytes(room);
  size_t room_for_batches = room;
  for (size_t index = next_; index < parts_.size() && (room > 0 || first_round_); ++index) {
    const Part& part = parts_[index];
    if (room > 0) next_ = index + 1;
    const FetchResponse::Partition& known = AnswerAt(part.place);
    const int64_t end = read_committed_ ? known.last_stable_offset : known.high_watermark;
    const bool has_records =
        known.error_code == Code::kNone && known.preferred_read_replica < 0 && end > part.offset;
    if (!first_round_ && !has_records) continue;
    const size_t bytes = std::min(part.max_bytes, room);
    reads.push_back({{.where = part.where,
                      .offset = part.offset,
                      .max_bytes = bytes,
                      .at_least_one_batch = room > 0,
                      .read_committed = read_committed_,
                      .follower_may_serve = part.route.follower_may_serve,
                      .nearer = first_round_ ? part.route.nearer : std::vector<NodeId>(),
                      .awaits_bucket = false,
                      .downloads = downloads_},
                     [work = shared_from_this(), index](Result<FetchResult> result) {
                       work->OnRead(index, std::move(result));
                     }});
    room_for_batches -= std::min(room_for_batches, std::max(bytes, batch_bytes));
    room = room_for_batches > 0 ? room - bytes : 0;
  }
  first_round_ = false;
  unanswered_ = reads.size() + 1;
  return reads;
}

void FetchWork::OnRead(size_t index, Result<FetchResult> result) {
  {
    const std::lock_guard lock(mutex_);
    Take(&parts_[index], std::move(result));
    if (--unanswered_ > 0) return;
  }
  call_.Continue([work = shared_from_this()] { work->ReadMore(); });
}

void FetchWork::AfterReading() {
  const int64_t now_us = call_.shared().NowUs();
  int64_t left_us = 0;
  bool wait = false;
  {
    const std::lock_guard lock(mutex_);
    // The answer must not be empty only because a download has not ended.
    if (bytes_ == 0 && std::ranges::any_of(parts_, &Part::is_downloading)) {
      min_bytes_ = 1;
      deadline_us_ = std::max(deadline_us_, now_us + kDownloadWaitUs);
    }
    left_us = deadline_us_ - now_us;

    wait = !urgent_ && bytes_ < min_bytes_ && left_us > 0;
    if (is_short_of_room_ && bytes_ > 0 && bytes_ + largest_batch_bytes_ > max_bytes_) {
      share_.NoteTooSmall();
    }
    share_.ShrinkTo(bytes_);
  }
  if (wait && (!parts_.empty() || !idle_.empty())) return Wait(left_us);
  if (wait && internal_) return WaitForNothing(*internal_, left_us);
  Finish();
}

// ---- waiting for more ----

void FetchWork::Wait(int64_t left_us) {
  std::vector<PartitionFetch> asks;
  IdleWatch watch;
  {
    const std::lock_guard lock(mutex_);
    const uint64_t wait = ++wait_;
    downloads_->BeginRound();
    waiters_ = std::make_shared<CancellationToken>(call_.gone());
    std::erase_if(idle_, [](const Idle& idle) { return idle.has_part; });
    // Of what is missing one partition at least will get this share or more.
    const size_t partitions = parts_.size() + idle_.size();
    awaited_of_each_ = (min_bytes_ - bytes_ + partitions - 1) / partitions;
    for (size_t index = 0; index < parts_.size(); ++index)
      asks.push_back(WaitOfPart(index, left_us));
    watch = {.positions = IdlePositions(),
             .max_wait_us = left_us,
             .abandoned = waiters_,
             .on_changed = std::bind_front(&FetchWork::OnIdleChanged, shared_from_this(), wait),
             .on_ended = std::bind_front(&FetchWork::OnWatchEnded, shared_from_this(), wait)};
  }
  call_.broker().FetchAll(std::move(asks));
  call_.broker().WatchIdle(std::move(watch));
}

/// REQUIRES: the lock.
PartitionFetch FetchWork::WaitOfPart(size_t index, int64_t left_us) {
  Part& part = parts_[index];
  part.awaited = part.bytes + awaited_of_each_;
  return {{.where = part.where,
           .offset = part.offset,
           .max_bytes =
               std::clamp(part.max_bytes, part.awaited, std::max(part.awaited, kWaitReadBytes)),
           .min_bytes = part.awaited,
           .max_wait_us = left_us,
           .abandoned = waiters_,
           .read_committed = read_committed_,
           .follower_may_serve = part.route.follower_may_serve,
           .awaits_bucket = false,
           .downloads = downloads_},
          [work = shared_from_this(), wait = wait_.load(), index](Result<FetchResult> result) {
            work->OnWaited(wait, index, std::move(result));
          }};
}

void FetchWork::OnIdleChanged(uint64_t wait, size_t index) {
  if (wait != wait_) return;
  std::unique_lock lock(mutex_);
  if (wait != wait_) return;
  Idle& idle = idle_[index];
  idle.has_part = true;
  AddPart(idle.place, {.follower_may_serve = idle.position.follower_may_serve});
  PartitionFetch fetch = WaitOfPart(parts_.size() - 1, deadline_us_ - call_.shared().NowUs());
  lock.unlock();
  call_.broker().Fetch(std::move(fetch.request), std::move(fetch.done));
}

void FetchWork::OnWatchEnded(uint64_t wait) {
  if (wait != wait_) return;
  {
    const std::lock_guard lock(mutex_);
    if (wait != wait_) return;
    // At the deadline the parts answer too, and they may bring records.
    if (!parts_.empty() && call_.shared().NowUs() >= deadline_us_) return;
    ++wait_;
    waiters_->Cancel();
  }
  call_.Continue([work = shared_from_this()] { work->Finish(); });
}

/// A reader of internal topics alone would ask again at once.
void FetchWork::WaitForNothing(const TopicPartition& internal, int64_t left_us) {
  call_.broker().Fetch({.where = internal, .max_wait_us = left_us, .internal_is_empty = true},
                       [work = shared_from_this()](const Result<FetchResult>&) { work->Finish(); });
}

void FetchWork::OnWaited(uint64_t wait, size_t index, Result<FetchResult> result) {
  if (wait != wait_) return;  // a worker may hold the lock for long, to build the answer
  const int64_t left_us = deadline_us_ - call_.shared().NowUs();
  bool done = false;
  {
    const std::lock_guard lock(mutex_);
    if (wait != wait_) return;  // it was over already
    ++wait_;
    waiters_->Cancel();
    Part& part = parts_[index];
    Take(&part, std::move(result));
    // With less than it was asked for it can't wait: the next batch is too large, or too many wait.
    const bool waits_no_more = part.bytes < part.awaited || left_us <= 0;
    done = urgent_ || bytes_ >= min_bytes_ || waits_no_more || call_.gone()->cancelled();
  }
  call_.Continue(
      [work = shared_from_this(), done, left_us] { done ? work->Finish() : work->Wait(left_us); });
}

// ---- the answer ----

void FetchWork::Finish() {
  const std::lock_guard lock(mutex_);
  // Some clients take an empty answer before the end for a gap, and skip records.
  if (bytes_ == 0) {
    for (const Part& part : parts_) {
      if (part.is_downloading) Fail(part.place, Code::kNotLeaderOrFollower);
    }
  }
  // Again, so that no record leaves that was written after a right was taken away.
  for (const Part& part : parts_) {
    if (part.batches.empty() || gate_.AllowsTopic(part.where.topic)) continue;
    Fail(part.place, Code::kTopicAuthorizationFailed);
  }
  // What a wait brought was not reserved before, nor a batch that is larger than was asked for.
  const bool has_room = share_.TryResize(bytes_);
  if (!has_room) response_.throttle_time_ms = kNoRoomPauseMs;
  size_t bytes = 0;
  for (const Part& part : parts_) {
    FetchResponse::Partition& answer = AnswerAt(part.place);
    if (answer.error_code != Code::kNone || !has_room) continue;
    size_t served = 0;
    for (const FetchedBatch& batch : part.batches) {
      // Reads ran side by side, and each may have brought one batch too many.
      if (bytes > 0 && bytes + batch.bytes.size() > max_bytes_) break;
      bytes += batch.bytes.size();
      AddServedBatch(batch, &*answer.records);
      ++served;
    }
    if (read_committed_) {
      answer.aborted_transactions =
          AbortedListOf(std::span(part.batches).first(served), part.aborted);
    }
  }
  NameLeaders();
  // As Kafka does when it throttles: a partition that is left out cannot be taken for a gap.
  if (response_.throttle_time_ms > 0 && bytes == 0 && !urgent_) response_.topics.clear();
  // Most clients do not heed the pause, and would ask again at once.
  if (response_.throttle_time_ms > 0 && call_.shared().options.throttle != nullptr)
    call_.connection().Mute(int64_t{kNoRoomPauseMs} * 1000);
  share_.ShrinkTo(bytes);
  call_.Answer(response_, std::move(share_));
  // Waits that were given up keep this object a little longer: not what it holds.
  call_.request = {};
  idle_ = std::vector<Idle>();
  parts_.clear();
  response_ = {};
}

void FetchWork::NameLeaders() {
  for (const Part& part : parts_) {
    FetchResponse::Partition& answer = AnswerAt(part.place);
    if (answer.error_code != Code::kNotLeaderOrFollower) continue;
    if (nearest_) answer.preferred_read_replica = nearest_->SendOn(part.where);
    const auto hint = HintFor(call_.broker(), call_.connection(), part.where);
    if (!hint) continue;
    answer.current_leader = hint->leader;
    AddEndpoint(hint->endpoint, &response_.node_endpoints);
  }
}

}  // namespace jangada::server::kafka
