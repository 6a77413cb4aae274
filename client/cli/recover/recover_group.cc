#include "client/cli/recover/recover_group.h"

#include <vector>

namespace jangada::client {
namespace {

constexpr int64_t kGroupCallMs = 10'000;

}  // namespace

bool HasMembers(const GroupEntry& entry) { return entry.state != GroupState::kEmpty; }

Status RewindGroup(Client& client, const GroupEntry& entry,
                   const std::map<TopicPartition, int64_t>& ends,
                   const std::function<void(const std::string&)>& say) {
  const std::string& group = entry.group;
  const Error has_members{ErrorCode::kUnavailable, "group " + group + " has members",
                          ErrorReason::kGroupHasMembers};
  TRY_ASSIGN(const auto committed, client.CommittedOffsets(group, kGroupCallMs));
  std::vector<GroupOffset> offsets;
  bool may_read_them = committed.empty();
  for (const auto& [where, offset] : committed) {
    const auto end = ends.find(where);
    if (end == ends.end()) continue;
    may_read_them = true;
    if (offset > end->second) offsets.push_back({where, end->second});
  }
  // A member may yet commit what it has read, as one that is closing does.
  if (may_read_them && HasMembers(entry)) return has_members;
  if (offsets.empty()) return {};
  const Status moved = client.CommitOffsets(group, offsets, kGroupCallMs);
  if (!moved.ok() && moved.error().code == ErrorCode::kFailedPrecondition) return has_members;
  if (!moved.ok()) return moved.error();
  for (const GroupOffset& end : offsets) {
    say("group " + group + " has read lost records of " + end.where.topic + "/" +
        std::to_string(end.where.partition) + ", and is moved back to offset " +
        std::to_string(end.offset));
  }
  return {};
}

}  // namespace jangada::client
