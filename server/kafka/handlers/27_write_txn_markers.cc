// WriteTxnMarkers, key 27, v1 and v2, at the leader of each partition: what `kafka-transactions
// abort` sends. It only aborts, and through the coordinator, so that the transaction is aborted in
// all its partitions. The coordinator's epoch is not looked at.
#include <memory>
#include <utility>

#include "base/latch.h"
#include "server/broker/transaction_broker.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

struct WriteMarkersWork {
  explicit WriteMarkersWork(Call<WriteTxnMarkersRequest> its_call) : call(std::move(its_call)) {}

  Call<WriteTxnMarkersRequest> call;
  WriteTxnMarkersResponse response;  // each partition's part is written by its own completion
};

/// Gives the response the form of the request, and counts the partitions of its aborts.
int Prepare(WriteMarkersWork& work) {
  int aborts = 0;
  for (const WriteTxnMarkersRequest::Marker& asked : work.call.request.markers) {
    WriteTxnMarkersResponse::Marker& marker = work.response.markers.emplace_back();
    marker.producer_id = asked.producer_id;
    for (const TopicIndexes& topic : asked.topics) {
      TopicErrors& line = marker.topics.emplace_back();
      line.name = topic.name;
      for (const int32_t partition : topic.partitions) {
        line.partitions.push_back({partition, asked.commit ? Code::kInvalidRequest : Code::kNone});
      }
      if (!asked.commit) aborts += static_cast<int>(topic.partitions.size());
    }
  }
  return aborts;
}

}  // namespace

void HandleWriteTxnMarkers(Call<WriteTxnMarkersRequest> call) {
  const auto work = std::make_shared<WriteMarkersWork>(std::move(call));
  const auto left = std::make_shared<Latch>(Prepare(*work) + 1, AnswerOf(work));
  for (size_t i = 0; i < work->response.markers.size(); ++i) {
    const WriteTxnMarkersRequest::Marker& asked = work->call.request.markers[i];
    if (asked.commit) continue;
    for (TopicErrors& topic : work->response.markers[i].topics) {
      for (TopicErrors::Partition& answer : topic.partitions) {
        work->call.broker().transactions().AbortOpen(
            {topic.name, answer.index}, {asked.producer_id, asked.producer_epoch},
            [work, left, &answer](const Status& aborted) {
              if (!aborted.ok()) {
                answer.error_code = ReportTransactionError(work->call, aborted.error());
              }
              left->Done();
            });
      }
    }
  }
  left->Done();
}

}  // namespace jangada::server::kafka
