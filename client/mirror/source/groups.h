// Where the consumer groups and share groups of a mirror's source stand. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/mirror/name_pattern.h"
#include "client/mirror/source/queue_settings.h"
#include "client/mirror/source/source.h"

namespace jangada::client::mirror {

struct GroupPosition {
  int64_t offset = -1;  // at the source, -1 is a queue that has not begun in the partition
  std::string metadata = {};
  // The rest is not compared.
  bool is_mirrored = false;   // here: a mirror has written it, and no consumer
  int64_t unfinished = -1;    // at the source: of a queue's jobs; -1: not known
  int32_t leader_epoch = -1;  // at the source: of the commit; -1: it names none
  /// At the source: the offset that the group has committed, where the records before it were lost
  /// and `offset` is where that loss began; else -1.
  int64_t lost_offset = -1;
  std::optional<int64_t> dead = {};  // at the source: of a queue's jobs, if it counts them

  friend bool operator==(const GroupPosition& a, const GroupPosition& b) {
    return a.offset == b.offset && a.metadata == b.metadata;
  }
};

using Positions = std::map<TopicPartition, GroupPosition>;

struct SourceGroup {
  std::string name;
  bool is_queue = false;  // a share group; its positions are start offsets
  bool has_members = false;
  Positions positions = {};
  QueueSettings settings = {};  // of a queue; empty: they may not be read
  friend bool operator==(const SourceGroup&, const SourceGroup&) = default;
};

struct UnreadGroup {
  std::string name;  // empty: a broker has not listed its groups
  Error error;       // it names the group too
};

struct SourceGroups {
  std::vector<SourceGroup> groups;  // by name
  std::vector<UnreadGroup> unread;
};

/// The groups that match `names` and have a position in one of the topics of `cluster`. With
/// `stable`, a group whose offsets an open transaction may still change is unread. A group without
/// members stands where its next consumer would begin: see GroupPosition::lost_offset.
SourceGroups ReadGroups(Source& source, const SourceCluster& cluster, const NamePattern& names,
                        bool stable);

/// The queues that have settings of their own, without positions. They need not have had a worker
/// yet. Those in `known` are left out.
Result<std::vector<SourceGroup>> ReadConfiguredQueues(Source& source, const NamePattern& names,
                                                      const std::set<std::string>& known);

/// The offsets of one consumer group, from its coordinator. A list may miss a group whose
/// coordinator is changing, so only this proves that its offsets were deleted.
Result<Positions> ReadOffsetsOf(Source& source, const SourceCluster& cluster,
                                const std::string& group);

}  // namespace jangada::client::mirror
