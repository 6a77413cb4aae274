#include "server/broker/handover_wait.h"

#include <limits>
#include <optional>
#include <utility>

namespace jangada::server {
namespace {

constexpr int64_t kLookEveryUs = 3'000;

}  // namespace

void HandoverWait::OnStatus(const NodeStatus& status) {
  if (!status.condition.draining) {
    draining_.erase(status.from);
    return;
  }
  // Its first word of the drain lists all that it leads.
  if (!draining_.insert(status.from).second) return;
  leaving_.insert(leaving_.end(), status.leaders.begin(), status.leaders.end());
  Begin();
}

void HandoverWait::Await(ClusterMetadataPtr metadata, Callback<> done) {
  if (metadata->next_group <= first_new_group_ && !under_way_) return done();
  executor_.Post([this, metadata = std::move(metadata), done = std::move(done)]() mutable {
    AddNewGroups(*metadata);
    if (!under_way_) return done();
    waiting_.push_back(std::move(done));
  });
}

void HandoverWait::Release() {
  first_new_group_ = std::numeric_limits<uint64_t>::max();
  End();
}

void HandoverWait::AddNewGroups(const ClusterMetadata& metadata) {
  if (metadata.next_group <= first_new_group_) return;
  for (const GroupId group : metadata.StoredGroups()) {
    if (group.value() >= first_new_group_) leaving_.push_back({.group = group, .leader = {}});
  }
  Begin();
  first_new_group_ = metadata.next_group;  // last, so that no Await slips through meanwhile
}

void HandoverWait::Begin() {
  if (under_way_.exchange(true)) return;
  until_us_ = executor_.NowUs() + kLongestUs;
  Look();
}

void HandoverWait::Look() {
  for (; !leaving_.empty(); leaving_.pop_back()) {
    const std::optional<LeaderHint> now = leaders_.Find(leaving_.back().group);
    if (!now || now->leader == leaving_.back().leader) break;
  }
  if (leaving_.empty() || executor_.NowUs() >= until_us_) return End();
  timer_ = executor_.After(kLookEveryUs, [this] { Look(); });
}

void HandoverWait::End() {
  executor_.Cancel(timer_);
  leaving_.clear();
  under_way_ = false;
  for (Callback<>& done : std::exchange(waiting_, {})) done();
}

}  // namespace jangada::server
