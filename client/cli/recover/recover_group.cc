#include "client/cli/recover/recover_group.h"

#include <vector>

namespace jangada::client {
namespace {

constexpr int64_t kGroupCallMs = 10'000;

}  // namespace

Status RewindGroup(Client& client, const std::string& group,
                   const std::map<TopicPartition, int64_t>& ends,
                   const std::function<void(const std::string&)>& say) {
  TRY_ASSIGN(const auto committed, client.CommittedOffsets(group, kGroupCallMs));
  std::vector<GroupOffset> offsets;
  for (const auto& [where, offset] : committed) {
    const auto end = ends.find(where);
    if (end != ends.end() && offset > end->second) offsets.push_back({where, end->second});
  }
  if (offsets.empty()) return {};
  const Status moved = client.CommitOffsets(group, offsets, kGroupCallMs);
  if (!moved.ok() && moved.error().code == ErrorCode::kFailedPrecondition) {
    return Error{ErrorCode::kUnavailable, "group " + group + " has members"};
  }
  TRY(moved);
  for (const GroupOffset& end : offsets) {
    say("group " + group + " has read lost records of " + end.where.topic + "/" +
        std::to_string(end.where.partition) + ", and is moved back to offset " +
        std::to_string(end.offset));
  }
  return {};
}

}  // namespace jangada::client
