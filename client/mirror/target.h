// Target: the cluster that holds the copies, through its gRPC API (mirror.proto). Blocks; any
// thread.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/mirror/omission.h"
#include "client/mirror/source/committed.h"
#include "client/mirror/source/groups.h"
#include "jangada/client.h"
#include "jangada/v1/mirror.pb.h"

namespace jangada::client::mirror {

using MirroredTopic = v1::DescribeMirrorsResponse::Topic;
using ImportPart = v1::ImportRequest::Partition;
using ImportAnswer = Result<v1::ImportResponse::Partition>;

/// A part that appends nothing, and asks for the partition's state.
ImportPart ProbeOf(const TopicPartition& where, const std::string& topic_id);

v1::FollowRequest FollowRequestOf(const SourceCluster& cluster, const std::string& topic,
                                  const Settings& settings);

/// Whether the mirror's source is the topic of its name in `cluster`.
bool HasSource(const MirroredTopic& mirror, const SourceCluster& cluster);

struct Target {
  Result<v1::FollowResponse> Follow(const v1::FollowRequest& request) const;
  /// One answer for each partition. It is sent to `node`, or to any node if that is empty or cannot
  /// be reached.
  std::vector<ImportAnswer> Import(const std::string& node, const v1::ImportRequest& request) const;
  /// As many as a report may name, the faults first.
  Status Report(uint64_t process, Omissions omissions) const;
  /// The topics that are or were mirrors and match `names`, and what the processes leave out of
  /// them. With partitions, it waits briefly for those whose leader is changing.
  Result<v1::DescribeMirrorsResponse> Describe(const NamePattern& names,
                                               bool with_partitions) const;
  Status Promote(const std::string& topic) const;
  Status Demote(const std::string& topic) const;

  /// By topic and partition: the address of its leader, or empty.
  Result<std::map<std::string, std::vector<std::string>>> Leaders() const;
  Result<std::set<std::string>> CompactedTopics() const;
  /// Committed records. Only `batches`, `next_offset` and the ends are filled in.
  Result<CommittedPiece> Fetch(const TopicPartition& where, int64_t offset,
                               int32_t max_bytes) const;

  /// Where the group or the queue of that name stands here.
  Result<Positions> PositionsOf(const SourceGroup& group) const;
  /// kFailedPrecondition: it has members here.
  Status SetPositions(const SourceGroup& group, const Positions& positions) const;
  /// Returns the settings that are refused, with the reasons; the others are set. A queue without
  /// positions gets them only if it does not exist here, where it would not be a copy.
  Result<std::map<std::string, Error>> SetQueueSettings(SourceGroup queue) const;

  /// Since 1970, to compare with the timestamps of records.
  int64_t DateMs() const;

  Client& client;
  int64_t timeout_ms = 0;  // of each call
};

}  // namespace jangada::client::mirror
