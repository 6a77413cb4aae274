// Copies the positions of groups and queues as position_plan.h decides, for `run` and `promote`.
// Blocks; one thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/mirror/omission.h"
#include "client/mirror/target.h"

namespace jangada::client::mirror {

/// ReadGroups, ReadConfiguredQueues, and the consumer groups that have offsets only here.
SourceGroups ReadGroupsOfBoth(Source& source, const Target& target, const SourceCluster& cluster,
                              const NamePattern& names, bool stable);

/// Hands the positions in the `demoted` topics over to their new source, as far as it has them too.
Status HandOverPositions(Source& source, const Target& target, const SourceCluster& demoted,
                         const NamePattern& names);

/// One group or queue, from round to round.
class GroupCopy {
 public:
  enum class Round : uint8_t { kOrdinary, kRenewing, kLast };

  /// Only the partitions of `ends` are touched, which the copies have reached. Returns what differs
  /// from the source afterwards. `may_write`, if given, is asked right before a write.
  Result<std::vector<Omission>> Copy(const Target& target, SourceGroup group, const Ends& ends,
                                     Round round,
                                     const std::function<Status()>& may_write = nullptr);

 private:
  Status CopySettings(const Target& target, SourceGroup queue, Round round,
                      std::vector<Omission>& omissions);

  QueueSettings settings_;  // as they were last copied
  /// A queue's last start offsets that were the source's. Once its workers have finished a job
  /// here, the node cannot say who has set the start.
  Positions agreed_;
};

}  // namespace jangada::client::mirror
