#include "client/mirror/group_follower.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "client/mirror/source/rules.h"

namespace jangada::client::mirror {
namespace {

constexpr int64_t kFollowGroupsEveryUs = 5'000'000;
constexpr int64_t kLookAtEndsEveryUs = 100'000;
constexpr int64_t kReadEndsAgainUs = 2'000'000;
/// While a reading is written, the topics' owners are checked this often.
constexpr int64_t kCheckOwnersEveryUs = 1'000'000;
/// Half of the shortest groups.offsets_retention_minutes.
constexpr int64_t kRenewEveryUs = 30'000'000;
constexpr int64_t kOffsetsBehindUs = 60'000'000;
/// No copy reaches it, so the round waits until the source has answered for the partition.
constexpr int64_t kUnknownEnd = std::numeric_limits<int64_t>::max();

bool OnlyDelays(const Error& error) {
  return IsPassing(error.code) || error.code == ErrorCode::kUnknownTopic;
}

/// Whether a round has learnt nothing about the group. A failure without a name means that `read`
/// may lack groups.
bool WasMissed(const std::string& group, const std::vector<SourceGroup>& read,
               const std::vector<UnreadGroup>& failures) {
  const auto failure = std::ranges::find(failures, group, &UnreadGroup::name);
  if (failure != failures.end()) return OnlyDelays(failure->error);
  return std::ranges::any_of(failures, [](const UnreadGroup& one) { return one.name.empty(); }) &&
         std::ranges::find(read, group, &SourceGroup::name) == read.end();
}

}  // namespace

void GroupFollower::Run() {
  do {
    if (const Status followed = FollowOnce(); !followed.ok()) NoteDelay({followed.error().message});
  } while (parts_.stop.Pause(kFollowGroupsEveryUs));
}

Status GroupFollower::FollowOnce() {
  const int64_t read_us = SteadyUs();
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(parts_.topics));
  TRY_ASSIGN(Generations unchanged, ReadGenerations(cluster));
  if (read_us >= renew_at_us_) {
    TRY_ASSIGN(sees_all_, SeesAllGroups(source_));
  }
  // What an open transaction may yet commit is not shown, and an older offset is safe.
  SourceGroups read =
      ReadGroupsOfBoth(source_, parts_.target, cluster, parts_.groups, /*stable=*/false);
  TRY_ASSIGN(const std::vector<SourcePlace> reached, AwaitEnds());
  if (const std::optional<std::string> hidden = parts_.table.AnyHidden()) {
    NoteDelay({.reason = "the source's ACLs hide " + *hidden, .topic = *hidden});
    return {};
  }
  // The offsets that were read mean nothing in a topic that was created, deleted, promoted or
  // demoted since, in either cluster.
  int64_t checked_us = SteadyUs();
  TRY_ASSIGN(const Generations now, ReadGenerations(cluster));
  std::erase_if(unchanged, [&now](const auto& one) {
    return !now.contains(one.first) || now.at(one.first) != one.second;
  });
  Ends ends;
  for (const SourcePlace& end : reached) {
    if (unchanged.contains(end.where.topic) && cluster.Has(end.where.topic, end.topic_id) &&
        parts_.table.IsCopied(end))
      ends[end.where] = end.offset;
  }
  if (ends.empty()) read.groups.clear();  // nor does a queue get its setting from a standby
  Write(std::move(read), ends, read_us, [&]() -> Status {
    const int64_t asked_us = SteadyUs();
    if (asked_us - checked_us < kCheckOwnersEveryUs) return {};
    TRY_ASSIGN(const Generations later, ReadGenerations(cluster));
    if (!std::ranges::includes(later, unchanged))
      return Error{ErrorCode::kUnavailable, "a topic was promoted or deleted meanwhile"};
    checked_us = asked_us;
    return {};
  });
  return {};
}

Result<GroupFollower::Generations> GroupFollower::ReadGenerations(
    const SourceCluster& cluster) const {
  TRY_ASSIGN(const auto described,
             parts_.target.Describe(parts_.topics, /*with_partitions=*/false));
  Generations generations;
  for (const MirroredTopic& mirror : described.topics()) {
    if (mirror.is_mirror() && HasSource(mirror, cluster))
      generations[mirror.name()] = {mirror.topic_id(), mirror.generation()};
  }
  return generations;
}

