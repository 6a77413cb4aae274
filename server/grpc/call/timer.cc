#include "server/grpc/call/timer.h"

#include <grpcpp/alarm.h>

#include <memory>

#include "base/turn_clock.h"

namespace jangada::server::grpc_api {
namespace {

struct PendingTask {
  grpc::Alarm alarm;
  Callback<> task;
  std::shared_ptr<PendingTask> self;  // until the alarm fires
};

}  // namespace

void RunAfter(int64_t delay_us, Callback<> task) {
  // The alarm may fire before Set returns, and a current gRPC still writes to it then. So this call
  // shares it with the callback, and the later of the two destroys it.
  const auto pending = std::make_shared<PendingTask>();
  pending->task = std::move(task);
  pending->self = pending;
  pending->alarm.Set(ToGrpc(AfterNow(delay_us)), [raw = pending.get()](bool) {
    const TurnClock::GrpcTurn turn;
    // The alarm may go in its own callback: the library holds on to what still runs.
    const std::shared_ptr<PendingTask> owned = std::move(raw->self);
    Callback<> due = std::move(owned->task);
    due();
  });
}

}  // namespace jangada::server::grpc_api
