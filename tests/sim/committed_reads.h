// CommittedReads: the questions of one reader of committed records, one try each. It drops markers
// and aborted batches by a fetch's list of aborts, step for step as Kafka's client does. All that
// it is told goes to the TransactionWatch. One thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "tests/sim/routes.h"
#include "tests/sim/transaction_watch.h"

namespace jangada::sim {

/// The batches of a fetch whose records Kafka's client hands to its program.
std::vector<server::FetchedBatch> ShownByKafkaClient(const server::FetchResult& fetched);

class CommittedReads {
 public:
  CommittedReads(ClientContext& context, TransactionWatch& watch, Random random)
      : context_(context),
        watch_(watch),
        random_(random),
        routes_(context, Random(random_.Next())) {}

  /// Answers where reading goes on: at the log's start, if `request.offset` is below that. It asks
  /// the broker itself or comes by Kafka's protocol, and at the leader or a follower, as it likes.
  void Fetch(server::FetchRequest request, Done<history::Offset> done);
  /// Answers the high watermark, with the last stable offset.
  void ListEnd(const server::TopicPartition& where, Done<server::ListedOffset> done);
  /// The offset of kPipelineGroup; kThrottled: it is still unstable after `wait_us`.
  void FetchGroupOffset(const server::TopicPartition& where, int64_t wait_us,
                        Done<history::Offset> done);

 private:
  void FetchByKafka(NodeId to, const server::FetchRequest& request, Done<server::FetchResult> done);
  void List(const server::TopicPartition& where, int64_t which, Done<server::ListedOffset> done);
  /// Returns where reading goes on.
  history::Offset Judge(const server::FetchRequest& request, const server::FetchResult& fetched);

  ClientContext& context_;
  TransactionWatch& watch_;
  Random random_;
  Routes routes_;
  std::map<server::TopicPartition, FollowerReads> followers_;
};

}  // namespace jangada::sim
