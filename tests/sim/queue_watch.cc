#include "tests/sim/queue_watch.h"

#include <algorithm>

#include "server/cluster/queue_config.h"
#include "storage/record_batch/records.h"

namespace jangada::sim {
namespace {

constexpr int64_t kSlackOfWrongClockMs = 2'000;

int64_t NumberInHeader(const storage::Record& record, std::string_view name) {
  const auto header = std::ranges::find(record.headers, name, &RecordHeader::key);
  return header == record.headers.end() ? 0 : std::stoll(header->value.value_or(""));
}

QueueWatch::Kind KindOfJob(const storage::Record& job) {
  constexpr int64_t kFailingEvery = 23;
  constexpr int64_t kLongEvery = 101;
  const int64_t value = std::stoll(job.value.value_or(""));
  if (value % kLongEvery == 0) return QueueWatch::Kind::kLong;
  return value % kFailingEvery == 0 ? QueueWatch::Kind::kAlwaysFails : QueueWatch::Kind::kOrdinary;
}

bool Contains(server::OffsetRange range, int64_t offset) {
  return range.first <= offset && offset < range.end;
}

/// Whether the leader that got `call` must know of `answer`.
bool Follows(QueueWatch::Arrival call, const std::optional<QueueWatch::Arrival>& answer) {
  return answer && call.at_us > answer->at_us;
}

}  // namespace

QueueWatch::QueueWatch(ClientContext& context, Cluster& cluster)
    : context_(context), order_(context, cluster) {
  const std::vector<Fault>& faults = context.swarm.faults;
  if (std::ranges::find(faults, FaultKind::kWallJump, &Fault::kind) != faults.end()) {
    slack_ms_ = kSlackOfWrongClockMs;
  }
}

void QueueWatch::Fail(const char* rule, const server::TopicPartition& where, int64_t offset,
                      const std::string& what) {
  context_.judge.Fail(rule, "offset " + std::to_string(offset) + " of " + where.topic + "/" +
                                std::to_string(where.partition) + " " + what);
}

void QueueWatch::OnWritten(const server::TopicPartition& where,
                           const std::vector<storage::Record>& jobs) {
  for (const storage::Record& job : jobs) {
    const int64_t due_ms = NumberInHeader(job, server::kDeliverAtHeader);
    order_.Learn(where.partition, job);
    progress_.OnWritten(where.partition, job.offset, due_ms > 0 ? due_ms + slack_ms_ : 0);
  }
}

void QueueWatch::OnAcquired(const server::TopicPartition& where, Arrival arrival,
                            const server::AcquiredRecords& acquired) {
  const bool is_open = acquired.lock_ms > 0;
  if (acquired.ranges.empty() && !acquired.has_more && is_open && arrival.is_at_leader) {
    progress_.OnEmptyAnswer(where.partition, arrival.log_start_offset);
  }
  std::map<int64_t, storage::Record> records;
  for (const server::FetchedBatch& batch : acquired.batches) {
    auto decoded = storage::DecodeRecords(batch.bytes.view(), batch.base_offset).value();
    for (storage::Record& record : decoded) records[record.offset] = std::move(record);
  }
  for (const auto& [offset, record] : records) order_.Learn(where.partition, record);
  std::vector<int64_t> offsets;
  for (const server::AcquiredRange& range : acquired.ranges) {
    if (range.delivery_count > context_.swarm.queues.delivery_limit) {
      Fail("delivery-limit", where, range.offsets.first, "is delivered too often");
    }
    for (int64_t offset = range.offsets.first; offset < range.offsets.end; ++offset) {
      const auto record = records.find(offset);
      if (record == records.end()) return Fail("job-missing", where, offset, "is in no batch");
      OnDelivery(where, arrival, record->second);
      offsets.push_back(offset);
    }
  }
  order_.OnDelivered(where.partition, offsets, arrival.at_us);
}

void QueueWatch::OnDelivery(const server::TopicPartition& where, Arrival arrival,
                            const storage::Record& record) {
  Job& job = jobs_[where.partition][record.offset];
  job.kind = KindOfJob(record);
  progress_.OnDelivered(where.partition, record.offset);
  if (Follows(arrival, job.accepted)) {
    Fail("accepted-job-returns", where, record.offset,
         "is delivered in term " + std::to_string(arrival.term) +
             ", after its acceptance in term " +
             std::to_string(job.accepted.value_or(Arrival()).term));
  }
  const int64_t due_ms = std::max(NumberInHeader(record, server::kDeliverAtHeader),
                                  Follows(arrival, job.released) ? job.retry_ms : 0);
  if (due_ms > 0) context_.reached.Count(Rare::kDelayedJobDelivered);
  if (const int64_t early_ms = due_ms - context_.NowMs(); early_ms > slack_ms_) {
    Fail("early-job", where, record.offset, "comes " + std::to_string(early_ms) + " ms early");
  }
}

void QueueWatch::OnAcknowledging(const server::AcknowledgeRecords& request) {
  for (const server::Acknowledgement& one : request.acknowledgements) {
    if (one.type == server::AcknowledgeType::kRenew)
      progress_.OnRenewing(request.worker.where.partition, one.offsets);
    if (one.type != server::AcknowledgeType::kAccept) continue;
    for (int64_t offset = one.offsets.first; offset < one.offsets.end; ++offset) {
      jobs_[request.worker.where.partition][offset].may_be_accepted = true;
    }
  }
}

void QueueWatch::OnAcknowledged(const server::AcknowledgeRecords& request, Arrival arrival,
                                const server::Acknowledged& answer) {
  const Arrival answered{context_.world.now_us(), arrival.term};
  if (!answer.not_held.empty()) context_.reached.Count(Rare::kLockLost);
  for (const server::Acknowledgement& one : request.acknowledgements) {
    for (int64_t offset = one.offsets.first; offset < one.offsets.end; ++offset) {
      const auto has_it = [offset](server::OffsetRange range) { return Contains(range, offset); };
      if (std::ranges::any_of(answer.not_held, has_it)) continue;
      Job& job = jobs_[request.worker.where.partition][offset];
      NoteProgress(request.worker.where.partition, offset, one, arrival);
      if (one.delay_ms && redrives_ == 0) {
        job.released = answered;
        job.retry_ms = NodeClock::kEpochMs + arrival.at_us / 1000 + one.delay_ms.value_or(0);
      }
      if (one.type != server::AcknowledgeType::kAccept) continue;
      if (job.accepted) Fail("accepted-twice", request.worker.where, offset, "is accepted twice");
      order_.OnAccepted(request.worker.where.partition, offset, arrival.at_us);
      job.accepted = answered;
      ++acceptances_;
    }
  }
}

/// Only a settlement that names its delivery shows whether that was the last one.
void QueueWatch::NoteProgress(int32_t partition, int64_t offset,
                              const server::Acknowledgement& settled, Arrival arrival) {
  using Type = server::AcknowledgeType;
  if (settled.type == Type::kRenew) return progress_.OnRenewing(partition, {offset, offset + 1});
  progress_.OnSettled(partition, offset, arrival.at_us);
  const QueuePlan& plan = context_.swarm.queues;
  if (settled.type != Type::kRelease || settled.delivery_count == 0 ||
      settled.delivery_count >= plan.delivery_limit)
    return;
  const int64_t delay_ms =
      settled.delay_ms.value_or(plan.backoff_ms << (settled.delivery_count - 1));
  progress_.OnReleased(partition, offset, arrival.at_us, delay_ms > 0 ? delay_ms + slack_ms_ : 0);
}

void QueueWatch::OnRedriving() {
  ++redrives_;
  order_.OnRedriving();
  for (auto& [partition, jobs] : jobs_) {
    for (auto& [offset, job] : jobs) job.released.reset();
  }
}

bool QueueWatch::IsFar(const storage::Record& job) const {
  return NumberInHeader(job, server::kDeliverAtHeader) > context_.NowMs() + kFarDelayMs / 2;
}

void QueueWatch::AddLetter(const storage::Record& letter) {
  context_.reached.Count(Rare::kDeadLetter);
  const server::TopicPartition where{
      context_.swarm.queues.jobs().name,
      static_cast<int32_t>(NumberInHeader(letter, "__dlq.errors.partition"))};
  const int64_t offset = NumberInHeader(letter, "__dlq.errors.offset");
  Job& job = jobs_[where.partition][offset];
  job.copy = letter.value;
  // A crowded target forgets producers.
  if (++job.letters > 1 + redrives_ && !context_.swarm.IsCrowded()) {
    Fail("letter-doubled", where, offset, "has a dead letter too many");
  }
  if (job.accepted && redrives_ == 0) Fail("accepted-and-dead", where, offset, "has both fates");
}

void QueueWatch::JudgeJob(const server::TopicPartition& where, const storage::Record& record) {
  const Job& job = jobs_[where.partition][record.offset];
  if (job.letters == 0 && !job.may_be_accepted && !IsFar(record)) {
    Fail("job-lost", where, record.offset, "is finished, but neither accepted nor a dead letter");
  }
  if (job.letters > 0 && job.copy != record.value) {
    Fail("wrong-letter", where, record.offset, "has another value than its dead letter");
  }
}

}  // namespace jangada::sim
