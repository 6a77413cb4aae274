#include "server/grpc/groups/group_lag.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <utility>

#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/call/status_map.h"

namespace jangada::server::grpc_api {
namespace {

/// How long a partition may take to answer one question, a change of its leader included.
constexpr int64_t kLagQuestionUs = 3'000'000;
/// Each of them holds a batch.
constexpr size_t kMaxTimestampFetches = 64;
/// Fetches for one timestamp. From the second on, each asks for four times as much.
constexpr int kMaxLagTries = 6;
constexpr size_t kSecondFetchBytes = 4 << 10;

using LagPartition = v1::DescribeGroupResponse::Partition;

/// The first unread record of all groups that are at one offset of a partition.
struct FirstUnread {
  TopicPartition where;
  RecordTimes::Position position;
  int64_t last_stable_offset = 0;
  std::vector<LagPartition*> partitions;
};

/// Fills all of the line but the age of a lag. Returns the first unread offset, if there is a lag.
std::optional<int64_t> CountLag(const LagLine& line, const PartitionEnds& ends) {
  LagPartition& partition = *line.partition;
  const int64_t records_end_offset = ends.latest.records_end_offset;
  // Markers and aborted records that were deleted behind the last record are not missed, also
  // where the trim did not say so.
  partition.set_log_start_offset(
      std::min(ends.earliest.deleted_records_end_offset, records_end_offset));
  partition.set_log_end_offset(ends.latest.offset);
  if (line.last_stable_offset != nullptr) *line.last_stable_offset = ends.latest.last_stable_offset;
  if (partition.committed_offset() < 0) return std::nullopt;
  const int64_t next = std::max(partition.committed_offset(), ends.earliest.offset);
  partition.set_lag_records(std::max<int64_t>(records_end_offset - next, 0));
  if (partition.lag_records() > 0) return next;
  partition.set_lag_ms(0);
  return std::nullopt;
}

/// Of the first record that compaction has left in the batch, from the offset `from` on.
RecordTimes::Entry TimeOfFirstRecord(const FetchedBatch& batch, int64_t from,
                                     int64_t last_stable_offset) {
  google::protobuf::RepeatedPtrField<v1::Record> records;
  const auto appended = AppendRecords(batch, from, std::numeric_limits<int64_t>::max(),
                                      /*max_bytes=*/0, &records);
  RecordTimes::Entry entry;
  entry.fetched_at = Now();
  if (appended.ok() && !records.empty()) entry.timestamp_ms = records[0].timestamp_ms();
  if (batch.base_offset >= last_stable_offset) entry.open_transaction_offset = last_stable_offset;
  return entry;
}

class LagMeasurement : public std::enable_shared_from_this<LagMeasurement> {
 public:
  LagMeasurement(ServiceContext& shared, const CallScope& scope, int64_t refetch_after_us,
                 Callback<> done)
      : shared_(shared), scope_(scope), refetch_after_(refetch_after_us), done_(std::move(done)) {}

  void Begin(const std::vector<LagLine>& lines) {
    for (const LagLine& line : lines) {
      line.partition->set_lag_records(-1);
      line.partition->set_lag_ms(-1);
      lines_[{line.partition->topic(), line.partition->partition()}].push_back(line);
    }
    std::vector<TopicPartition> partitions;
    for (const auto& [where, of_partition] : lines_) partitions.push_back(where);
    unanswered_ = partitions.size();
    // A fetch at this node heeds no deadline while it waits for the disk or the bucket.
    const auto cancel_fetches = [token = fetch_cancellation_] { token->Cancel(); };
    cancel_id_ = scope_.cancellation->OnCancel(cancel_fetches);
    RunAfter(std::max<int64_t>(scope_.MicrosLeft(), 0), cancel_fetches);
    shared_.forwarding.ListEnds(partitions, scope_.WithDeadline(AfterNow(kLagQuestionUs)),
                                [self = shared_from_this()](const TopicPartition& where,
                                                            const Result<PartitionEnds>& ends) {
                                  self->OnEnds(where, ends);
                                });
  }

 private:
  /// Timestamps that are not known at all come first. Among them the smallest lags do: those
  /// records are in memory, and must not wait behind others that a slow bucket holds.
  using Priority = std::pair<bool, int64_t>;
  using FetchQueue = std::multimap<Priority, std::shared_ptr<const FirstUnread>>;

  void OnEnds(const TopicPartition& where, const Result<PartitionEnds>& ends) {
    FetchQueue fetches;
    if (ends.ok()) {
      fetches = CountLags(where, *ends);
    } else {
      const v1::ErrorDetail error = DetailOf(ends.error(), &where, shared_.broker);
      for (const LagLine& line : lines_.at(where)) *line.partition->mutable_error() = error;
    }
    std::unique_lock lock(mutex_);
    --unanswered_;
    queue_.merge(fetches);
    Continue(std::move(lock));
  }

