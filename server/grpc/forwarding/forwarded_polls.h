// ForwardedPolls: the long polls that wait at other nodes. A leader that hangs never says that it
// was replaced, so one timer checks all polls, and ends those whose partition has another leader,
// or from whose leader this node is cut off. Any thread.
#pragma once

#include <list>
#include <memory>
#include <mutex>

#include "server/broker/broker.h"
#include "server/grpc/call/call_scope.h"
#include "server/grpc/forwarding/peers.h"

namespace jangada::server::grpc_api {

class ForwardedPolls : public std::enable_shared_from_this<ForwardedPolls> {
 public:
  /// `broker` outlives the polls.
  explicit ForwardedPolls(const Broker& broker) : broker_(broker) {}

  /// One attempt at `leader`, which `peer` reaches. Also kNotLeader: it was replaced meanwhile.
  void Fetch(NodeId leader, const std::shared_ptr<Peer>& peer, const FetchRequest& request,
             v1::Isolation isolation, const CallScope& scope, Callback<Result<FetchResult>> done);

 private:
  struct Poll {
    TopicPartition where;
    NodeId leader;
    std::shared_ptr<CancellationToken> cancellation;
  };

  std::list<Poll>::iterator Add(Poll poll);
  void Remove(std::list<Poll>::iterator poll);
  void CheckLater();
  void CheckLeaders();

  const Broker& broker_;
  std::mutex mutex_;  // guards the rest
  std::list<Poll> polls_;
  bool has_timer_ = false;
};

}  // namespace jangada::server::grpc_api
