// RestorePoint: what a backup held at one moment, as its image and its tails say. Groups have the
// ids of the cluster that wrote them. A plain value.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/backup/point/known_dates.h"
#include "server/backup/tail.h"
#include "server/bucket/commit_watermark.h"
#include "server/partition/bucket/restorer.h"

namespace jangada::server::backup {

struct PointQuery {
  Uuid backup;
  uint32_t generation = 0;
  int64_t until_ms = 0;
  /// nullopt: shortly before the date up to which all partitions are complete.
  std::optional<int64_t> positions_ms = {};
  /// Without `positions_ms`: the earliest date that a plan of this moment or a later one may offer.
  /// So the point needs every tail that those do.
  bool takes_earliest_positions = false;
  std::map<NodeId, int64_t> last_tails = {};  // see RestoreState
  std::optional<GroupId> locates = {};        // the point gets the places of its pieces
};

struct PartitionPoint {
  enum class Lack : uint8_t {
    kNothing,
    kNoTail,       // no tail names it
    kUploading,    // its history was not all uploaded yet
    kLostTail,     // it ends where a tail is missing
    kNotUploaded,  // its topic's settings say so
    kBehind,       // it is complete only up to a date long before the others
  };
  std::shared_ptr<const PartitionBackup> backup = std::make_shared<const PartitionBackup>();
  uint64_t term = 0;  // only the tails of this leader count
  int64_t complete_ms = 0;
  Lack lack = Lack::kNoTail;
  /// What that leader's index named, also where the topic is not uploaded any more.
  std::optional<bucket::BucketState> chunks = {};
  int64_t log_start_offset = 0;
  /// The dates of the first and the last tail with records that it needs; 0: there is none.
  int64_t first_piece_ms = 0;
  int64_t last_piece_ms = 0;
  int64_t piece_bytes = 0;
  std::optional<int64_t> stable_offset = {};  // nullopt: no transaction was open
};

/// By their names.
using ConsumerGroups = std::map<std::string, TailDirectory::ConsumerGroup>;

struct RestorePoint {
  struct Tail {
    bucket::DatedKey name;
    int64_t bytes = 0;
  };
  struct Fault {
    std::string key;
    std::string what;
  };

  /// What the tails say of a partition's queues, or of a partition of __consumer_offsets.
  struct Positions {
    int64_t taken_ms = 0;     // the date of the tail from which they go on
    int64_t newest_ms = 0;    // of its last tail
    bool is_unknown = false;  // no tail names it, and it is older than all of them
  };
  struct Piece {
    BlockPlace place;
    int64_t base_offset = 0;
    int64_t end_offset = 0;
  };
  struct Transactions {
    bucket::CommitWatermark watermark = {};
    std::vector<BlockPlace> blocks = {};  // that hold pending commits
    // The rest is filled in by DropIncompleteCommits. Dates are those of commits, and ascend.
    std::vector<int64_t> pending_ms = {};
    std::vector<int64_t> dropped_ms = {};
    /// The groups that go on from their last kept commit, whatever `positions_ms` is. Each has the
    /// date of its first dropped one, or else INT64_MAX.
    std::map<std::string, int64_t> exact_groups = {};
    /// Groups whose transactions must read records again that were deleted, and where.
    std::set<std::pair<std::string, GroupId>> lost_inputs = {};

    bool are_used() const { return watermark != bucket::CommitWatermark() || !blocks.empty(); }
  };

  PointQuery query;
  std::string image_bytes = {};
  ClusterMetadata image = {};
  int64_t image_ms = 0;
  int32_t image_copies = 0;                // that are sound
  std::vector<Fault> damaged_copies = {};  // of that image; they cost a restore nothing

  int64_t newest_ms = 0;  // of the tails; 0: there is none
  // Of the uploaded partitions that have ever been complete.
  int64_t latest_complete_ms = 0;
  int64_t complete_ms = 0;  // the earliest, but for those that are behind
  /// The backup has every record from before this date, except in `undated_partitions`; 0: unknown.
  int64_t earliest_complete_ms = 0;
  std::optional<GroupId> earliest_partition = {};  // that sets it; nullopt: the image lacks that
  /// They are older than all tails and have never been complete, so no date is safe for them.
  std::vector<GroupId> undated_partitions = {};
  int64_t positions_ms = 0;
  int64_t repeats_from_ms = 0;       // the oldest tail that gives a group's positions
  int64_t floor_ms = 0;              // no older tail is needed
  bool reaches_floor = false;        // and the sweep has taken none that is
  bool positions_are_swept = false;  // the tails from before positions_ms are gone
  int64_t erased_ms = 0;
  uint64_t max_term = 0;
  std::map<GroupId, PartitionPoint> partitions = {};
  std::map<GroupId, ConsumerGroups> offsets = {};
  std::map<GroupId, ConsumerGroups> newest_offsets =
      {};  // those that tails behind positions_ms have
  std::map<GroupId, Positions> positions = {};
  Transactions transactions = {};
  KnownDates known = {};
  std::map<NodeId, int64_t> last_tails = {};
  std::vector<Piece> pieces = {};          // see PointQuery::locates
  std::set<GroupId> unlisted_groups = {};  // tails name them, and they are newer than the image
  int64_t unlisted_since_ms = 0;
  std::vector<Tail> tails = {};  // those with records, the oldest first
  std::vector<Fault> faults = {};
};

}  // namespace jangada::server::backup
