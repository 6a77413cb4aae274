#include "client/mirror/group_follower.h"

#include <algorithm>

namespace jangada::client::mirror {
namespace {

constexpr int64_t kFollowGroupsEveryUs = 5'000'000;
constexpr int64_t kLookAtEndsEveryUs = 100'000;
/// Half of the shortest groups.offsets_retention_minutes.
constexpr int64_t kRenewEveryUs = 30'000'000;
constexpr int64_t kLongWaitForEndsUs = 60'000'000;

}  // namespace

void GroupFollower::Run() {
  do {
    const Status followed = FollowOnce();
    if (parts_.stop.requested()) return;
    notices_.Say("groups", followed.ok()
                               ? ""
                               : "the offsets of groups are behind: " + followed.error().message);
  } while (parts_.stop.Pause(kFollowGroupsEveryUs));
}

Status GroupFollower::FollowOnce() {
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(topics_));
  // What an open transaction may yet commit is not shown, and an older offset is safe.
  SourceGroups read = ReadGroups(source_, cluster, groups_, /*stable=*/false);
  Status outcome = read.unread.empty() ? Status() : read.unread.front();
  if (read.groups.empty()) return outcome;
  TRY_ASSIGN(const std::vector<SourcePlace> ends, ReadEnds());
  if (!AwaitEnds(ends)) return {};
  if (outcome.ok()) {
    std::erase_if(followed_, [&read](const auto& one) {
      return !std::ranges::binary_search(read.groups, one.first, {}, &SourceGroup::name);
    });
  }
  for (SourceGroup& group : read.groups) {
    if (parts_.stop.requested()) break;
    const Status written = Write(group, followed_[group.name]);
    if (written.ok() || written.error().code == ErrorCode::kFailedPrecondition)
      continue;  // it has moved
    outcome = Error{written.error().code, "group '" + group.name + "': " + written.error().message};
  }
  return outcome;
}

/// The topics are listed again, since a group may have written to a new one.
Result<std::vector<SourcePlace>> GroupFollower::ReadEnds() {
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(topics_));
  std::vector<SourcePlace> places = PlacesOf(cluster);
  const std::vector<Result<int64_t>> ends = source_.ListOffsets(places, Bound::kEnd);
  for (size_t i = 0; i < places.size(); ++i) {
    if (ends[i].ok()) places[i].offset = *ends[i];
    if (ends[i].ok() || !parts_.table.IsCopied(places[i].where.topic)) continue;
    return Error{ends[i].error().code, NameOf(places[i].where) + ": " + ends[i].error().message};
  }
  return places;
}

bool GroupFollower::AwaitEnds(const std::vector<SourcePlace>& ends) {
  const int64_t began_us = SteadyUs();
  bool has_told = false;
  for (const SourcePlace& end : ends) {
    while (!parts_.table.HasReached(end)) {
      if (!parts_.stop.Pause(kLookAtEndsEveryUs)) return false;
      if (SteadyUs() - began_us < kLongWaitForEndsUs || std::exchange(has_told, true)) continue;
      notices_.Say("groups", "the offsets of groups wait until all partitions have caught up; " +
                                 NameOf(end.where) + " has not");
    }
  }
  return true;
}

Status GroupFollower::Write(SourceGroup& group, Followed& followed) const {
  std::erase_if(group.positions,
                [this](const auto& one) { return !parts_.table.IsCopied(one.first.topic); });
  const bool is_due = SteadyUs() >= followed.renew_at_us;
  if (group.positions.empty() || (!is_due && !followed.writer.HasNews(group.positions))) return {};
  TRY_ASSIGN(const Positions here, parts_.target.PositionsOf(group));
  const Positions planned = followed.writer.Plan(group.positions, here, is_due && !group.is_queue);
  if (!planned.empty()) TRY(parts_.target.SetPositions(group, planned));
  followed.writer.OnWritten(group.positions, planned);
  followed.renew_at_us = SteadyUs() + kRenewEveryUs;
  return {};
}

}  // namespace jangada::client::mirror
