#include "tests/sim/bucket/archive_reader.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/choice.h"
#include "tests/sim/committed_reads.h"
#include "tests/sim/durations.h"

namespace jangada::sim {
namespace {

using history::Anomaly;
using server::Broker;

/// Of the committed records from the log start up to `end`; -1: there is none.
int64_t GreatestTimestamp(const CompactedLog& log, int64_t end) {
  int64_t greatest_ms = -1;
  for (int64_t offset = log.points().log_start; offset < end; ++offset) {
    if (log.IsCommitted(offset)) greatest_ms = std::max(greatest_ms, log.At(offset).timestamp_ms);
  }
  return greatest_ms;
}

}  // namespace

ArchiveReader::ArchiveReader(ClientContext& context, BackupModel& model, Random random)
    : context_(context),
      model_(model),
      partitions_(PartitionsOf(context.swarm.bucket.tiered)),
      random_(random),
      routes_(context, Random(random_.Next())) {}

const PartitionModel& ArchiveReader::ModelOf(const server::TopicPartition& where) {
  const auto topic = model_.metadata().FindTopic(where.topic);
  return model_.Of(topic->partitions[static_cast<size_t>(where.partition)].group);
}

/// Often just below the local start. REQUIRES: it has records.
int64_t ArchiveReader::AnyOffset(const PartitionModel& partition) {
  const int64_t start = partition.log.points().log_start;
  if (random_.Chance(1, 4)) return std::max(start, partition.local_start() - 1);
  return start +
         static_cast<int64_t>(random_.Below(static_cast<uint64_t>(partition.log.end() - start)));
}

void ArchiveReader::Think() {
  if (partitions_.empty()) return;
  context_.world.After(static_cast<int64_t>(random_.Below(150 * kMs)), [this] {
    if (is_finished_) return;
    const server::TopicPartition& where = OneOf(partitions_, random_);
    const PartitionModel& partition = ModelOf(where);
    if (partition.log.points().log_start == partition.log.end()) return Think();
    const uint64_t question = random_.Below(8);
    if (question == 0) return AskForEpoch(where);
    if (question == 1) return Search(where, server::kMaxTimestampOffset);
    if (question > 3) return FetchAny(where);
    const int64_t timestamp_ms = partition.log.At(AnyOffset(partition)).timestamp_ms;
    Search(where, timestamp_ms + static_cast<int64_t>(random_.Below(2)));
  });
}

// ---- fetches ----

void ArchiveReader::FetchAny(const server::TopicPartition& where) {
  server::FetchRequest request{.where = where, .offset = AnyOffset(ModelOf(where))};
  const uint64_t size = random_.Below(3);
  if (size < 2) request.max_bytes = size == 0 ? 1 : 1 + random_.Below(4'000);
  if (random_.Chance(1, 2)) {
    request.min_bytes = 1;
    request.max_wait_us = 100 * kMs;
  }
  request.read_committed = random_.Chance(1, 2);
  request.follower_may_serve = random_.Chance(1, 4);
  request.awaits_bucket = random_.Chance(2, 3);
  Fetch(request, [this](bool) { Think(); });
}

void ArchiveReader::Fetch(const server::FetchRequest& request,
                          const std::function<void(bool)>& done) {
  const PartitionModel& partition = ModelOf(request.where);
  const bool is_remote = request.offset < partition.local_start();
  const auto ask = [request](Broker& broker, Callback<Result<server::FetchResult>> reply) {
    broker.Fetch(request, std::move(reply));
  };
  const auto take = [=, this, &partition](const Result<server::FetchResult>& fetched) {
    const bool is_deleted = request.offset < partition.log.points().log_start;
    if (!fetched.ok() && is_remote && !is_deleted &&
        fetched.error().code == ErrorCode::kOffsetOutOfRange) {
      model_.Report("a reader", partition, Anomaly{"out-of-range", fetched.error().message});
    }
    if (!fetched.ok() || fetched->batches.empty()) return done(is_deleted);
    if (is_remote) context_.reached.Count(Rare::kRemoteRead);
    if (is_remote && !fetched->aborted.empty()) context_.reached.Count(Rare::kRemoteAbortsRead);
    JudgeFetch(request, *fetched);
    done(true);
  };
  if (!request.follower_may_serve) {
    return routes_.Ask<server::FetchResult>(Target::Leader(request.where), ask, take,
                                            request.max_wait_us);
  }
  const auto machines = static_cast<uint64_t>(context_.swarm.machines());
  context_.client_network.Ask<server::FetchResult>(
      NodeId(static_cast<int32_t>(1 + random_.Below(machines))), kSecond, ask, take);
}

void ArchiveReader::JudgeFetch(const server::FetchRequest& request,
                               const server::FetchResult& fetched) {
  const PartitionModel& partition = ModelOf(request.where);
  const auto report = [&](const CompactedLog::Verdict& verdict) {
    model_.Report("a fetch from " + std::to_string(request.offset), partition, verdict);
  };
  Excerpt read{.from = std::max(request.offset, partition.log.points().log_start)};
  for (const server::FetchedBatch& batch : fetched.batches) {
    report(CompactedLog::Unpack(batch.bytes.view(), batch.base_offset, &read));
    if (std::cmp_not_equal(batch.leader_epoch, partition.TermOf(batch.base_offset))) {
      report(Anomaly{"wrong-epoch", "of the batch at " + std::to_string(batch.base_offset)});
    }
  }
  if (read.records.empty()) return;
  read.to = read.records.back().offset + 1;
  report(partition.log.Judge(read));
  if (!request.read_committed || context_.world.stopped()) return;
  std::set<int64_t> shown;
  for (const server::FetchedBatch& batch : ShownByKafkaClient(fetched)) {
    const int32_t last = storage::ReadBatchHeader(batch.bytes.view()).value().last_offset_delta;
    for (int32_t delta = 0; delta <= last; ++delta) shown.insert(batch.base_offset + delta);
  }
  report(partition.log.JudgeShown(read, shown));
}

void ArchiveReader::ReadImpatiently(int64_t wait_us) {
  for (const server::TopicPartition& where : Shuffled(partitions_, random_)) {
    const PartitionModel& partition = ModelOf(where);
    const int64_t start = partition.log.points().log_start;
    if (partition.local_start() == start) continue;
    is_waiting_ = true;
    return Insist({.where = where,
                   .offset = (start + partition.local_start()) / 2,
                   .min_bytes = 1,
                   .max_wait_us = wait_us,
                   .awaits_bucket = false});
  }
}

void ArchiveReader::Insist(const server::FetchRequest& request) {
  Fetch(request, [this, request](bool is_served) {
    is_waiting_ = !is_served;
    if (is_waiting_) context_.world.After(10 * kMs, [this, request] { Insist(request); });
  });
}

// ---- other questions ----

void ArchiveReader::Search(const server::TopicPartition& where, int64_t timestamp_ms) {
  const PartitionModel& partition = ModelOf(where);
  const auto judge = [this, &partition, timestamp_ms,
                      end = partition.AcknowledgedBefore(INT64_MAX)](
                         const server::ListedOffset& found) -> CompactedLog::Verdict {
    const CompactedLog& log = partition.log;
    if (found.offset >= 0 && found.offset < partition.local_start()) {
      context_.reached.Count(Rare::kRemoteSearch);
    }
    if (found.offset >= 0 && timestamp_ms >= 0) return log.JudgeSearch(timestamp_ms, found.offset);
    const int64_t greatest_ms = GreatestTimestamp(log, end);
    if (greatest_ms < (timestamp_ms >= 0 ? timestamp_ms : found.timestamp_ms + 1)) return {};
    return Anomaly{"search-by-time", "it finds offset " + std::to_string(found.offset) + " of " +
                                         std::to_string(found.timestamp_ms) + ", and one is of " +
                                         std::to_string(greatest_ms)};
  };
  routes_.Ask<server::ListedOffset>(
      Target::Leader(where),
      [where, timestamp_ms](Broker& broker, Callback<Result<server::ListedOffset>> reply) {
        broker.ListOffset(where, timestamp_ms, std::move(reply));
      },
      [this, &partition, timestamp_ms, judge](const Result<server::ListedOffset>& found) {
        if (found.ok()) {
          model_.Report("a search for " + std::to_string(timestamp_ms), partition, judge(*found));
        }
        Think();
      });
}

/// A consumer that is told too early an end believes that its records were truncated.
void ArchiveReader::AskForEpoch(const server::TopicPartition& where) {
  const PartitionModel& partition = ModelOf(where);
  const int64_t offset = AnyOffset(partition);
  const raft::Term term = partition.TermOf(offset);
  const auto next = std::find_if(partition.terms.upper_bound(offset), partition.terms.end(),
                                 [term](const auto& later) { return later.second > term; });
  if (next == partition.terms.end()) return Think();
  routes_.Ask<server::EpochEnd>(
      Target::Leader(where),
      [where, term](Broker& broker, Callback<Result<server::EpochEnd>> reply) {
        broker.FindEpochEnd(where, static_cast<int32_t>(term), std::move(reply));
      },
      [this, &partition, term, end = next->first](const Result<server::EpochEnd>& told) {
        const int64_t latest = std::max(end, partition.log.points().log_start);
        if (told.ok() && told->epoch >= 0 &&
            (told->end_offset < end || told->end_offset > latest)) {
          model_.Report("a reader", partition,
                        Anomaly{"wrong-epoch", "epoch " + std::to_string(term) + " ends at " +
                                                   std::to_string(end) + ", not at " +
                                                   std::to_string(told->end_offset)});
        }
        Think();
      });
}

}  // namespace jangada::sim
