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

#include "server/backup/tail.h"
#include "server/partition/bucket/restorer.h"

namespace jangada::server::backup {

struct PointQuery {
  Uuid backup;
  uint32_t generation = 0;
  int64_t until_ms = 0;
  /// nullopt: shortly before the date up to which all partitions are complete.
  std::optional<int64_t> positions_ms = {};
};

struct PartitionPoint {
  enum class Lack : uint8_t {
    kNothing,
    kNoTail,       // no tail names it
    kUploading,    // its history was not all uploaded yet
    kLostTail,     // it ends where a tail is missing
    kNotUploaded,  // its topic's settings say so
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

  PointQuery query;
  std::string image_bytes = {};
  ClusterMetadata image = {};
  int64_t image_ms = 0;
  int32_t image_copies = 0;                // that are sound
  std::vector<Fault> damaged_copies = {};  // of that image; they cost a restore nothing

  int64_t newest_ms = 0;    // of the tails; 0: there is none
  int64_t complete_ms = 0;  // of all uploaded partitions that have ever been
  int64_t positions_ms = 0;
  int64_t repeats_from_ms = 0;  // the oldest tail that gives a group's positions
  int64_t floor_ms = 0;         // no older tail is needed
  bool reaches_floor = false;   // and the sweep has taken none that is
  int64_t erased_ms = 0;
  uint64_t max_term = 0;
  std::map<GroupId, PartitionPoint> partitions = {};
  std::map<GroupId, ConsumerGroups> offsets = {};
  std::set<GroupId> unlisted_groups = {};  // tails name them, and they are newer than the image
  int64_t unlisted_since_ms = 0;
  std::vector<Tail> tails = {};  // those with records, the oldest first
  std::vector<Fault> faults = {};
};

}  // namespace jangada::server::backup
