// Recovery: what the gRPC API asks of this node alone when disks of others are lost for good
// (`jangada recover`). Nothing here needs a majority. Callable from any thread; `done` runs on a
// shard's.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/callback.h"
#include "base/ids.h"
#include "base/result.h"
#include "base/uuid.h"
#include "server/cluster/cluster_metadata.h"

namespace jangada::server {

/// A place in a group's log.
struct LogPlace {
  uint64_t index = 0;
  uint64_t term = 0;
};

/// Neighbouring entries of which no replica has a sound copy.
struct LostRange {
  int64_t base_offset = 0;
  int64_t end_offset = 0;
  bool only_batches = true;  // else commands may be among them, and the indices are given
  uint64_t first_index = 0;
  uint64_t last_index = 0;
  bool stops_replica = false;  // it cannot apply its log beyond them
};

/// One replica of this node as it stands, whether it runs or waits for metadata that names it.
struct SurveyedReplica {
  GroupId group;
  LogPlace last;
  uint64_t term = 0;  // the newest that it has met
  bool leads = false;
  bool damaged = false;          // or never filled: it does not vote
  bool is_unready = false;       // it leads, and does not serve yet
  bool awaits_cleaning = false;  // a pass of compaction is due or under way
  uint64_t applied = 0;
  int64_t log_start_offset = 0;
  int64_t high_watermark = 0;  // records before it are known here to be committed
  int64_t end_offset = 0;
  // The members that its log ends with.
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;
  std::vector<NodeId> learners;
  uint64_t damaged_entries = 0;      // that are known
  std::vector<LostRange> lost = {};  // the first of them
};

/// (topic, partition) -> the highest offset that a consumer group committed for it.
using CommittedOffsets = std::map<std::pair<std::string, int32_t>, int64_t>;

struct NodeSurvey {
  NodeId node;
  Uuid disk_id;
  Uuid cluster_id;  // zero: it has not found its cluster; then nothing below is known
  std::vector<NodeId> heard;
  /// What all of this node's log of the controller makes of the cluster, committed or not.
  ClusterMetadataPtr metadata = std::make_shared<const ClusterMetadata>();
  std::vector<SurveyedReplica> replicas;
  CommittedOffsets committed;
};

/// See LoneContinuation (server/replication/replica.h).
struct ContinueAlone {
  GroupId group;
  LogPlace last;
  uint64_t term = 0;
  std::optional<int64_t> begin_at;
};

class Recovery {
 public:
  virtual ~Recovery() = default;
  virtual void Survey(Callback<Result<NodeSurvey>> done) = 0;
  virtual void ContinueAlone(const server::ContinueAlone& order, Callback<Status> done) = 0;
  /// See transactions::Coordinator::AbortInvolving; only where `coordinator` is led.
  virtual void AbortTransactions(GroupId coordinator, std::vector<GroupId> participants,
                                 Callback<Result<size_t>> done) = 0;
  /// Reads a part of a log from the device, from entry `first` on, and has its damage repaired.
  /// Answers where to go on; 0: at `last`, or the log's end, it is done.
  virtual void CheckReplica(GroupId group, uint64_t first, uint64_t last,
                            Callback<Result<uint64_t>> done) = 0;
  /// See server/broker/give_up.h.
  virtual void GiveUpLost(GroupId group, const LostRange& range, Callback<Status> done) = 0;
  /// The replicas that a partition is to have, where the controller is led here; how many it should
  /// have stays as it was. Done before, it changes nothing.
  virtual void PlaceReplicas(GroupId group, uint64_t revision, std::vector<NodeId> replicas,
                             Callback<Status> done) = 0;
};

}  // namespace jangada::server
