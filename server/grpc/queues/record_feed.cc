#include "server/grpc/queues/record_feed.h"

#include <algorithm>
#include <utility>

#include "server/grpc/call/answer_cost.h"
#include "server/grpc/call/convert.h"

namespace jangada::server::grpc_api {
namespace {

constexpr size_t kLargestDeliveryBytes = 256 << 20;

/// Each batch is unpacked once. The records between the ranges are decoded for nothing, but a batch
/// comes whole only if a good part of it is acquired.
RecordFeed::DeliveryBatch DeliveryBatchOf(const TopicPartition& where,
                                          const AcquiredRecords& acquired) {
  RecordFeed::DeliveryBatch delivery_batch{.is_suspect = acquired.is_suspect};
  std::map<int64_t, int32_t> wanted;  // the deliveries of each offset
  for (const AcquiredRange& range : acquired.ranges) {
    for (int64_t at = range.offsets.first; at < range.offsets.end; ++at)
      wanted[at] = range.delivery_count;
  }
  for (const FetchedBatch& batch : acquired.batches) {
    const Result<int64_t> end = EndOffsetOf(batch);
    auto next = wanted.lower_bound(batch.base_offset);
    while (end.ok() && next != wanted.end() && next->first < *end) {
      const int64_t last = std::prev(wanted.lower_bound(*end))->first;
      google::protobuf::RepeatedPtrField<v1::Record> records;
      const Result<Appended> appended =
          AppendRecords(batch, next->first, last + 1, SIZE_MAX, &records, kLargestDeliveryBytes);
      const int64_t resume_offset =
          std::max(next->first + 1, appended.ok() ? appended->next_offset : 0);
      for (v1::Record& record : records) {
        const auto node = wanted.extract(record.offset());
        if (node.empty()) continue;
        delivery_batch.bytes += record.ByteSizeLong();
        v1::ReceiveResponse::Delivery& delivery = *delivery_batch.deliveries.Add();
        delivery.set_topic(where.topic);
        delivery.set_partition(where.partition);
        delivery.set_delivery_count(node.mapped());
        *delivery.mutable_record() = std::move(record);
      }
      next = wanted.lower_bound(resume_offset);
    }
  }
  for (const auto& [offset, deliveries] : wanted)
    delivery_batch.unreadable.push_back({where, offset});
  return delivery_batch;
}

}  // namespace

void RecordFeed::Assign(const std::vector<AssignedPartitions>& assignment) {
  std::map<TopicPartition, Source> before = std::exchange(partitions_, {});
  for (const AssignedPartitions& topic : assignment) {
    for (const int32_t partition : topic.partitions) {
      partitions_[{topic.topic, partition}] = std::move(before[{topic.topic, partition}]);
    }
  }
  may_have_failed_ = true;
  OnTick();
}

void RecordFeed::OnTick() {
  if (!std::exchange(may_have_failed_, false)) return;
  for (const auto& [where, source] : partitions_) {
    if (source.state != State::kFailed) continue;
    source.wait == nullptr ? WaitInLine(where) : Watch(where);
  }
}

bool RecordFeed::ReachesAllLeaders() const {
  const Broker& broker = context_.shared.broker;
  return !partitions_.empty() && std::ranges::all_of(partitions_, [&broker](const auto& partition) {
    const std::optional<NodeId> leader = broker.LeaderOf(partition.first);
    return leader && broker.IsLive(*leader);
  });
}

void RecordFeed::Set(const TopicPartition& where, State state) {
  Source& source = partitions_.at(where);
  source.state = state;
  may_have_failed_ |= state == State::kFailed;
  if (state != State::kHasRecords) return;
  source.wait.reset();
  if (std::ranges::count(ready_partitions_, where) == 0) ready_partitions_.push_back(where);
}

void RecordFeed::WaitInLine(const TopicPartition& where) {
  Source& source = partitions_.at(where);
  source.state = State::kWatched;
  source.wait = std::make_unique<Wait>();
  source.wait->place.emplace(
      context_.shared.watch_lines, context_.queue, where,
      context_.OnStrand<>(source.wait->lifetime.Guard([this, where] { Watch(where); })));
}

void RecordFeed::Watch(const TopicPartition& where) {
  Source& source = partitions_.at(where);
  source.state = State::kWatched;
  const auto on_watched = [this, where](const Result<bool>& has_records) {
    if (has_records.ok() && !*has_records) return Watch(where);
    Set(where, has_records.ok() ? State::kHasRecords : State::kFailed);
  };
  context_.leaders.Watch(context_.WorkerAt(where),
                         context_.OnStrand<Result<bool>>(source.wait->lifetime.Guard(on_watched)));
}

void RecordFeed::Acquire(int32_t room) {
  while (!ready_partitions_.empty() && !partitions_.contains(ready_partitions_.front()))
    ready_partitions_.pop_front();
  if (acquiring_.is_set() || room <= 0 || ready_partitions_.empty()) return;
  const BusyMark::Hold hold = acquiring_.Set();
  AnswerBudget::Share probe =
      context_.shared.consume_bytes.ShareOf(context_.admission.caller().host);
  const int64_t pause_us = probe.TryResize(1) ? context_.pacer.DebtUs() : kMaxBackoffUs;
  if (pause_us > 0) {
    return RunAfter(std::min(pause_us, kMaxBackoffUs),
                    context_.OnStrand<>([hold] { hold.Release(); }));
  }
  const TopicPartition where = std::move(ready_partitions_.front());
  ready_partitions_.pop_front();
  const GroupId topic_key = context_.KeyOfTopic(where.topic).value_or(GroupId());
  context_.leaders.Acquire(
      context_.WorkerAt(where), room,
      context_.OnStrand<Result<AcquiredRecords>>([this, where, topic_key, hold](auto acquired) {
        OnAcquired(where, topic_key, std::move(acquired), hold);
      }));
}

void RecordFeed::OnAcquired(const TopicPartition& where, GroupId topic_key,
                            Result<AcquiredRecords> acquired, const BusyMark::Hold& hold) {
  const auto source = partitions_.find(where);
  // It may have been taken away meanwhile, or even assigned again.
  if (source != partitions_.end() && source->second.wait == nullptr) {
    if (!acquired.ok() || acquired->has_more) {
      Set(where, acquired.ok() ? State::kHasRecords : State::kFailed);
    } else {
      WaitInLine(where);
    }
  }
  if (!acquired.ok() || acquired->ranges.empty()) return hold.Release();
  const bool is_costly = IsCostlyToServe(acquired->batches, v1::RECORD_FORMAT_RECORDS);
  size_t stored_bytes = 0;
  for (const FetchedBatch& batch : acquired->batches) stored_bytes += batch.bytes.size();
  auto on_decoded = context_.OnStrand<DeliveryBatch>(
      [this, topic_key, stored_bytes, hold](DeliveryBatch delivery_batch) {
        hold.Release();
        delivery_batch.topic_key = topic_key;
        context_.pacer.Charge(std::min(stored_bytes, delivery_batch.bytes));
        on_deliveries_(std::move(delivery_batch));
      });
  context_.shared.RunByCost(
      is_costly, context_.scope.turn,
      [where, acquired = *std::move(acquired), on_decoded = std::move(on_decoded)]() mutable {
        on_decoded(DeliveryBatchOf(where, acquired));
      });
}

}  // namespace jangada::server::grpc_api
