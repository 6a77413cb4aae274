#include "server/grpc/forwarding/forwarding_broker.h"

#include <algorithm>
#include <map>

#include "server/broker/group_broker.h"
#include "server/broker/transaction_broker.h"
#include "server/grpc/call/convert.h"
#include "server/grpc/forwarding/forwarded_member.h"
#include "server/grpc/forwarding/remote_leader.h"
#include "server/grpc/groups/group_errors.h"
#include "server/partition/sequence_errors.h"
#include "server/partition/visible_batches.h"

namespace jangada::server::grpc_api {
namespace {

/// In one call of ListEnds to another node.
constexpr size_t kMaxEndsPartitions = 1'000;
static_assert(2 * kMaxEndsPartitions <= kMaxListOffsetsQueries, "each takes two queries");

/// A long poll, answered by its partition or by its cancellation, whichever comes first.
class LongPoll {
 public:
  explicit LongPoll(Callback<Result<FetchResult>> done) : done_(std::move(done)) {}

  void Answer(Result<FetchResult> result) {
    if (!answered_.exchange(true)) std::exchange(done_, nullptr)(std::move(result));
  }

 private:
  std::atomic<bool> answered_ = false;
  Callback<Result<FetchResult>> done_;
};

/// Retry for a read. It leaves nothing behind that an undeletion could bring back, so a topic that
/// is gone is reported as such, whatever became of earlier attempts.
template <class T, class Attempt>
void RetryRead(const CallScope& scope, Attempt attempt, Callback<Result<T>> done) {
  const auto last = std::make_shared<std::optional<Result<T>>>();
  Retry(
      scope, /*idempotent=*/true,
      [last, attempt = std::move(attempt)](Callback<Status> attempted) {
        attempt([last, attempted = std::move(attempted)](Result<T> result) mutable {
          const Result<T>& kept = last->emplace(std::move(result));
          attempted(kept.ok() ? Status() : Status(kept.error()));
        });
      },
      [last, done = std::move(done)](const Status& status) mutable {
        Result<T>& result = **last;
        if (!result.ok() && result.error().code != ErrorCode::kUnknownTopic)
          result = status.error();
        done(std::move(result));
      });
}

/// The leader translates, so that a forwarding node of any release passes the fate on unchanged.
Error ProduceErrorForClient(Error error) {
  if (error.code == kSequenceReused) error.code = ErrorCode::kUnknownProducer;
  // Its fate is unknown, as after kTimeout, but neither nodes nor clients retry it in vain.
  if (error.code == kSequenceUnverifiable) error.code = ErrorCode::kInternal;
  return error;
}

/// Unset means read committed. A leader of 0.6.0 must be told so.
v1::Isolation Explicit(v1::Isolation isolation) {
  return isolation == v1::ISOLATION_UNSPECIFIED ? v1::ISOLATION_READ_COMMITTED : isolation;
}

/// Zero: there is no such topic.
Uuid IdOfTopic(const Broker& broker, const std::string& name) {
  const auto topic = broker.metadata()->FindTopic(name);
  return topic == nullptr ? Uuid() : topic->id;
}

Error TopicReplaced(const std::string& name) {
  return {
      ErrorCode::kUnknownTopic,
      "Topic \"" + name + "\" was deleted and recreated: the offsets of the new one begin at 0."};
}

/// Broker::Fetch, of the topic that the request identifies, or else of the one that has the name
/// now. The broker goes by the name, so the id is compared before and after.
void FetchOfTopic(Broker& broker, FetchRequest request, Callback<Result<FetchResult>> done) {
  const std::string name = request.where.topic;
  const Uuid id = IdOfTopic(broker, name);
  const Uuid wanted = request.topic_id.IsZero() ? id : request.topic_id;
  if (!id.IsZero() && id != wanted) return done(TopicReplaced(name));
  broker.Fetch(std::move(request),
               [&broker, name, wanted, done = std::move(done)](Result<FetchResult> result) mutable {
                 const Uuid now = IdOfTopic(broker, name);
                 if (!now.IsZero() && !wanted.IsZero() && now != wanted)
                   return done(TopicReplaced(name));
                 if (result.ok()) result->topic_id = wanted;
                 done(std::move(result));
               });
}

/// For a reader of committed records that was told `out_of_range`. If only markers and aborted
/// records were deleted ahead of it, it has missed nothing, and goes on at the log start offset.
void FetchBehindDeletedHole(Broker& broker, FetchRequest request, Error out_of_range,
                            Callback<Result<FetchResult>> done) {
  const TopicPartition where = request.where;
  auto listed = [&broker, request = std::move(request), out_of_range = std::move(out_of_range),
                 done = std::move(done)](const Result<ListedOffset>& start) mutable {
    if (!start.ok()) return done(start.error());
    if (request.offset < start->deleted_records_end_offset || request.offset >= start->offset) {
      return done(out_of_range);
    }
    request.offset = start->offset;
    request.max_wait_us = 0;
    FetchOfTopic(
        broker, std::move(request),
        [offset = start->offset, done = std::move(done)](Result<FetchResult> result) mutable {
          if (!result.ok()) return done(result.error());
          done(WithoutHiddenBatches(std::move(*result), offset));
        });
  };
  broker.ListOffset(where, kEarliestOffset, std::move(listed));
}

}  // namespace

std::shared_ptr<Peer> ForwardingBroker::Remote(std::optional<NodeId> node, const CallScope& scope) {
  if (scope.local_only() || !node || *node == broker_.self()) return nullptr;
  // A node that is cut off remembers leaders at which a call would only wait for its deadline.
  if (scope.SendsClientOn() && !broker_.IsLive(*node)) return nullptr;
  const ClusterMetadataPtr metadata = broker_.metadata();
  const NodeInfo* info = metadata->FindNode(*node);
  if (info == nullptr || info->grpc.port == 0) return nullptr;
  ++forwarded_;
  return peers_.At(*node, info->grpc.ToString());
}

std::shared_ptr<Peer> ForwardingBroker::RemoteLeader(const TopicPartition& where,
                                                     const CallScope& scope) {
  return scope.local_only() ? nullptr : Remote(broker_.LeaderOf(where), scope);
}

std::optional<NodeId> ForwardingBroker::NodeFor(const TopicPartition& where,
                                                const CallScope& scope) const {
  return scope.local_only() ? broker_.self() : broker_.LeaderOf(where);
}

void ForwardingBroker::InitProducer(const CallScope& scope,
                                    Callback<Result<ProducerIdentity>> done) {
  // An id that no client learns is never used, so asking again is safe.
  const auto attempt = [this](Callback<Result<ProducerIdentity>> attempted) {
    broker_.InitProducer(std::move(attempted));
  };
  Retry(scope, /*idempotent=*/true, attempt, std::move(done));
}

// ---- at a partition's leader ----

void ForwardingBroker::Produce(ProduceRequest request, const CallScope& scope,
                               Callback<Result<ProduceResult>> done) {
  const bool idempotent = IsIdempotent(request.batch);
  auto attempt = [this, scope,
                  request = std::move(request)](Callback<Result<ProduceResult>> attempted) {
    ProduceAt(NodeFor(request.where, scope), request, scope, std::move(attempted));
  };
  Retry(scope, idempotent, std::move(attempt), std::move(done));
}

void ForwardingBroker::ProduceAt(std::optional<NodeId> node, ProduceRequest request,
                                 const CallScope& scope, Callback<Result<ProduceResult>> done) {
  if (const auto leader = Remote(node, scope)) {
    return remote::Produce(leader, request, IsIdempotent(request.batch) ? OneAttempt(scope) : scope,
                           std::move(done));
  }
  request.timeout_us = std::max<int64_t>(scope.MicrosLeft(), 1);
  request.caller = scope.turn;
  broker_.Produce(std::move(request),
                  [done = std::move(done)](Result<ProduceResult> result) mutable {
                    if (!result.ok()) return done(ProduceErrorForClient(result.error()));
                    done(std::move(result));
                  });
}

void ForwardingBroker::Fetch(FetchRequest request, v1::Isolation isolation, const CallScope& scope,
                             Callback<Result<FetchResult>> done) {
  auto attempt = [this, isolation = Explicit(isolation), scope,
                  request = std::move(request)](Callback<Result<FetchResult>> attempted) {
    FetchRequest fetch = request;
    fetch.max_wait_us = std::clamp<int64_t>(scope.MicrosLeft(), 0, request.max_wait_us);
    const std::optional<NodeId> leader = NodeFor(fetch.where, scope);
    const auto peer = Remote(leader, scope);
    if (!leader || peer == nullptr) {
      return FetchLocally(std::move(fetch), isolation, scope, std::move(attempted));
    }
    polls_->Fetch(*leader, peer, fetch, isolation, scope, std::move(attempted));
  };
  RetryRead(scope, std::move(attempt), std::move(done));
}

/// The partition drops an abandoned fetch when it next looks; the call does not wait for that.
void ForwardingBroker::FetchLocally(FetchRequest request, v1::Isolation isolation,
                                    const CallScope& scope, Callback<Result<FetchResult>> done) {
  const auto poll = std::make_shared<LongPoll>(std::move(done));
  const auto cancellation = scope.cancellation;
  const uint64_t cancel_id = cancellation->OnCancel([poll] {
    // Not inside Cancel, whose caller may hold the lock of the call.
    RunAfter(0,
             [poll] { poll->Answer(Error{ErrorCode::kUnavailable, "The call was cancelled."}); });
  });
  if (cancel_id == 0) return;
  request.abandoned = cancellation;
  request.read_committed = isolation == v1::ISOLATION_READ_COMMITTED;
  auto answer = [poll, cancellation, cancel_id](Result<FetchResult> result) {
    cancellation->Forget(cancel_id);
    poll->Answer(std::move(result));
  };
  auto fetched = [&broker = broker_, answer, request](Result<FetchResult> result) {
    if (result.ok()) return answer(WithoutHiddenBatches(std::move(*result), request.offset));
    if (!request.read_committed || result.error().code != ErrorCode::kOffsetOutOfRange) {
      return answer(result.error());
    }
    FetchBehindDeletedHole(broker, request, result.error(), answer);
  };
  FetchOfTopic(broker_, std::move(request), std::move(fetched));
}

void ForwardingBroker::ListOffset(const TopicPartition& where, int64_t timestamp_ms,
                                  v1::Isolation isolation, const CallScope& scope,
                                  Callback<Result<ListedOffset>> done) {
  const auto attempt = [this, where, timestamp_ms, isolation = Explicit(isolation),
                        scope](Callback<Result<ListedOffset>> attempted) {
    if (const auto leader = RemoteLeader(where, scope)) {
      return remote::ListOffset(leader, where, timestamp_ms, isolation, OneAttempt(scope),
                                std::move(attempted));
    }
    auto listed = [timestamp_ms, isolation,
                   attempted = std::move(attempted)](Result<ListedOffset> found) mutable {
      if (found.ok() && isolation == v1::ISOLATION_READ_COMMITTED) {
        found = AsCommitted(*found, timestamp_ms);
      }
      attempted(std::move(found));
    };
    broker_.ListOffset(where, timestamp_ms, std::move(listed));
  };
  RetryRead(scope, attempt, std::move(done));
}

void ForwardingBroker::ListEnds(const std::vector<TopicPartition>& partitions,
                                const CallScope& scope, const EndsAnswer& answer) {
  std::map<std::optional<NodeId>, std::vector<TopicPartition>> by_leader;
  for (const TopicPartition& where : partitions) {
    const std::optional<NodeId> leader = NodeFor(where, scope);
    std::vector<TopicPartition>& led = by_leader[leader];
    led.push_back(where);
    if (led.size() == kMaxEndsPartitions) ListEndsAt(leader, std::exchange(led, {}), scope, answer);
  }
  for (const auto& [leader, led] : by_leader) {
    if (!led.empty()) ListEndsAt(leader, led, scope, answer);
  }
}

void ForwardingBroker::ListEndsAt(std::optional<NodeId> node,
                                  const std::vector<TopicPartition>& partitions,
                                  const CallScope& scope, const EndsAnswer& answer) {
  const auto peer = Remote(node, scope);
  if (peer == nullptr) {
    for (const TopicPartition& where : partitions) ListEndsOf(where, scope, answer);
    return;
  }
  // One partition that has lost its majority holds up the whole call, so the others need time left.
  remote::ListEnds(
      peer, partitions, OneAttempt(scope.WithDeadline(AfterNow(scope.MicrosLeft() / 2))),
      [this, partitions, scope, answer](const std::vector<Result<ListedOffset>>& listed) {
        for (size_t i = 0; i < partitions.size(); ++i) {
          const Result<ListedOffset>& earliest = listed[2 * i];
          const Result<ListedOffset>& latest = listed[2 * i + 1];
          if (earliest.ok() && latest.ok()) {
            answer(partitions[i], PartitionEnds{*earliest, *latest});
          } else {
            ListEndsOf(partitions[i], scope, answer);
          }
        }
      });
}

void ForwardingBroker::ListEndsOf(const TopicPartition& where, const CallScope& scope,
                                  const EndsAnswer& answer) {
  ListOffset(where, kEarliestOffset, v1::ISOLATION_READ_UNCOMMITTED, scope,
             [this, where, scope, answer](const Result<ListedOffset>& earliest) {
               if (!earliest.ok()) return answer(where, earliest.error());
               ListOffset(where, kLatestOffset, v1::ISOLATION_READ_UNCOMMITTED, scope,
                          [where, answer, start = *earliest](const Result<ListedOffset>& latest) {
                            if (!latest.ok()) return answer(where, latest.error());
                            answer(where, PartitionEnds{start, *latest});
                          });
             });
}

void ForwardingBroker::DeleteRecords(const TopicPartition& where, int64_t offset,
                                     const CallScope& scope, Callback<Result<int64_t>> done) {
  const auto attempt = [this, where, offset, scope](Callback<Result<int64_t>> attempted) {
    const auto leader = RemoteLeader(where, scope);
    if (leader == nullptr) return broker_.DeleteRecords(where, offset, std::move(attempted));
    remote::DeleteRecords(leader, where, offset, scope, std::move(attempted));
  };
  // A negative offset means the end of the log, which moves between two attempts.
  Retry(scope, /*idempotent=*/offset >= 0, attempt, std::move(done));
}

void ForwardingBroker::Compact(const TopicPartition& where, const CallScope& scope,
                               Callback<Result<int64_t>> done) {
  const auto attempt = [this, where, scope](Callback<Result<int64_t>> attempted) {
    const auto leader = RemoteLeader(where, scope);
    if (leader == nullptr) return broker_.Compact(where, std::move(attempted));
    remote::Compact(leader, where, OneAttempt(scope), std::move(attempted));
  };
  Retry(scope, /*idempotent=*/true, attempt, std::move(done));
}

void ForwardingBroker::TransferLeadership(const TopicPartition& where, NodeId to,
                                          const CallScope& scope, Callback<Status> done) {
  const auto attempt = [this, where, to, scope](Callback<Status> attempted) {
    const auto leader = RemoteLeader(where, scope);
    if (leader == nullptr) return broker_.TransferLeadership(where, to, std::move(attempted));
    remote::TransferLeadership(leader, where, to, scope, std::move(attempted));
  };
  Retry(scope, /*idempotent=*/false, attempt, std::move(done));
}

// ---- at the coordinator of a consumer group or a transactional id ----

void ForwardingBroker::FindCoordinator(const std::string& group, const CallScope& scope,
                                       Callback<Result<NodeId>> done) {
  const auto attempt = [this, group](Callback<Result<NodeId>> attempted) {
    FindCoordinatorOnce(group, std::move(attempted));
  };
  Retry(scope, /*idempotent=*/true, attempt, std::move(done));
}

void ForwardingBroker::FindCoordinatorOnce(const std::string& group,
                                           Callback<Result<NodeId>> done) {
  broker_.groups().FindCoordinator(
      group, [group, done = std::move(done)](const FoundCoordinator& found) mutable {
        if (found.error != GroupError::kNone) return done(ErrorOf(found.error, group));
        done(found.node);
      });
}

void ForwardingBroker::FindTransactionCoordinatorOnce(const std::string& transactional_id,
                                                      Callback<Result<NodeId>> done) {
  broker_.transactions().FindCoordinator(transactional_id, std::move(done));
}

std::shared_ptr<MemberEnd> ForwardingBroker::JoinAt(NodeId coordinator, const CallScope& scope,
                                                    MemberVoice voice) {
  auto peer = Remote(coordinator, scope);
  return peer == nullptr ? nullptr : ForwardMember(std::move(peer), scope, std::move(voice));
}

void ForwardingBroker::ListReplicasAt(NodeId node, const CallScope& scope,
                                      Callback<Result<std::vector<LogDirView::Replica>>> done) {
  using Async = v1::Maintenance::StubInterface::async_interface;
  if (node == broker_.self()) return done(broker_.LogDir().replicas);
  const auto peer = Remote(node, scope);
  if (peer == nullptr) return done(Error{ErrorCode::kUnavailable, "The node has no address yet."});
  Forward<Async, v1::DescribeReplicasRequest, v1::DescribeReplicasResponse>(
      peer, peer->maintenance.async(), &Async::DescribeReplicas, {}, OneAttempt(scope),
      [done = std::move(done)](const Result<v1::DescribeReplicasResponse>& response) mutable {
        if (!response.ok()) return done(response.error());
        std::vector<LogDirView::Replica> replicas;
        for (const auto& one : response->replicas()) {
          replicas.push_back({{one.topic(), one.partition()}, one.log_bytes()});
        }
        done(std::move(replicas));
      });
}

void ForwardingBroker::ListGroupsAt(NodeId node, const CallScope& scope,
                                    Callback<Result<v1::ListGroupsResponse>> done) {
  const auto peer = Remote(node, scope);
  if (peer == nullptr) return done(Error{ErrorCode::kUnavailable, "The node has no address yet."});
  Forward<GroupAsync, v1::ListGroupsRequest, v1::ListGroupsResponse>(
      peer, peer->groups.async(), &GroupAsync::ListGroups, {}, scope, std::move(done));
}

void ForwardingBroker::ListTransactionsAt(NodeId node, const v1::ListTransactionsRequest& request,
                                          const CallScope& scope,
                                          Callback<Result<v1::ListTransactionsResponse>> done) {
  const auto peer = Remote(node, scope);
  if (peer == nullptr) return done(Error{ErrorCode::kUnavailable, "The node has no address yet."});
  Forward<TransactionAsync, v1::ListTransactionsRequest, v1::ListTransactionsResponse>(
      peer, peer->transactions.async(), &TransactionAsync::List, request, scope, std::move(done));
}

}  // namespace jangada::server::grpc_api
