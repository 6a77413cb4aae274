// A consumer group that has read records which a recovery loses. New records take those offsets, so
// the group would skip them. It is moved back to the end of what is kept.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/result.h"
#include "jangada/client.h"

namespace jangada::client {

bool HasMembers(const GroupEntry& entry);

/// Moves each committed offset that lies beyond the end of its partition in `ends` back to that
/// end, and says so. kUnavailable: it may read them and has members, perhaps only until their
/// sessions end. The partitions must not take records meanwhile. May be repeated.
Status RewindGroup(Client& client, const GroupEntry& entry,
                   const std::map<TopicPartition, int64_t>& ends,
                   const std::function<void(const std::string&)>& say);

}  // namespace jangada::client
