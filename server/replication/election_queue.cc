#include "server/replication/election_queue.h"

#include <algorithm>
#include <utility>

namespace jangada::server {
namespace {

/// While elections make progress, a pre-vote without an answer is more likely queued than hopeless,
/// and to give its place away would lengthen that queue. So no place expires this soon after one
/// did.
constexpr int64_t kAfterProgressUs = 300'000;
/// So many times the limit; beyond it a larger window saves nothing.
constexpr size_t kMaxGrowth = 16;

}  // namespace

ElectionQueue::ElectionQueue(size_t limit, int64_t quick_us, Executor& executor,
                             std::function<void(GroupId)> wake)
    : limit_(limit),
      quick_us_(quick_us),
      executor_(executor),
      wake_(std::move(wake)),
      window_(limit) {}

ElectionQueue::~ElectionQueue() { executor_.Cancel(timer_); }

bool ElectionQueue::Admit(GroupId group) {
  if (group == kControllerGroup) return true;
  if (group == woken_ || (line_.empty() && running_.size() < limit_)) {
    Hold(group, kPreVoteUs);
    return true;
  }
  if (waiting_.insert(group).second) line_.push_back(group);
  if (timer_ == 0) WakeWithin(0);  // places may have expired while nobody waited
  return false;
}

void ElectionQueue::OnRoleChange(GroupId group, raft::Role role, bool ready) {
  if (role == raft::Role::kPreCandidate) return;
  if (!line_.empty() && (role != raft::Role::kFollower || running_.contains(group))) {
    keep_until_us_ = executor_.NowUs() + kAfterProgressUs;
  }
  if (role == raft::Role::kCandidate || (role == raft::Role::kLeader && !ready)) {
    Hold(group, kStepUs);
  } else if (const auto place = running_.extract(group)) {
    if (ready && !line_.empty()) ResizeWindow(executor_.NowUs() - place.mapped().since_us);
    WakeWithin(0);
  }
}

void ElectionQueue::Hold(GroupId group, int64_t for_us) {
  const int64_t now_us = executor_.NowUs();
  running_.try_emplace(group, Place{.since_us = now_us}).first->second.until_us = now_us + for_us;
}

void ElectionQueue::ResizeWindow(int64_t took_us) {
  window_ =
      std::clamp(took_us < quick_us_ ? window_ + 1 : window_ - 1, limit_, kMaxGrowth * limit_);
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
  const auto has_expired = [now_us](const auto& place) { return place.second.until_us <= now_us; };
  if (now_us >= keep_until_us_ && std::erase_if(running_, has_expired) > 0) window_ = limit_;
  while (!line_.empty() && running_.size() < window_) {
    woken_ = line_.front();
    line_.pop_front();
    waiting_.erase(*woken_);
    wake_(*woken_);
  }
  woken_.reset();
  if (line_.empty()) window_ = limit_;
  WakeWithin(kPreVoteUs);
}

}  // namespace jangada::server
