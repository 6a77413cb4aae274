// PointBuilder: makes a RestorePoint of tails, which it takes from the newest backwards until it
// has all that it needs. Pure.
//
// A partition is restored from the notes of one leader: the last that was complete. Notes of one
// term agree with each other; those of different terms need not, after a recovery. What a leader
// wrote shortly after a tail of its successor does not count: it did not know that it was replaced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/backup/point/restore_point.h"
#include "server/bucket/bucket.h"

namespace jangada::server::backup {

class PointBuilder {
 public:
  /// `point` has its query and its image. Without the query's `positions_ms` the builder stops as
  /// soon as it knows `complete_ms`.
  explicit PointBuilder(RestorePoint* point, const bucket::Tuning& tuning = {});

  /// Whether a tail of that date, the next older one, is still needed.
  bool Needs(int64_t date_ms) const;
  void Add(const RestorePoint::Tail& tail, const TailDirectory& directory);
  void AddDamaged(const bucket::DatedKey& name, const std::string& key);
  void Finish();

 private:
  /// What one leader has noted.
  struct Notes {
    int64_t log_start_offset = -1;  // -1: nothing
    int64_t empty_at = 0;
    int64_t clean_point = 0;
    std::optional<int64_t> stable_offset = {};
    std::optional<bucket::BucketState> chunks = {};
    bool was_incomplete = false;
    // The newest pieces, as far back as they are without a hole.
    int64_t pieces_from = -1;  // -1: none
    int64_t pieces_end = 0;
    int64_t piece_bytes = 0;
    int64_t first_piece_ms = 0;
    int64_t last_piece_ms = 0;
    bool has_hole = false;

    int64_t start() const;
    void AddPiece(const TailDirectory::Piece& piece, int64_t date_ms);
  };
  /// What the tails up to positions_ms say of a group's offsets or queues.
  struct Position {
    bool is_found = false;  // a tail has named the group, or the group did not exist yet
    // Of that tail.
    int64_t date_ms = std::numeric_limits<int64_t>::max();
    uint64_t term = 0;
    int64_t floor_ms = std::numeric_limits<int64_t>::max();
    std::optional<std::string> queues = {};
    // Their newest patch, until the older note with its base is found.
    std::string patch = {};
    uint64_t patch_term = 0;
    bool has_all_offsets = false;
  };
  struct Group {
    bool is_partition = true;
    bool is_uploaded = true;     // else no date of positions would bring its records back
    uint64_t term = 0;           // the chosen one; until is_chosen, the newest
    int64_t term_ms = 0;         // the date of the tail that gave it
    bool is_chosen = false;      // or the group did not exist yet
    uint64_t replaced_term = 0;  // of a leader whose last tails were complete, and do not count
    int64_t complete_ms = 0;
    int64_t absent_ms = 0;  // if no leader was complete: the last tail from before it existed
    std::map<uint64_t, Notes> notes = {};
    Position position = {};
    std::string later_queues = {};  // the oldest state behind positions_ms
    // The least of the tails that give its records.
    int64_t floor_ms = std::numeric_limits<int64_t>::max();
    int64_t erased_ms = std::numeric_limits<int64_t>::max();
  };

  /// A consumer group's offsets, from a tail behind positions_ms.
  struct LaterOffsets {
    uint64_t term = 0;
    TailDirectory::ConsumerGroup group;
  };

  bool IsOpen(const Group& group) const;
  /// Forgets what newer tails have said of groups that had a later leader by this date.
  void DropReplacedLeaders(const std::vector<Claim>& claims, int64_t date_ms);
  void AddClaim(const Claim& claim, int64_t date_ms, const TailDirectory& directory);
  /// Whether the tail's offsets and queues may be from behind positions_ms.
  bool HasLaterPositions(int64_t date_ms, const TailDirectory& directory) const;
  void AddNote(const TailDirectory::PartitionNote& note, int64_t date_ms, bool is_later);
  static void AddQueues(const TailDirectory::PartitionNote& note, Position* position);
  void AddOffsets(const TailDirectory::OffsetsNote& note, bool is_later);
  void CompareWithImage(int64_t date_ms, uint64_t next_group);
  void AddCommits(const RestorePoint::Tail& tail, const TailDirectory& directory);
  void AddCommittedOffsets(const TailDirectory::OffsetsNote& note,
                           const std::vector<Claim>& claims);
  void TakeCommittedOffsets(GroupId shard, const Group& group);
  void FindCompleteDates();
  PartitionPoint PointOf(const Group& group) const;
  void FindLostTails();

  RestorePoint& point_;
  const int64_t lagging_ms_;
  const bool wants_all_ = point_.query.positions_ms.has_value();
  const int64_t positions_ms_ = point_.query.positions_ms.value_or(point_.query.until_ms);

  std::map<GroupId, Group> groups_;
  size_t open_ = 0;                                  // of those
  std::map<GroupId, ConsumerGroups> later_offsets_;  // as `later_queues`
  /// Of groups whose transactions have committed behind positions_ms, as of the last of those.
  std::map<GroupId, std::map<std::string, LaterOffsets>> committed_offsets_;
  int64_t commits_floor_ms_ = std::numeric_limits<int64_t>::max();
  /// Where tails know of partitions that the image lacks, the date of the last tail before those,
  /// or 0 while that is not found.
  int64_t image_complete_ms_ = std::numeric_limits<int64_t>::max();
  int64_t oldest_ms_ = 0;
  std::vector<std::pair<int64_t, std::string>> damaged_;  // the dates and keys of tails
  std::set<std::pair<NodeId, int64_t>> expected_;  // tails that a later one names as its previous
};

/// The latest date at which groups and queues can resume without skipping work. Call it after
/// DropIncompleteCommits.
int64_t SafePositionsMs(const RestorePoint& point, const bucket::Tuning& tuning);

/// The date from which groups and queues are to go on, if the point must be built again with it.
/// Call it after DropIncompleteCommits.
std::optional<int64_t> ChoosePositions(const RestorePoint& point, const bucket::Tuning& tuning);

/// Whether the topic's settings let its records into the backup.
bool IsUploaded(const TopicInfo& topic);

/// Adds a fault to the point if it has queues or offsets that cannot be decoded. So a plan names
/// them, and a restore goes on without them only with --skip-damaged.
void FindUndecodableStates(RestorePoint* point);

}  // namespace jangada::server::backup
