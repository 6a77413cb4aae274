// Where the consumer groups and share groups of a mirror's source stand. Blocks; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/mirror/name_pattern.h"
#include "client/mirror/source/source.h"

namespace jangada::client::mirror {

struct GroupPosition {
  int64_t offset = -1;
  std::string metadata = {};
  // These two are not compared.
  bool is_mirrored = false;  // here: a mirror has written it, and no consumer
  int64_t unfinished = -1;   // at the source: of a queue's jobs; -1: not known

  friend bool operator==(const GroupPosition& a, const GroupPosition& b) {
    return a.offset == b.offset && a.metadata == b.metadata;
  }
};

using Positions = std::map<TopicPartition, GroupPosition>;

struct SourceGroup {
  std::string name;
  bool is_queue = false;     // a share group; its positions are start offsets
  bool has_members = false;  // false also before Kafka 2.6, which does not say
  Positions positions = {};
  friend bool operator==(const SourceGroup&, const SourceGroup&) = default;
};

struct SourceGroups {
  std::vector<SourceGroup> groups;  // by name
  std::vector<Error> unread;        // groups or brokers that did not answer, with their names
};

/// The groups that match `names` and have a position in one of the topics of `cluster`. With
/// `stable`, a group whose offsets an open transaction may still change is unread.
SourceGroups ReadGroups(Source& source, const SourceCluster& cluster, const NamePattern& names,
                        bool stable);

}  // namespace jangada::client::mirror
