#include "server/broker/local_transactions.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <utility>

#include "server/broker/group_broker.h"
#include "server/broker/local_groups.h"
#include "server/broker/partition_access.h"
#include "server/transactions/transactional_id.h"

namespace jangada::server {
namespace {

Error NoCoordinator() {
  return {ErrorCode::kUnavailable, "no node coordinates the transactional id just now; try again"};
}

/// Whether only an operator can make way for the topic of transactions. Clients give up after such
/// an answer, so it is not for nodes that are down or drained.
bool NeedsOperator(const Broker& broker) {
  const auto topic = broker.metadata()->FindTopic(kTransactionsTopic);
  return topic != nullptr && topic->kind != TopicKind::kTransactions;
}

}  // namespace

LocalTransactions::LocalTransactions(const TransactionRouter::Context& context, int32_t partitions)
    : context_(context),
      router_(context),
      topic_({.name = kTransactionsTopic,
              .kind = TopicKind::kTransactions,
              .keeps = "transactions",
              .partitions = partitions},
             context.broker) {
  context_.replicas.SetTransactionHost(&router_);
}

// ---- finding ----

Result<NodeId> LocalTransactions::KnownCoordinator(const std::string& transactional_id) const {
  const auto shard = ShardOfTransactionalId(*context_.metadata.Get(), transactional_id);
  const auto hint = shard ? context_.leaders.Find(*shard) : std::nullopt;
  if (!hint) return NoCoordinator();
  return hint->leader;
}

void LocalTransactions::FindCoordinator(std::string transactional_id,
                                        Callback<Result<NodeId>> done) {
  if (const Status valid = transactions::CheckTransactionalId(transactional_id); !valid.ok()) {
    return done(valid.error());
  }
  if (ShardOfTransactionalId(*context_.metadata.Get(), transactional_id)) {
    return done(KnownCoordinator(transactional_id));
  }
  topic_.Make(
      [this, id = std::move(transactional_id), done = std::move(done)](const Status& made) mutable {
        if (made.ok() || made.error().code != ErrorCode::kFailedPrecondition) {
          return done(KnownCoordinator(id));
        }
        if (!NeedsOperator(context_.broker)) {
          return done(Error{ErrorCode::kUnavailable,
                            "the topic of transactions is created once enough nodes are up and "
                            "not drained; try again, and see `jangada status`"});
        }
        done(Error{ErrorCode::kFailedPrecondition,
                   "transactions cannot be used yet: " + made.error().message});
      });
}

template <class Answer, class Call>
void LocalTransactions::OnCoordinator(const std::string& transactional_id, Callback<Answer> done,
                                      Call call) {
  const auto shard = ShardOfTransactionalId(*context_.metadata.Get(), transactional_id);
  if (!shard) return done(NotCoordinator());
  ShardReplicas& host = context_.replicas.HostOf(*shard);
  PostWindow::AwaitRoom();
  host.shard().RunOrPost(
      [&host, shard = *shard, done = std::move(done), call = std::move(call)]() mutable {
        transactions::Coordinator* coordinator = host.FindTransactions(shard);
        if (coordinator == nullptr) return done(NotCoordinator());
        call(*coordinator, std::move(done));
      });
}

// ---- at the coordinator ----

void LocalTransactions::Init(InitTransactions request, Callback<Result<ProducerIdentity>> done) {
  const std::string id = request.transactional_id;
  OnCoordinator(id, std::move(done),
                [request = std::move(request)](auto& coordinator, auto reply) mutable {
                  coordinator.Init(std::move(request), std::move(reply));
                });
}

void LocalTransactions::Add(AddToTransaction request, Callback<Status> done) {
  if (request.connection) {
    OnCoordinator(request.transactional_id, Callback<Status>([](const Status&) {}),
                  [id = request.transactional_id, producer = request.producer,
                   connection = *request.connection](auto& coordinator, auto reply) {
                    coordinator.NoteConnection(id, producer, connection);
                    reply(Status());
                  });
  }
  if (!request.group || OffsetsShardOf(*context_.metadata.Get(), *request.group)) {
    return AddParticipants(request, std::move(done));
  }
  // The producer may be the first of all to name a group.
  const std::string group = *request.group;
  context_.broker.groups().FindCoordinator(
      group, [this, request = std::move(request), done = std::move(done)](
                 const FoundCoordinator&) mutable { AddParticipants(request, std::move(done)); });
}

void LocalTransactions::AddParticipants(const AddToTransaction& request, Callback<Status> done) {
  const ClusterMetadataPtr metadata = context_.metadata.Get();
  std::vector<GroupId> participants;
  for (const TopicPartition& where : request.partitions) {
    const Result<GroupId> group = GroupOf(*metadata, where);
    if (!group.ok()) return done(group.error());
    if (metadata->FindTopic(where.topic)->kind != TopicKind::kRecords) {
      return done(NotForClients(where));
    }
    participants.push_back(*group);
  }
  if (request.group) {
    const std::optional<GroupId> shard = OffsetsShardOf(*metadata, *request.group);
    if (!shard) return done(Error{ErrorCode::kUnavailable, "groups cannot be kept yet; try again"});
    participants.push_back(*shard);
  }
  router_.AskHere({.kind = TransactionQuestion::Kind::kAdd,
                   .transactional_id = request.transactional_id,
                   .producer = request.producer},
                  std::move(participants),
                  [done = std::move(done)](const Result<Admission>& added) mutable {
                    done(added.ok() ? Status() : added.error());
                  });
}

void LocalTransactions::End(EndTransaction request, Callback<Result<ProducerIdentity>> done) {
  const std::string id = request.transactional_id;
  OnCoordinator(id, std::move(done),
                [request = std::move(request)](auto& coordinator, auto reply) mutable {
                  coordinator.End(std::move(request), std::move(reply));
                });
}

void LocalTransactions::Describe(std::string transactional_id,
                                 Callback<Result<TransactionDescription>> done) {
  OnCoordinator(transactional_id, std::move(done),
                [transactional_id](auto& coordinator, auto reply) {
                  coordinator.Describe(transactional_id, std::move(reply));
                });
}

void LocalTransactions::Abort(AbortTransaction request, Callback<Status> done) {
  const std::string id = request.transactional_id;
  OnCoordinator(id, std::move(done),
                [request = std::move(request)](auto& coordinator, auto reply) mutable {
                  coordinator.Abort(std::move(request), std::move(reply));
                });
}

void LocalTransactions::List(ListTransactions request,
                             Callback<Result<std::vector<TransactionDescription>>> done) {
  using Descriptions = std::vector<TransactionDescription>;
  const bool knows_all_topics = context_.broker.KnowsAllTopics();
  const auto topic = context_.metadata.Get()->FindTopic(kTransactionsTopic);
  if (topic == nullptr && !knows_all_topics) {
    return done(Error{ErrorCode::kUnavailable,
                      "this node cannot tell yet which transactional ids there are; try again"});
  }
  auto list = [request = std::move(request)](ShardReplicas& host,
                                             GroupId shard) -> Result<Descriptions> {
    const transactions::Coordinator* coordinator = host.FindTransactions(shard);
    if (coordinator == nullptr) return Descriptions();
    Result<Descriptions> listed = coordinator->List(request);
    if (listed.ok()) return listed;
    if (listed.error().code != ErrorCode::kUnavailable) return Descriptions();
    return Error{ErrorCode::kUnavailable, "this node is taking transactional ids over; try again"};
  };
  context_.replicas.AskEachPartition<Result<Descriptions>>(
      topic.get(), list, [done = std::move(done)](std::vector<Result<Descriptions>> lists) mutable {
        Descriptions all;
        for (Result<Descriptions>& listed : lists) {
          if (!listed.ok()) return done(listed.error());
          std::ranges::move(*listed, std::back_inserter(all));
        }
        done(std::move(all));
      });
}

// ---- at a partition's leader ----

void LocalTransactions::DescribeProducers(TopicPartition where,
                                          Callback<Result<std::vector<ProducerDescription>>> done) {
  OnPartition(*context_.metadata.Get(), context_.replicas, where, std::move(done),
              [](Partition& partition, auto reply) { reply(partition.DescribeProducers()); });
}

void LocalTransactions::AbortOpen(TopicPartition where, ProducerIdentity producer,
                                  Callback<Status> done) {
  OnPartition(*context_.metadata.Get(), context_.replicas, where, std::move(done),
              [producer](Partition& partition, Callback<Status> reply) {
                partition.participant().Abort(producer, std::move(reply));
              });
}

}  // namespace jangada::server
