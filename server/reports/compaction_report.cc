#include "server/reports/compaction_report.h"

#include <memory>
#include <utility>

#include "base/latch.h"
#include "base/utf8.h"
#include "jangada/v1/status.pb.h"
#include "server/broker/broker.h"
#include "server/diagnosis/long_transactions.h"
#include "server/diagnosis/slow_cleanings.h"

namespace jangada::server {
namespace {

constexpr int kMaxReportedOfAKind = 20;

/// 0 unless one has been open there for long.
int64_t TransactionForMs(const PartitionView& partition, int64_t now_ms) {
  const int64_t for_ms =
      partition.holding.empty() ? 0 : now_ms - partition.holding.front().start_ms;
  return for_ms >= diagnosis::kLongTransactionMs ? for_ms : 0;
}

void AddCleaning(const PartitionView& partition, int64_t now_ms, v1::NodeReport& report) {
  const TopicPartition& where = partition.where;
  const CompactionView& view = partition.compaction.front();
  v1::NodeReport::Cleaning& out = *report.add_cleanings();
  out.set_topic(where.topic);
  out.set_partition(where.partition);
  out.set_dirty_bytes(view.dirty_bytes);
  out.set_log_bytes(view.log_bytes);
  out.set_pending_ms(view.pending_ms);
  for (const NodeId node : view.absent) out.add_absent_node_ids(node.value());
  out.set_failure(ToUtf8(view.failure));
  out.set_failed_node_id(view.failed_node.value());
  if (const int64_t for_ms = TransactionForMs(partition, now_ms); for_ms > 0) {
    out.set_transaction_for_ms(for_ms);
    out.set_transactional_id(ToUtf8(partition.holding.front().transactional_id));
  }
}

}  // namespace

void DescribeCompactedPartitions(Broker& broker, Callback<std::vector<PartitionView>> done) {
  std::vector<TopicPartition> led;
  const ClusterMetadataPtr metadata = broker.metadata();
  for (const auto& [name, topic] : metadata->topics) {
    if (!topic->compacts) continue;
    for (const PartitionInfo& partition : topic->partitions) {
      TopicPartition where{name, partition.partition};
      if (broker.LeaderOf(where) == broker.self()) led.push_back(std::move(where));
    }
  }
  const auto views = std::make_shared<std::vector<PartitionView>>(led.size());
  const auto latch = std::make_shared<Latch>(
      static_cast<int>(led.size()) + 1,
      [views, done = std::move(done)]() mutable { done(std::move(*views)); });
  for (size_t i = 0; i < led.size(); ++i) {
    broker.DescribePartition(led[i], [latch, view = &(*views)[i]](Result<PartitionView> answer) {
      if (answer.ok()) *view = *std::move(answer);
      latch->Done();
    });
  }
  latch->Done();
}

void AddTroubledCleanings(const std::vector<PartitionView>& led, int64_t now_ms,
                          v1::NodeReport& report) {
  int failed = 0, slow = 0, held_back = 0, waiting = 0;
  for (const PartitionView& partition : led) {
    if (!partition.from_leader || partition.compaction.empty()) continue;
    const CompactionView& view = partition.compaction.front();
    int* kind = nullptr;  // the worst that applies
    if (TransactionForMs(partition, now_ms) > 0) kind = &waiting;
    if (!view.absent.empty()) kind = &held_back;
    if (view.pending_ms > diagnosis::kSlowCleaningMs) kind = &slow;
    if (!view.failure.empty()) kind = &failed;
    if (kind == nullptr) continue;
    if (++*kind > kMaxReportedOfAKind) {
      report.set_more_cleanings(true);
    } else {
      AddCleaning(partition, now_ms, report);
    }
  }
}

void AddTopicsAwaitingCompaction(const ClusterMetadata& metadata, v1::NodeReport& report) {
  int32_t count = 0;
  for (const auto& [name, topic] : metadata.topics) {
    if (!AwaitsCompaction(*topic)) continue;
    if (++count <= kMaxReportedOfAKind) report.add_awaiting_compaction()->set_topic(name);
  }
  report.set_topics_awaiting_compaction(count);
}

}  // namespace jangada::server
