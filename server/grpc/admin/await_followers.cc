#include "server/grpc/admin/await_followers.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/cluster/inspection.h"
#include "server/grpc/call/timer.h"

namespace jangada::server::grpc_api {
namespace {

struct FollowerWait {
  Broker& broker;
  PartitionView view;
  uint64_t goal = 0;
  TimePoint deadline;
  Callback<PartitionView> done;
  int64_t pause_us = 2'000;  // doubles with each look
};

void LookAtFollowers(const std::shared_ptr<FollowerWait>& wait) {
  bool is_awaited = false;
  for (ReplicaView& replica : wait->view.replicas) {
    replica.caught_up |= HasReached(wait->view, replica, wait->goal);
    is_awaited |= replica.voter && replica.live && !replica.caught_up;
  }
  const int64_t left_us = MicrosUntil(wait->deadline);
  if (!is_awaited || left_us <= 0) return wait->done(std::move(wait->view));
  const int64_t pause_us = std::exchange(wait->pause_us, 2 * wait->pause_us);
  RunAfter(std::min(pause_us, left_us), [wait] {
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
  LookAtFollowers(std::make_shared<FollowerWait>(FollowerWait{.broker = broker,
                                                              .view = std::move(first),
                                                              .goal = goal,
                                                              .deadline = AfterNow(patience_us),
                                                              .done = std::move(done)}));
}

}  // namespace jangada::server::grpc_api
