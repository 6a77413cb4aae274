// Reached: how often a run came to the places that are rarely come to. A long run that never
// reaches one of them proves nothing about it. Plain counters.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace jangada::sim {

/// One line each in kRareNames, in the same order.
enum class Rare : uint8_t {
  // Raft
  kElection,
  kTruncation,
  kDeepTruncation,
  kTruncatedMembership,
  kSnapshotInstalled,
  kSnapshotKeptSuffix,
  kFigure8Held,
  kTransferDone,
  kVoteAfterRestart,
  kJointEntered,
  kLeaderDiedInJoint,
  kReadGranted,
  // disk
  kFailedSync,
  kFailedSyncOfLeader,
  kNoSpaceOnVote,
  kDiskFullRefusal,
  kReadError,
  kDamageFound,
  kRepairDone,
  kRotOnSeveralReplicas,
  kEntryReplaced,
  kNewestWritesLost,
  kStoreMovedAside,
  kStartedAgain,
  kDiskHung,
  kWriteKeptByCrash,
  kWriteLostByCrash,
  kCrashBetweenWrites,
  kStoreUpgraded,
  kFrameNotSynced,
  kPayloadSplit,
  kSegmentRecycled,
  kHolePunched,
  kEntryMoved,
  kSegmentZeroed,
  kBatchBlanked,
  kEmptyDiskRefused,
  kEmptyDiskReadmitted,
  // network and processes
  kStreamBroken,
  kMessageOfTheDead,
  kAllPowerLost,
  kLeaderPaused,
  kCleanStop,
  // clients
  kDuplicateAnswered,
  kDuplicateAfterFailover,
  kDuplicateAtWindowsEdge,
  kTrimmed,
  kReadOutOfRange,
  kProducerExpired,
  kTopicDeleted,
  kTopicUndeleted,
  kPartitionMoved,
  kConfigAltered,
  // consumer groups
  kGroupRebalanced,
  kRebalanceInterrupted,
  kCoordinatorMoved,
  kMemberExpired,
  kPastCommitRefused,
  kCommitFateUnknown,
  kCoordinatorLoading,
  kStaticMemberReturned,
  // clusters that change their nodes; each of these at least kOftenReached times in a long run
  kNodeAdmitted,
  kGrownFromOne,
  kPartitionSpread,
  kShardSpread,
  kGrownPowerLost,
  kFirstNodesReplaced,
  kReplacedPowerLost,
  kStartedWithoutSeedNodes,
  kMovedAfterStop,
  kMovedAfterCrash,
  kAllMoved,
  kOtherNodeMet,
  kMissingLogRefused,
  kMissingLogGivenBack,
  kMissingLogReplaced,
  kCount,
};

inline constexpr std::array<const char*, static_cast<size_t>(Rare::kCount)> kRareNames = {
    "elections",
    "truncations of a log",
    "truncations of more than one term",
    "truncations of a membership",
    "snapshots installed",
    "snapshots installed that kept a suffix",
    "commits held back as in figure 8",
    "leaderships transferred",
    "votes after a restart in the same term",
    "joint memberships entered",
    "leaders that died in a joint membership",
    "linearizable reads granted",
    "syncs that failed",
    "syncs that failed at a leader",
    "votes that met a full disk",
    "writes refused for want of room",
    "reads that met an error",
    "logs found to have lost their end",
    "refills completed",
    "entries damaged on several replicas at once",
    "entries replaced by sound copies",
    "newest synced writes lost",
    "databases moved aside",
    "replicas that started again for want of room",
    "disks that hung",
    "writes kept by a crash, unacknowledged",
    "writes lost by a crash",
    "crashes between two writes of one drain",
    "stores upgraded to format 2",
    "crashes between the write and the sync of a frame",
    "payloads checked that lie in several frames",
    "segments recycled",
    "holes punched",
    "entries moved forward",
    "segments zeroed",
    "batches blanked",
    "empty disks refused",
    "empty disks admitted again",
    "streams broken",
    "messages that outlived their sender",
    "power lost on all nodes at once",
    "leaders that stood still",
    "clean stops",
    "duplicates answered with their first offset",
    "duplicates answered by another leader",
    "duplicates at the edge of the window",
    "logs trimmed",
    "reads below the log's start refused",
    "producers expired",
    "topics deleted",
    "topics undeleted",
    "partitions moved",
    "settings of topics changed",
    "rebalances of groups completed",
    "joins and syncs cut off by their coordinator's end",
    "members that went on at another coordinator",
    "members whose session ended",
    "commits of former members refused",
    "commits of unknown fate",
    "coordinators that were not ready yet",
    "static members back in their generation",
    "nodes admitted to a cluster",
    "clusters that grew from one node",
    "partitions that got more replicas",
    "shards of consumer groups that got more replicas",
    "power lost on all nodes of a cluster that grew from one",
    "clusters whose first nodes were replaced",
    "power lost on all nodes after the first were replaced",
    "starts with a configuration whose founders are gone",
    "nodes at a new address after a clean stop",
    "nodes at a new address after a crash",
    "clusters whose nodes all got new addresses at once",
    "dials that met another node",
    "missing logs refused",
    "missing logs given back",
    "nodes replaced for want of their log",
};

/// So often a long run comes to a place at least, or it proves nothing.
inline constexpr uint64_t kOftenReached = 100;
constexpr uint64_t LeastOf(Rare rare) { return rare < Rare::kNodeAdmitted ? 1 : kOftenReached; }

class Reached {
 public:
  void Count(Rare rare, uint64_t times = 1) { counts_[static_cast<size_t>(rare)] += times; }
  uint64_t Of(Rare rare) const { return counts_[static_cast<size_t>(rare)]; }
  const std::array<uint64_t, static_cast<size_t>(Rare::kCount)>& all() const { return counts_; }
  void Add(const Reached& other) {
    for (size_t i = 0; i < counts_.size(); ++i) counts_[i] += other.counts_[i];
  }

 private:
  std::array<uint64_t, static_cast<size_t>(Rare::kCount)> counts_{};
};

}  // namespace jangada::sim
