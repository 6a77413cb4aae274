// ForwardingBroker: lets any node serve any gRPC call. It passes a call to the local Broker where
// this node leads the partition or coordinates the consumer group or the transactional id, else one
// hop to the gRPC API of the node that does, and retries by the rules of retry.h. The services
// above it translate messages; they neither choose a node nor retry. Any thread; `done` on an
// unspecified one.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/broker/broker.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/forward.h"
#include "server/grpc/forwarding/forwarded_polls.h"
#include "server/grpc/forwarding/peers.h"
#include "server/grpc/forwarding/retry.h"

namespace jangada::server::grpc_api {

class MemberEnd;
struct MemberVoice;

/// A unary call for the coordinator of the request's group; where it has no such field, for that of
/// its transactional id. Request and response outlive it.
template <class Async, class Request, class Response>
struct CoordinatorCall {
  const Request* request;
  Response* response;
  UnaryMethod<Async, Request, Response> method;
  bool idempotent = true;
};

template <class Request>
inline constexpr bool kNamesGroup = requires(const Request& request) { request.group(); };

struct PartitionEnds {
  ListedOffset earliest;
  ListedOffset latest;  // the high watermark
};

class ForwardingBroker {
 public:
  ForwardingBroker(Broker& broker, size_t max_message_bytes, const GrpcTls* tls = nullptr)
      : broker_(broker), peers_(max_message_bytes, tls) {}

  /// Calls that went to another node so far.
  uint64_t forwarded() const { return forwarded_; }

  // ---- the cluster ----
  /// Answers `look_up(metadata)`, a Result<T>. Waits briefly for a topic that it does not find,
  /// which another node may have created a moment ago.
  template <class T, class LookUp, class Done>
  void Resolve(const CallScope& scope, LookUp look_up, Done done);
  void InitProducer(const CallScope& scope, Callback<Result<ProducerIdentity>> done);
  /// The replicas that a node holds, with their sizes. One attempt.
  void ListReplicasAt(NodeId node, const CallScope& scope,
                      Callback<Result<std::vector<LogDirView::Replica>>> done);

  // ---- at a partition's leader ----
  /// request.timeout_us is set here, from the scope. ProduceQueue sends several in order.
  void Produce(ProduceRequest request, const CallScope& scope,
               Callback<Result<ProduceResult>> done);
  /// Answers only the batches that a reader of that isolation may see, and `next_offset`. A long
  /// poll ends as soon as the scope is cancelled.
  void Fetch(FetchRequest request, v1::Isolation isolation, const CallScope& scope,
             Callback<Result<FetchResult>> done);
  void ListOffset(const TopicPartition& where, int64_t timestamp_ms, v1::Isolation isolation,
                  const CallScope& scope, Callback<Result<ListedOffset>> done);
  /// Calls `answer` once for each partition, as its ends come. The partitions of another node share
  /// a call; those that it leaves unanswered are then asked one by one.
  using EndsAnswer = std::function<void(const TopicPartition&, const Result<PartitionEnds>&)>;
  void ListEnds(const std::vector<TopicPartition>& partitions, const CallScope& scope,
                const EndsAnswer& answer);
  void DeleteRecords(const TopicPartition& where, int64_t offset, const CallScope& scope,
                     Callback<Result<int64_t>> done);
  /// Answers the clean point.
  void Compact(const TopicPartition& where, const CallScope& scope, Callback<Result<int64_t>> done);
  void TransferLeadership(const TopicPartition& where, NodeId to, const CallScope& scope,
                          Callback<Status> done);

  // ---- at the coordinator of a consumer group or a transactional id ----
  void FindCoordinator(const std::string& group, const CallScope& scope,
                       Callback<Result<NodeId>> done);
  /// Fills the call's response. `here` does that where this node coordinates; it may run again.
  template <class Async, class Request, class Response>
  void AtCoordinator(const CoordinatorCall<Async, Request, Response>& call, const CallScope& scope,
                     std::function<void(Callback<Status>)> here, Callback<Status> done);
  /// A member whose coordinator is another node; nullptr if the call may not or cannot go there.
  std::shared_ptr<MemberEnd> JoinAt(NodeId coordinator, const CallScope& scope, MemberVoice voice);
  /// The groups that another node coordinates. One attempt.
  void ListGroupsAt(NodeId node, const CallScope& scope,
                    Callback<Result<v1::ListGroupsResponse>> done);
  /// The same for transactional ids. A node that knows no transactions has none.
  void ListTransactionsAt(NodeId node, const v1::ListTransactionsRequest& request,
                          const CallScope& scope,
                          Callback<Result<v1::ListTransactionsResponse>> done);