/// The topics are listed again, since a group may have written to a new one.
Result<std::vector<SourcePlace>> GroupFollower::AwaitEnds() {
  TRY_ASSIGN(const SourceCluster cluster, source_.Describe(parts_.topics));
  std::vector<SourcePlace> ends = PlacesOf(cluster);
  for (SourcePlace& end : ends) end.offset = kUnknownEnd;
  TRY(UpdateEnds(cluster, ends));
  int64_t read_at_us = SteadyUs() + kReadEndsAgainUs;
  do {
    const auto awaited = std::ranges::find_if_not(
        ends, [this](const SourcePlace& end) { return parts_.table.HasReached(end); });
    if (awaited == ends.end()) return ends;
    if (SteadyUs() < read_at_us) continue;
    NoteDelay({.reason = "they wait until " + NameOf(awaited->where) + " is copied",
               .topic = awaited->where.topic});
    const Result<SourceCluster> now = source_.Describe(parts_.topics);
    if (now.ok()) TRY(UpdateEnds(*now, ends));
    read_at_us = SteadyUs() + kReadEndsAgainUs;
  } while (parts_.stop.Pause(kLookAtEndsEveryUs));
  return Error{ErrorCode::kShuttingDown, "stopped"};
}

Status GroupFollower::UpdateEnds(const SourceCluster& now, std::vector<SourcePlace>& ends) {
  std::erase_if(ends, [&now](const SourcePlace& end) {
    return !now.Has(end.where.topic, end.topic_id) ||
           end.where.partition >= std::ssize(now.topics.at(end.where.topic).partitions);
  });
  for (SourcePlace& end : ends)
    end.leader =
        now.topics.at(end.where.topic).partitions[static_cast<size_t>(end.where.partition)];
  const std::vector<Result<int64_t>> listed = source_.ListOffsets(ends, Bound::kEnd);
  for (size_t i = 0; i < ends.size(); ++i) {
    if (!listed[i].ok()) continue;
    if (ends[i].offset == kUnknownEnd) ends[i].offset = *listed[i];
    if (*listed[i] < ends[i].offset) return Error{ErrorCode::kUnavailable, "the source went back"};
  }
  return {};
}

void GroupFollower::Write(SourceGroups read, const Ends& ends, int64_t read_us,
                          const std::function<Status()>& may_write) {
  const bool renews = read_us >= renew_at_us_;
  if (renews) renew_at_us_ = read_us + kRenewEveryUs;
  std::vector<UnreadGroup> failures = std::move(read.unread);
  if (std::ranges::none_of(failures, [](const auto& one) { return IsPassing(one.error.code); })) {
    std::erase_if(copies_, [&read](const auto& one) {
      return !std::ranges::binary_search(read.groups, one.first, {}, &SourceGroup::name);
    });
  }
  std::vector<Omission> omissions;
  if (!sees_all_) {
    omissions.push_back({{},
                         "the source's user cannot see all groups, and the others are not copied; "
                         "allow it Describe on the cluster, or name the groups with --groups",
                         wants_all_});
  }
  for (const SourceGroup& group : read.groups) {
    if (parts_.stop.requested()) return;
    using enum GroupCopy::Round;
    auto copied = copies_[group.name].Copy(parts_.target, group, ends,
                                           renews ? kRenewing : kOrdinary, may_write);
    if (copied.ok()) std::ranges::move(*copied, std::back_inserter(omissions));
    if (!copied.ok()) failures.push_back({group.name, copied.error()});
  }
  // A group that fails for good is named, and does not keep the age of the others from being told.
  Delay delay;
  for (const auto& [name, error] : failures) {
    if (name.empty() || OnlyDelays(error)) {
      delay = {.reason = error.message, .group = name};
    } else {
      omissions.push_back({name, error.message});
    }
  }
  if (delay.reason.empty()) parts_.table.OnOffsetsCopied(ends, read_us);
  const std::lock_guard lock(mutex_);
  if (delay.reason.empty()) copied_us_ = read_us;
  // What was wrong with a group holds until the group has been checked again.
  for (Omission& former : omissions_) {
    if (!former.name.empty() && WasMissed(former.name, read.groups, failures))
      omissions.push_back(std::move(former));
  }
  has_result_ = true;
  delay_ = std::move(delay);
  omissions_ = std::move(omissions);
}

void GroupFollower::NoteDelay(Delay delay) {
  const std::lock_guard lock(mutex_);
  has_result_ = true;
  delay_ = std::move(delay);
}

bool GroupFollower::HasResult() const {
  const std::lock_guard lock(mutex_);
  return has_result_;
}

void GroupFollower::AddOmissions(Omissions& omissions) const {
  const std::lock_guard lock(mutex_);
  if (SteadyUs() - copied_us_ > kOffsetsBehindUs) {
    const std::string text = "the offsets of groups are more than a minute behind" +
                             (delay_.reason.empty() ? "" : ": " + delay_.reason);
    delay_.topic.empty() ? omissions.groups.push_back({delay_.group, text})
                         : omissions.topics.push_back({delay_.topic, text});
  }
  std::ranges::copy(omissions_, std::back_inserter(omissions.groups));
}

}  // namespace jangada::client::mirror
