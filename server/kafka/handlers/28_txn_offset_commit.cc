// TxnOffsetCommit, key 28, v0 to v6, at the group's coordinator. From version 3 on the producer
// names the member whose work it commits (KIP-447). Version 5 (transactions v2) adds the group to
// the transaction; before, key 25 must have done so. Version 6 names topics by id.
#include <utility>

#include "server/broker/group_broker.h"
#include "server/kafka/access/connection.h"
#include "server/kafka/handlers/group_codes.h"
#include "server/kafka/handlers/handlers.h"
#include "server/kafka/handlers/transaction_codes.h"

namespace jangada::server::kafka {
namespace {

constexpr int16_t kFirstThatAddsGroup = 5;

StageOffsets QuestionOf(TxnOffsetCommitRequest& asked, int16_t version) {
  StageOffsets stage{.transaction = {.transactional_id = asked.transactional_id,
                                     .adds = version >= kFirstThatAddsGroup},
                     .producer = {asked.producer_id, asked.producer_epoch},
                     .commit = {.member = {.group = asked.group_id,
                                           .generation = asked.generation_id,
                                           .member_id = asked.member_id,
                                           .instance_id = asked.group_instance_id},
                                .offsets = {}}};
  for (TxnOffsetCommitRequest::Topic& topic : asked.topics) {
    for (TxnOffsetCommitRequest::Partition& partition : topic.partitions) {
      stage.commit.offsets.push_back(
          {.where = {topic.name, partition.index},
           .offset = partition.committed_offset,
           .leader_epoch = partition.committed_leader_epoch,
           .metadata = std::move(partition.committed_metadata).value_or(""),
           .topic_id = topic.id});
    }
  }
  return stage;
}

Code StagedCodeOf(GroupError error) {
  // Producers take REBALANCE_IN_PROGRESS for fatal. After this code they ask again.
  if (error == GroupError::kRebalanceInProgress) return Code::kCoordinatorLoadInProgress;
  return CodeOf(error);
}

/// `whole`: the code of the offsets that have none in `each`.
TxnOffsetCommitResponse ResponseOf(const TxnOffsetCommitRequest& request, Code whole,
                                   const std::vector<GroupError>& each) {
  TxnOffsetCommitResponse response;
  auto next = each.begin();
  for (const TxnOffsetCommitRequest::Topic& topic : request.topics) {
    TxnOffsetCommitResponse::Topic& line = response.topics.emplace_back();
    line.name = topic.name;
    line.id = topic.id;
    for (const TxnOffsetCommitRequest::Partition& partition : topic.partitions) {
      line.partitions.push_back(
          {partition.index, next == each.end() ? whole : StagedCodeOf(*next++)});
    }
  }
  return response;
}

}  // namespace

void HandleTxnOffsetCommit(Call<TxnOffsetCommitRequest> call) {
  if (call.request.topics.empty() && call.version() >= TxnOffsetCommitRequest::kTopicIdsSince) {
    return call.Answer({});  // none of their ids is known
  }
  StageOffsets stage = QuestionOf(call.request, call.version());
  stage.commit.owner = call.connection().owner();
  GroupBroker& groups = call.broker().groups();
  groups.Stage(
      std::move(stage), [call = std::move(call)](const Result<OffsetErrors>& staged) mutable {
        if (staged.ok()) {
          return call.Answer(ResponseOf(call.request, StagedCodeOf(staged->error), staged->each));
        }
        call.Answer(ResponseOf(call.request, ReportTransactionError(call, staged.error()), {}));
      });
}

}  // namespace jangada::server::kafka