  /// Returns the fetches that the ages still need.
  FetchQueue CountLags(const TopicPartition& where, const PartitionEnds& ends) {
    std::map<int64_t, std::vector<LagPartition*>> by_offset;
    for (const LagLine& line : lines_.at(where)) {
      if (const auto next = CountLag(line, ends)) by_offset[*next].push_back(line.partition);
    }
    FetchQueue fetches;
    const auto topic = shared_.broker.metadata()->FindTopic(where.topic);
    if (topic == nullptr) return fetches;
    const TimePoint now = Now();
    for (auto& [offset, partitions] : by_offset) {
      FirstUnread unread{.where = where,
                         .position = {topic->id, where.partition, ends.latest.leader_epoch, offset},
                         .last_stable_offset = ends.latest.last_stable_offset,
                         .partitions = std::move(partitions)};
      const auto known = shared_.record_times.Find(unread.position, unread.last_stable_offset, now);
      if (known) {
        SetAges(unread, *known);
        const bool may_change = topic->compacts || !known->timestamp_ms;
        if (!may_change || now - known->fetched_at < refetch_after_) continue;
      }
      fetches.emplace(Priority(known.has_value(), ends.latest.offset - offset),
                      std::make_shared<const FirstUnread>(std::move(unread)));
    }
    return fetches;
  }

  void SetAges(const FirstUnread& unread, const RecordTimes::Entry& entry) const {
    const int64_t age_ms = entry.timestamp_ms
                               ? std::max<int64_t>(shared_.broker.DateMs() - *entry.timestamp_ms, 0)
                               : -1;
    for (LagPartition* partition : unread.partitions) partition->set_lag_ms(age_ms);
  }

  /// Begins the fetches that have room, or ends the measurement.
  void Continue(std::unique_lock<std::mutex> lock) {
    if (fetch_cancellation_->cancelled()) queue_.clear();
    std::vector<std::shared_ptr<const FirstUnread>> begun;
    for (; !queue_.empty() && fetching_ < kMaxTimestampFetches; ++fetching_) {
      begun.push_back(std::move(queue_.extract(queue_.begin()).mapped()));
    }
    const bool is_done = unanswered_ == 0 && fetching_ == 0;
    lock.unlock();
    for (const auto& unread : begun) Fetch(unread, unread->position.offset, 0);
    if (!is_done) return;
    scope_.cancellation->Forget(cancel_id_);
    done_();
  }

  /// The first batch holds the record, unless it is a marker or was aborted. Behind an open
  /// transaction, or very many aborted records, any record must do.
  void Fetch(const std::shared_ptr<const FirstUnread>& unread, int64_t offset, int tries) {
    const bool committed = offset < unread->last_stable_offset && tries < kMaxLagTries - 1;
    CallScope scope = scope_.WithDeadline(AfterNow(kLagQuestionUs));
    scope.cancellation = fetch_cancellation_;
    shared_.forwarding.Fetch(
        {.where = unread->where,
         .offset = offset,
         .max_bytes = tries == 0 ? 1 : kSecondFetchBytes << (2 * (tries - 1)),
         .min_bytes = 0,
         .topic_id = unread->position.topic_id},
        committed ? v1::ISOLATION_READ_COMMITTED : v1::ISOLATION_READ_UNCOMMITTED, scope,
        [self = shared_from_this(), unread, offset, tries](const Result<FetchResult>& fetched) {
          if (fetched.ok() && !fetched->batches.empty()) {
            return self->OnBatch(unread, fetched->batches.front(), offset);
          }
          if (fetched.ok() && fetched->next_offset > offset && tries + 1 < kMaxLagTries) {
            return self->Fetch(unread, fetched->next_offset, tries + 1);
          }
          self->EndFetch();
        });
  }

  void OnBatch(const std::shared_ptr<const FirstUnread>& unread, const FetchedBatch& batch,
               int64_t offset) {
    // The batch may expand to many megabytes.
    const bool is_costly = IsCostlyToServe(std::span(&batch, 1), v1::RECORD_FORMAT_UNSPECIFIED);
    shared_.RunByCost(is_costly, scope_.turn, [self = shared_from_this(), unread, batch, offset] {
      const RecordTimes::Entry entry = TimeOfFirstRecord(batch, offset, unread->last_stable_offset);
      self->shared_.record_times.Put(unread->position, entry);
      self->SetAges(*unread, entry);
      self->EndFetch();
    });
  }

  /// Not from within the answer: fetches that fail at once would make a deep stack.
  void EndFetch() {
    RunAfter(0, [self = shared_from_this()] {
      std::unique_lock lock(self->mutex_);
      --self->fetching_;
      self->Continue(std::move(lock));
    });
  }

  ServiceContext& shared_;
  const CallScope scope_;
  const std::chrono::microseconds refetch_after_;
  const std::shared_ptr<CancellationToken> fetch_cancellation_ =
      std::make_shared<CancellationToken>();
  Callback<> done_;

  // Constant once the first question is asked.
  std::map<TopicPartition, std::vector<LagLine>> lines_;
  uint64_t cancel_id_ = 0;

  std::mutex mutex_;
  // Under mutex_.
  size_t unanswered_ = 0;  // partitions whose ends are awaited
  size_t fetching_ = 0;
  FetchQueue queue_;
};

}  // namespace

void MeasureLags(ServiceContext& shared, const CallScope& scope, const std::vector<LagLine>& lines,
                 int64_t refetch_after_us, Callback<> done) {
  if (lines.empty()) return done();
  std::make_shared<LagMeasurement>(shared, scope, refetch_after_us, std::move(done))->Begin(lines);
}

}  // namespace jangada::server::grpc_api
