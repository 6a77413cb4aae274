#include "server/replication/election_queue.h"

#include <algorithm>
#include <utility>

namespace jangada::server {
namespace {

/// While elections make progress, a pre-vote without an answer is more likely queued than hopeless,
/// and to give its place away would lengthen that queue. So no place expires this soon after one
/// did.
constexpr int64_t kAfterProgressUs = 300'000;

}  // namespace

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
  if (!line_.empty() && (role != raft::Role::kFollower || running_.contains(group))) {
    const int64_t keep_us = executor_.NowUs() + kAfterProgressUs;
    for (auto& [other, until_us] : running_) until_us = std::max(until_us, keep_us);
  }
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
