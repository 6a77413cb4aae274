// DescribeProducers, key 61, v0, at any replica of each partition. The coordinator's epoch is -1.
// The cluster's own topics have no producers: `kafka-transactions find-hanging` asks for them too.
#include <utility>
#include <vector>

#include "server/broker/transaction_broker.h"
#include "server/kafka/handlers/each_partition.h"
#include "server/kafka/handlers/handlers.h"

namespace jangada::server::kafka {
namespace {

using Producers = Result<std::vector<ProducerDescription>>;

void Take(const Producers& producers, DescribeProducersResponse::Partition* answer) {
  if (!producers.ok()) {
    if (producers.error().code == ErrorCode::kPermissionDenied) return;
    answer->error_code = ReadCodeOf(producers.error().code);
    answer->error_message = producers.error().message;
    return;
  }
  for (const ProducerDescription& one : *producers) {
    answer->producers.push_back({.producer_id = one.producer.producer_id,
                                 .producer_epoch = one.producer.epoch,
                                 .last_sequence = one.last_sequence,
                                 .last_timestamp_ms = one.last_timestamp_ms,
                                 .transaction_first_offset = one.transaction_first_offset});
  }
}

}  // namespace

void HandleDescribeProducers(Call<DescribeProducersRequest> call) {
  AnswerEachPartition<DescribeProducersResponse>(
      std::move(call),
      [](const Call<DescribeProducersRequest>& call, const TopicPartition& where, int32_t /*asked*/,
         DescribeProducersResponse::Partition* answer, Callback<> done) {
        call.broker().transactions().DescribeProducers(
            where, [answer, done = std::move(done)](const Producers& producers) mutable {
              Take(producers, answer);
              done();
            });
      });
}

}  // namespace jangada::server::kafka
