// CallMeter: counts the calls of the gRPC services, by method and status, and how long each request
// took. Apart from Kafka's RequestMeter, for a call here may be a stream: it stays open, answers
// many requests and ends once, with a status. Any thread; no lock and no allocation per call.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "base/latency_histogram.h"
#include "server/grpc/grpc_stats.h"

namespace jangada::server::grpc_api {

/// Every method of the services Log, Admin, ConsumerGroup and Transactions, in the order of the
/// .proto files.
enum class Method : uint8_t {
  kInitProducer,
  kProduce,
  kProduceStream,
  kConsume,
  kFetch,
  kListOffsets,
  kCreateTopic,
  kDeleteTopic,
  kListTopics,
  kDescribeTopics,
  kAlterTopicConfigs,
  kCreatePartitions,
  kDescribeCluster,
  kDescribePartitions,
  kTransferLeadership,
  kMovePartition,
  kDeleteRecords,
  kCompactTopic,
  kAddNode,
  kRemoveNode,
  kFinalizeUpgrade,
  kGetLogLevel,
  kSetLogLevel,
  kDescribeConfig,
  kJoin,
  kFindCoordinator,
  kListGroups,
  kDescribeGroup,
  kDeleteGroup,
  kCommitOffsets,
  kFetchOffsets,
  kInitTransactions,
  kCommitTransactionOffsets,
  kEndTransaction,
  kListTransactions,
  kDescribeTransaction,
  kAbortTransaction,
};
inline constexpr size_t kMethods = static_cast<size_t>(Method::kAbortTransaction) + 1;

class CallMeter {
 public:
  void Began(Method method) { ++counters(method).open; }
  /// `code`: gRPC's, of the status that the call ended with.
  void Ended(Method method, int code);
  /// A request was answered, however.
  void Answered(Method method, int64_t took_us) { counters(method).latency.Record(took_us); }

  std::vector<MethodStats> Stats() const;

 private:
  struct Counters {
    std::array<std::atomic<uint64_t>, kGrpcCodes> by_code{};
    std::atomic<int64_t> open = 0;
    LatencyHistogram latency;
  };

  Counters& counters(Method method) { return counters_[static_cast<size_t>(method)]; }

  std::array<Counters, kMethods> counters_;
};

}  // namespace jangada::server::grpc_api
