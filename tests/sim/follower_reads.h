// FollowerReads: what a reader of one partition does about followers. It asks the leader to name a
// near one, or goes to any node, as a client with old metadata does; and it stays there until it is
// sent on, or for a while. Whatever a follower serves is judged as a leader's answer is. One
// thread.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "base/random.h"
#include "server/broker/broker.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/reached.h"

namespace jangada::sim {

class FollowerReads {
 public:
  FollowerReads(int nodes, Random random) : nodes_(nodes), random_(random) {}

  /// The node that `request` goes to; nullopt: the leader.
  std::optional<NodeId> Route(server::FetchRequest* request) {
    if (random_.Chance(1, 6)) follower_.reset();
    if (!follower_ && random_.Chance(1, 10)) follower_ = AnyNode();
    request->follower_may_serve = follower_.has_value();
    if (!follower_ && random_.Chance(1, 10)) request->nearer = {AnyNode()};
    return follower_;
  }

  void OnAnswer(const Result<server::FetchResult>& fetched, Reached& reached) {
    if (!fetched.ok()) {
      follower_.reset();
    } else if (fetched->read_from) {
      reached.Count(Rare::kReaderSentToFollower);
      follower_ = fetched->read_from;
    }
  }

  /// Runs at the node: Broker::Fetch, and what only that node can tell of the answer.
  static void FetchAt(server::Broker& broker, const server::FetchRequest& request, Reached& reached,
                      Judge& judge, Callback<Result<server::FetchResult>> reply) {
    const bool follows =
        request.follower_may_serve && broker.LeaderOf(request.where) != broker.self();
    broker.Fetch(request, [&broker, &reached, &judge, follows, request,
                           reply = std::move(reply)](Result<server::FetchResult> fetched) mutable {
      if (follows) Note(broker, request, fetched, reached, judge);
      reply(std::move(fetched));
    });
  }

 private:
  static void Note(server::Broker& broker, const server::FetchRequest& request,
                   const Result<server::FetchResult>& fetched, Reached& reached, Judge& judge) {
    if (fetched.ok()) {
      if (!fetched->batches.empty()) reached.Count(Rare::kReadAtFollower);
      if (!fetched->aborted.empty()) reached.Count(Rare::kAbortsFetchedAtFollower);
    } else if (fetched.error().code == ErrorCode::kNotLeader) {
      reached.Count(Rare::kReaderSentOn);
    } else if (fetched.error().code == ErrorCode::kOffsetOutOfRange) {
      // The replica may have led when it answered, and be deposed by now.
      broker.DescribePartition(
          request.where, [&judge, offset = request.offset, why = fetched.error().message](
                             const Result<server::PartitionView>& view) {
            if (!view.ok() || view->from_leader || view->replicas.empty()) return;
            if (offset < view->log_start_offset) return;
            judge.Fail("reset-by-follower", "a follower told a reader that " + why);
          });
    }
  }

  NodeId AnyNode() {
    return NodeId(static_cast<int32_t>(1 + random_.Below(static_cast<uint64_t>(nodes_))));
  }

  int nodes_;
  Random random_;
  std::optional<NodeId> follower_;
};

}  // namespace jangada::sim
