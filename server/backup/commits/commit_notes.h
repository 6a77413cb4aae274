// CommitNotes: the pending commits of the logs that one shard leads, as the node's tails carry them
// and as the node reports them to the controller's leader. On that shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "jangada/v1/backup_calls.pb.h"
#include "server/backup/commits/commit_messages.h"
#include "server/backup/commits/noted_dates.h"
#include "server/broker/shard_replicas.h"

namespace jangada::server::backup {

struct ShardCommits {
  CommitWatermark watermark = {};
  CommitsMessage unnoted = {};  // no earlier tail has them
  HighestStamps newest_unnoted = {};
  HighestStamps newest_noted = {};
  /// It holds once the tail is written.
  v1::bucket::CommitReport report = {};

  void Merge(const ShardCommits& other);
};

class CommitNotes {
 public:
  struct Request {
    const ClusterMetadata& metadata;
    int64_t date_ms = 0;
    size_t report_bytes = 0;  // of the report's commits, about
  };

  /// The next tail has all pending commits again.
  void ForgetTails() { noted_.clear(); }
  /// Call it in the turn in which the notes of the partitions and of the offsets are taken. The
  /// report has the partitions' ends already; their stable offsets may be lowered.
  void Write(ShardReplicas& host, const Request& request, ShardCommits* commits);

 private:
  struct Noted {
    raft::Term term = 0;
    uint64_t serial = 0;
    NotedDates dates = {};
  };

  std::map<GroupId, Noted> noted_;
};

/// Has the logs that the shard leads forget the commits below the watermark, and answers what they
/// still have.
v1::bucket::WatermarkAnswer AdvanceLedLogs(ShardReplicas& host,
                                           const bucket::AdvanceWatermark& command);

}  // namespace jangada::server::backup
