#include "server/grpc/admin/await_followers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/backoff.h"
#include "server/cluster/inspection.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kFirstLookPauseUs = 2'000;

struct FollowerWait {
  Broker& broker;
  PartitionView view;
  uint64_t goal = 0;
  TimePoint deadline;
  Callback<PartitionView> done;
  Backoff backoff;
};

void LookAtFollowers(const std::shared_ptr<FollowerWait>& wait) {
  bool is_awaited = false;
  for (ReplicaView& replica : wait->view.replicas) {
    replica.caught_up |= HasReached(wait->view, replica, wait->goal);
    is_awaited |= replica.voter && replica.live && !replica.caught_up;
  }
  const int64_t left_us = MicrosUntil(wait->deadline);
  if (!is_awaited || left_us <= 0) return wait->done(std::move(wait->view));
  RunAfter(std::min(wait->backoff.NextUs(), left_us), [wait] {
    wait->broker.DescribePartition(wait->view.where, [wait](Result<PartitionView> next) {
      const bool still_leads = next.ok() && next->from_leader && next->group == wait->view.group;
      if (!still_leads) return wait->done(std::move(wait->view));
      wait->view = *std::move(next);
      LookAtFollowers(wait);
    });
  });
}

}  // namespace

void AwaitFollowers(Broker& broker, PartitionView first, int64_t patience_us,
                    Callback<PartitionView> done) {
  const uint64_t goal = FurthestIndex(first);
  LookAtFollowers(
      std::make_shared<FollowerWait>(FollowerWait{.broker = broker,
                                                  .view = std::move(first),
                                                  .goal = goal,
                                                  .deadline = AfterNow(patience_us),
                                                  .done = std::move(done),
                                                  .backoff = {kFirstLookPauseUs, patience_us}}));
}

}  // namespace jangada::server::grpc_api
