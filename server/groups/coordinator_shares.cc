// A coordinator's room, and each user's share of it (server/quotas/user_shares.h). A group belongs
// to the user that joined it last; one that was never joined, to the user that first committed for
// it.
#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/groups/coordinator.h"
#include "server/groups/group_troubles.h"

namespace jangada::server::groups {

const std::string& Coordinator::OwnerOf(const std::string& group, const std::string& caller) const {
  if (const auto live = live_.find(group); live != live_.end()) return live->second.owner;
  const KeptGroup* kept = state_.Find(group);
  // NOLINTNEXTLINE(bugprone-return-const-ref-from-parameter): no caller keeps it beyond `caller`
  return kept == nullptr ? caller : kept->owner;
}

void Coordinator::WriteOwner(const std::string& group, const std::string& owner) {
  const KeptGroup* kept = state_.Find(group);
  if (owner.empty() || (kept != nullptr && kept->owner == owner)) return;
  Propose(SetOwner{group, context_.DateMs(), owner}, [](GroupError) {});
}

/// A caller that was refused takes over no group.
void Coordinator::NoteJoin(const std::string& group, const std::string& caller, bool was_refused) {
  const auto live = live_.find(group);
  if (caller.empty() || live == live_.end()) return;
  if (!was_refused || (live->second.owner.empty() && state_.Find(group) == nullptr)) {
    live->second.owner = caller;
  }
}

/// The reserves must leave a checkpoint that fits in one message.
bool Coordinator::HasReserves() const {
  constexpr size_t kMaxCheckpointBytes = (64 << 20) - kMaxGroupBytes;
  const size_t live_reserve = live_bytes_.total() - std::min(live_bytes_.total(), MaxLiveBytes());
  return state_.bytes() + state_.staged().bytes() + live_reserve < kMaxCheckpointBytes;
}

size_t Coordinator::RoomForMembers(const std::string& owner) const {
  const size_t common = MaxLiveBytes() - std::min(live_bytes_.total(), MaxLiveBytes());
  return common < kMaxGroupBytes && HasReserves() ? live_bytes_.RoomOf(owner, MaxLiveBytes())
                                                  : common;
}

bool Coordinator::IsFullFor(const std::string& owner) const {
  return IsFull() && (!HasReserves() || state_.shares().ReserveOf(owner, options_.max_bytes) == 0);
}

void Coordinator::NoteFull() const {
  troubles::Note(kGroupsFull, "partition " + std::to_string(options_.where.partition) + ", with " +
                                  std::to_string(state_.groups().size()) + " groups" +
                                  state_.shares().LargestHolder());
}

void Coordinator::NoteMemberRefused() const {
  // A group may also be at a limit of its own.
  const bool lacks_bytes = live_bytes_.total() + kMaxGroupBytes > MaxLiveBytes();
  const quotas::UserShares& table = lacks_bytes ? live_bytes_ : live_groups_;
  const bool is_full = lacks_bytes || live_.size() >= kMaxLiveGroups;
  troubles::Note(kMembersRefused, is_full
                                      ? "partition " + std::to_string(options_.where.partition) +
                                            table.LargestHolder()
                                      : std::string());
}

/// Where the shard is full no group begins. One that is there goes on: its members come and go.
bool Coordinator::HasRoomFor(const std::string& group, const std::string& owner) const {
  if (live_.contains(group)) return true;
  if (state_.Find(group) == nullptr && IsFullFor(owner)) {
    NoteFull();
    return false;
  }
  if (live_groups_.RoomOf(owner, kMaxLiveGroups) > 0) return true;
  NoteMemberRefused();
  return false;
}

/// A full shard lets its offsets move on, and staged ones stand beside them.
bool Coordinator::HasRoomToStage(const std::string& owner) const {
  const size_t limit = options_.max_bytes / 2;
  if (state_.staged().bytes() < limit) return true;
  quotas::UserShares staged;
  for (const auto& [group, bytes] : state_.staged().BytesByGroup()) {
    staged.Add(OwnerOf(group, {}), bytes);
  }
  if (HasReserves() && staged.ReserveOf(owner, limit) > 0) return true;
  troubles::Note(kGroupsFull, "open transactions in partition " +
                                  std::to_string(options_.where.partition) +
                                  staged.LargestHolder());
  return false;
}

void Coordinator::Count(Live* live, Totals now) {
  live_bytes_.Remove(live->counted_owner, live->counted.bytes);
  live_groups_.Remove(live->counted_owner, live->counted.groups);
  live->counted_owner = live->owner;
  live_bytes_.Add(live->owner, now.bytes);
  live_groups_.Add(live->owner, now.groups);
  totals_.Replace(std::exchange(live->counted, now), now);
}

void Coordinator::RemoveUnused(const std::string& owner, bool validate_only,
                               Callback<Result<quotas::Removal>> done) {
  constexpr size_t kMostAtOnce = 2'000;  // in one entry, with ids of a kilobyte
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready.error());
  quotas::Removal removal;
  ExpireGroups command;
  for (const auto& [id, kept] : state_.groups()) {
    if (kept.owner != owner) continue;
    if (live_.contains(id) || state_.staged().Has(id)) {
      ++removal.in_use;
    } else if (!validate_only && removal.removed == kMostAtOnce) {
      removal.has_more = true;
    } else {
      ++removal.removed;
      if (!validate_only) command.groups.push_back({id, kept.idle_since_ms});
    }
  }
  if (command.groups.empty()) return done(removal);
  log::Info("removing the unused groups of a user group={} user=\"{}\" count={}",
            options_.replica.group.value(), ForLog(owner), removal.removed);
  Propose(command, [removal, done = std::move(done)](GroupError fate) mutable {
    if (fate == GroupError::kNone) return done(removal);
    done(Error{ErrorCode::kUnavailable, "a coordinator of groups has changed; try again"});
  });
}

}  // namespace jangada::server::groups
