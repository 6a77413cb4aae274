// Wire: the calls that producers and consumers make on the client's loop, as plain C++, one node
// and one try at a time. Their routing, retries and order are free of gRPC.
//
// Every call returns at once and ends in one call of `done`, posted to the loop. Meanings, units
// and errors are those of the .proto files.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/cancellation_token.h"
#include "client/rpc/reply.h"
#include "jangada/cluster.h"
#include "jangada/group.h"
#include "jangada/options.h"

namespace jangada::client {

class Channels;

struct ProducerIdentity {
  int64_t producer_id = -1;
  int16_t epoch = 0;
};

struct ProduceAck {
  int64_t base_offset = -1;
  bool duplicate = false;
  int64_t throttle_us = 0;  // over a quota: the node reads nothing of the stream for so long
};

struct FetchQuery {
  TopicPartition where;
  int64_t offset = 0;
  int32_t max_bytes = 0;
  int64_t max_wait_ms = 0;
  Isolation isolation = Isolation::kReadCommitted;
  std::string topic_id = {};                             // empty: whichever topic has the name
  std::string cluster_id = {};                           // empty: whichever cluster answers
  std::shared_ptr<CancellationToken> cancellation = {};  // see CallTarget
};

struct Fetched {
  std::vector<Bytes> batches;  // RecordBatch v2, offsets filled in
  int64_t next_offset = 0;
  int64_t high_watermark = 0;
  int64_t log_start_offset = 0;
  std::string topic_id = {};
  std::string cluster_id = {};
};

/// A pipelined produce to one node. Dropping it cancels what is under way; no callback comes after
/// that.
class ProduceStream {
 public:
  /// `number` comes back with the answer. Answers of one partition come in the order of the sends.
  /// `transactional_id` is empty outside transactions.
  virtual void Send(int64_t number, const TopicPartition& where, const Bytes& batch,
                    const std::string& transactional_id, int64_t timeout_ms) = 0;
  virtual ~ProduceStream() = default;
};

struct ProduceStreamEvents {
  Callback<int64_t, Reply<ProduceAck>> on_answer;
  /// Once, and the last: nothing that was not answered will be; its fate is unknown.
  Callback<Failure> on_broken;
};

class Wire {
 public:
  /// Both outlive the Wire.
  Wire(Executor& loop, Channels& channels) : loop_(loop), channels_(channels) {}

  /// From now on the records that go to `node`, or come from it, may be forwarded there.
  void UseAsGateway(const std::string& node);

  std::unique_ptr<ProduceStream> OpenProduceStream(const std::string& node,
                                                   ProduceStreamEvents events);
  void InitProducer(const std::string& node, int64_t timeout_ms, Done<ProducerIdentity> done);
  /// Only from the leader itself, unless `node` is a gateway.
  void Fetch(const std::string& node, const FetchQuery& query, int64_t timeout_ms,
             Done<Fetched> done);
  void ListOffset(const std::string& node, const OffsetQuery& query, Isolation isolation,
                  int64_t timeout_ms, Done<OffsetAnswer> done);
  void FetchOffsets(const std::string& node, const std::string& group,
                    const std::vector<TopicPartition>& partitions, int64_t timeout_ms,
                    Done<std::vector<GroupOffset>> done);
  void DescribeTopic(const std::string& node, const std::string& name, int64_t timeout_ms,
                     Done<TopicsView> done);

 private:
  Executor& loop_;
  Channels& channels_;
};

}  // namespace jangada::client
