#include "server/replication/election_queue.h"

#include <utility>

namespace jangada::server {

ElectionQueue::ElectionQueue(size_t limit, Executor& executor, std::function<void(GroupId)> wake)
    : limit_(limit), executor_(executor), wake_(std::move(wake)) {}

ElectionQueue::~ElectionQueue() { executor_.Cancel(timer_); }

bool ElectionQueue::Admit(GroupId group) {
  if (group == kControllerGroup) return true;
  if (group == woken_ || (line_.empty() && running_.size() < limit_)) {
    running_[group] = executor_.NowUs() + kPreVoteUs;
    return true;
  }
  if (waiting_.insert(group).second) line_.push_back(group);
  if (timer_ == 0) WakeWithin(0);  // places may have expired while nobody waited
  return false;
}

void ElectionQueue::OnRoleChange(GroupId group, raft::Role role, bool ready) {
  if (role == raft::Role::kPreCandidate) return;
  if (role == raft::Role::kCandidate || (role == raft::Role::kLeader && !ready)) {
    running_[group] = executor_.NowUs() + kStepUs;
  } else if (running_.erase(group) > 0) {
    WakeWithin(0);
  }
}

void ElectionQueue::WakeWithin(int64_t delay_us) {
  const int64_t at_us = executor_.NowUs() + delay_us;
  if (line_.empty() || (timer_ != 0 && timer_at_us_ <= at_us)) return;
  executor_.Cancel(timer_);
  timer_at_us_ = at_us;
  timer_ = executor_.After(delay_us, [this] { WakeNext(); });
}

void ElectionQueue::WakeNext() {
  timer_ = 0;
  const int64_t now_us = executor_.NowUs();
  std::erase_if(running_, [now_us](const auto& place) { return place.second <= now_us; });
  while (!line_.empty() && running_.size() < limit_) {
    woken_ = line_.front();
    line_.pop_front();
    waiting_.erase(*woken_);
    wake_(*woken_);
  }
  woken_.reset();
  WakeWithin(kPreVoteUs);
}

}  // namespace jangada::server
