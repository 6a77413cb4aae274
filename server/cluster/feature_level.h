// Feature levels: what a cluster uses of what its programs know. A level is a set of things that
// older programs do not know: kinds and fields of records in replicated logs, and a version of the
// peer protocol. The cluster has one level (ClusterMetadata::feature_level); it rises when every
// node knows the next one and an operator, or a day without trouble, says so. Until then nothing of
// the next level is written or sent, and every node can go back to the older program.
//
// The floor is the level of the last release. A node refuses peers that do not know it, and records
// it in its data directory before it serves, so whatever is at or below the floor needs no gate.
// Data of all levels is still read.
//
// Who adds such a thing names its level here, in one of the two tables, and nowhere else. Tests
// hold all records to the tables. Pure; any thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace jangada::server {

/// What may be used between nodes in a cluster of a level.
struct FeatureLevel {
  uint32_t peer_protocol = 1;  // PeerIdentity::protocol_version
};

/// Logs and checkpoints begin at this level, and a log is always replayed at the levels that it
/// records. Never raise it: old topics with the policy `compact` would begin to delete records.
inline constexpr uint32_t kFirstFeatureLevel = 1;
/// Every running node knows this level. After a release, raise it to that release's level and
/// delete the gates that the tests then name.
inline constexpr uint32_t kFloorFeatureLevel = 17;

/// [0] is the floor. A new level is a new line.
inline constexpr auto kFeatureLevels = std::to_array<FeatureLevel>({
    {.peer_protocol = 1},  // 17
    {.peer_protocol = 1},  // 18: topics grow to three replicas; queues keep each key's order
});
/// The newest that this program knows.
inline constexpr uint32_t kNewestFeatureLevel = kFloorFeatureLevel + kFeatureLevels.size() - 1;

/// REQUIRES: `level` is at most kNewestFeatureLevel.
constexpr const FeatureLevel& FeaturesOf(uint32_t level) {
  return kFeatureLevels.at(std::max(level, kFloorFeatureLevel) - kFloorFeatureLevel);
}

// ---- gates ----

/// The metadata records which topics get three replicas once there are three nodes.
inline constexpr uint32_t kGrowingReplicasFeatureLevel = 18;
/// A queue may have the setting kKeyOrderKey.
inline constexpr uint32_t kKeyOrderFeatureLevel = 18;

// ---- levels by which stored data is read ----

/// A topic that got the policy `compact` below this level was promised to keep every record.
inline constexpr uint32_t kCompactionFeatureLevel = 9;
/// Commits in a backup from below this level have no stamps.
inline constexpr uint32_t kStampsFeatureLevel = 14;

/// A field of a record, or one value of it, that came after the floor.
struct NewField {
  std::string_view field;  // its full name in proto/jangada/v1/controller_records.proto
  uint32_t value = 0;      // 0: whatever it is set to; else only this value
  uint32_t level = 0;      // a cluster below it never writes the field
};

/// The records of the controller. A new kind is a field of Command.
inline constexpr auto kNewFields = std::to_array<NewField>({
    {.field = "jangada.v1.controller.CreateTopic.awaits_third_node", .level = 18},
    {.field = "jangada.v1.controller.Topic.awaits_third_node", .level = 18},
});

/// The level of a field that is set to `value` (0 where it is no number); kFirstFeatureLevel for
/// one that is not listed.
constexpr uint32_t LevelOfField(std::string_view field, uint64_t value) {
  for (const NewField& known : kNewFields) {
    if (known.field == field && (known.value == 0 || known.value == value)) return known.level;
  }
  return kFirstFeatureLevel;
}

/// What the cluster uses of what its programs know, and whether it could use more.
struct UpgradeView {
  uint32_t feature_level = kFirstFeatureLevel;
  uint32_t next = 0;      // the level that waits to be finalized; 0: none
  std::string hindrance;  // what keeps it from that, for people; empty: nothing
};

}  // namespace jangada::server
