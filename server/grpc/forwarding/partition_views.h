// PartitionViews: asks the leaders of many partitions for their views, with one call for each node,
// or a few if it leads thousands. Those that a node does not lead after all are asked for again, by
// the rules of retry.h; a node that hangs delays only its own. Any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "base/backoff.h"
#include "server/grpc/forwarding/forwarding_broker.h"

namespace jangada::server::grpc_api {

class PartitionViews : public std::enable_shared_from_this<PartitionViews> {
 public:
  /// Below the least value of limits.max_request_bytes. It holds 3,000 partitions with short names.
  static constexpr size_t kMostRequestBytes = 60 << 10;

  /// Once for each place in `wanted`, on any threads. nullopt: no leader answered in time.
  using Answer =
      std::function<void(size_t place, const TopicPartition& where, std::optional<PartitionView>)>;

  static void Collect(ForwardingBroker& forwarding, std::vector<TopicPartition> wanted,
                      CallScope scope, Answer answer);

 private:
  /// Partitions that are asked for together.
  struct Batch {
    std::vector<size_t> places;
    Backoff backoff;
  };

  PartitionViews(ForwardingBroker& forwarding, std::vector<TopicPartition> wanted, CallScope scope,
                 Answer answer);

  void AskLeaders(const Batch& batch);
  void AskNode(std::optional<NodeId> node, Batch batch);
  void AskHere(Batch batch);
  void OnResponse(const Batch& batch, const Result<v1::DescribePartitionsResponse>& response);
  /// `views`: one for each place of the batch.
  void OnViews(const Batch& batch, std::vector<Result<PartitionView>> views);

  ForwardingBroker& forwarding_;
  const std::vector<TopicPartition> wanted_;
  const CallScope scope_;
  const Answer answer_;
  const TimePoint began_ = Now();
};

}  // namespace jangada::server::grpc_api
