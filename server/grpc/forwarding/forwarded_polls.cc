#include "server/grpc/forwarding/forwarded_polls.h"

#include <utility>
#include <vector>

#include "server/grpc/forwarding/forward.h"
#include "server/grpc/forwarding/remote_leader.h"

namespace jangada::server::grpc_api {
namespace {

constexpr int64_t kCheckLeadersUs = 1'000'000;

}  // namespace

void ForwardedPolls::Fetch(NodeId leader, const std::shared_ptr<Peer>& peer,
                           const FetchRequest& request, v1::Isolation isolation,
                           const CallScope& scope, Callback<Result<FetchResult>> done) {
  CallScope attempt = OneAttempt(scope, request.max_wait_us);
  if (request.max_wait_us <= kCheckLeadersUs) {
    return remote::Fetch(peer, request, isolation, attempt, std::move(done));
  }
  const auto of_poll = std::make_shared<CancellationToken>();
  const auto of_call = std::exchange(attempt.cancellation, of_poll);
  const uint64_t cancel_id = of_call->OnCancel([of_poll] { of_poll->Cancel(); });
  const auto poll = Add({request.where, leader, of_poll});
  remote::Fetch(peer, request, isolation, attempt,
                [self = shared_from_this(), poll, of_poll, of_call, cancel_id,
                 done = std::move(done)](Result<FetchResult> result) mutable {
                  of_call->Forget(cancel_id);
                  self->Remove(poll);
                  if (!result.ok() && of_poll->cancelled() && !of_call->cancelled()) {
                    result = Error{ErrorCode::kNotLeader, "The partition has another leader now."};
                  }
                  done(std::move(result));
                });
}

std::list<ForwardedPolls::Poll>::iterator ForwardedPolls::Add(Poll poll) {
  std::unique_lock lock(mutex_);
  const auto added = polls_.insert(polls_.end(), std::move(poll));
  const bool had_timer = std::exchange(has_timer_, true);
  lock.unlock();
  if (!had_timer) CheckLater();
  return added;
}

void ForwardedPolls::Remove(std::list<Poll>::iterator poll) {
  const std::lock_guard lock(mutex_);
  polls_.erase(poll);
}

void ForwardedPolls::CheckLater() {
  RunAfter(kCheckLeadersUs, [self = shared_from_this()] { self->CheckLeaders(); });
}

void ForwardedPolls::CheckLeaders() {
  std::vector<std::shared_ptr<CancellationToken>> outdated;
  {
    const std::lock_guard lock(mutex_);
    has_timer_ = !polls_.empty();
    if (!has_timer_) return;
    const bool is_cut_off = !broker_.CheckNotCutOff().ok();
    for (const Poll& poll : polls_) {
      const std::optional<NodeId> leader = broker_.LeaderOf(poll.where);
      const bool is_replaced = leader && *leader != poll.leader;
      if (is_replaced || (is_cut_off && !broker_.IsLive(poll.leader)))
        outdated.push_back(poll.cancellation);
    }
  }
  for (const auto& cancellation : outdated) cancellation->Cancel();
  CheckLater();
}

}  // namespace jangada::server::grpc_api
