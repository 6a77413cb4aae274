#include "client/admin/partition_states.h"

#include <algorithm>
#include <utility>

#include "client/routing/ask.h"
#include "client/wire/conversions.h"

namespace jangada::client {
namespace {

constexpr int64_t kMostLeaderWaitMs = 2'000;

}  // namespace

Result<PartitionStates> DescribeEachPartition(Client& client,
                                              const std::vector<TopicPartition>& partitions,
                                              int64_t timeout_ms) {
  PartitionStates states;
  if (partitions.empty()) return states;  // such a request would mean all
  v1::DescribePartitionsRequest request;
  for (const TopicPartition& where : partitions) {
    v1::PartitionId& id = *request.add_partitions();
    id.set_topic(where.topic);
    id.set_partition(where.partition);
  }
  const auto try_at = [&](const CallTarget& target) {
    request.set_max_wait_ms(
        static_cast<int32_t>(std::clamp<int64_t>(target.timeout_ms / 2, 1, kMostLeaderWaitMs)));
    return client.core().channels.Call<v1::DescribePartitionsResponse>(target, request);
  };
  TRY_ASSIGN(const auto response, AskWith<v1::DescribePartitionsResponse>(
                                      client.core(), CallKind::kSlow, timeout_ms, try_at));
  for (const v1::PartitionState& state : response.partitions()) {
    PartitionStateView view = ToView(state);
    const TopicPartition where = view.where;
    states[where] = std::move(view);
  }
  return states;
}

}  // namespace jangada::client