 private:
  friend class MirrorLeaders;
  friend class PartitionViews;
  friend class ProduceQueue;
  friend class QueueLeaders;

  /// The other node to ask; nullptr: this one answers.
  std::shared_ptr<Peer> Remote(std::optional<NodeId> node, const CallScope& scope);
  std::shared_ptr<Peer> RemoteLeader(const TopicPartition& where, const CallScope& scope);
  /// The node that a call for the partition would go to now; nullopt: no leader is known.
  std::optional<NodeId> NodeFor(const TopicPartition& where, const CallScope& scope) const;

  void ProduceAt(std::optional<NodeId> node, ProduceRequest request, const CallScope& scope,
                 Callback<Result<ProduceResult>> done);
  void FetchLocally(FetchRequest request, v1::Isolation isolation, const CallScope& scope,
                    Callback<Result<FetchResult>> done);
  void ListEndsAt(std::optional<NodeId> node, const std::vector<TopicPartition>& partitions,
                  const CallScope& scope, const EndsAnswer& answer);
  void ListEndsOf(const TopicPartition& where, const CallScope& scope, const EndsAnswer& answer);
  void FindCoordinatorOnce(const std::string& group, Callback<Result<NodeId>> done);
  void FindTransactionCoordinatorOnce(const std::string& transactional_id,
                                      Callback<Result<NodeId>> done);

  Broker& broker_;
  Peers peers_;
  const std::shared_ptr<ForwardedPolls> polls_ = std::make_shared<ForwardedPolls>(broker_);
  std::atomic<uint64_t> forwarded_ = 0;
};

template <class T, class LookUp, class Done>
void ForwardingBroker::Resolve(const CallScope& scope, LookUp look_up, Done done) {
  // Every produce comes through here, and the usual case allocates nothing.
  if (Result<T> found = look_up(*broker_.metadata()); found.ok()) return done(std::move(found));
  Retry<T>(
      scope, /*idempotent=*/true,
      [this, look_up](Callback<Result<T>> attempted) { attempted(look_up(*broker_.metadata())); },
      std::move(done));
}

template <class Async, class Request, class Response>
void ForwardingBroker::AtCoordinator(const CoordinatorCall<Async, Request, Response>& call,
                                     const CallScope& scope,
                                     std::function<void(Callback<Status>)> here,
                                     Callback<Status> done) {
  const auto ask = [this, call, scope, here](NodeId coordinator, Callback<Status> attempted) {
    const auto peer = Remote(coordinator, scope);
    if (peer == nullptr) return here(std::move(attempted));
    Async* stub = nullptr;
    if constexpr (std::is_same_v<Async, GroupAsync>) {
      stub = peer->groups.async();
    } else {
      stub = peer->transactions.async();
    }
    Forward(peer, stub, call.method, *call.request, call.idempotent ? OneAttempt(scope) : scope,
            [call, attempted = std::move(attempted)](Result<Response> response) mutable {
              if (!response.ok()) return attempted(response.error());
              *call.response = *std::move(response);
              attempted(Status());
            });
  };
  const auto attempt = [this, call, ask](Callback<Status> attempted) {
    auto found = [ask, attempted = std::move(attempted)](Result<NodeId> node) mutable {
      if (!node.ok()) return attempted(node.error());
      ask(*node, std::move(attempted));
    };
    if constexpr (kNamesGroup<Request>) {
      FindCoordinatorOnce(call.request->group(), std::move(found));
    } else {
      FindTransactionCoordinatorOnce(call.request->transactional_id(), std::move(found));
    }
  };
  Retry(scope, call.idempotent, attempt, std::move(done));
}

}  // namespace jangada::server::grpc_api
