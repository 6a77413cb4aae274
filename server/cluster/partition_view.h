// A partition as clients name it, and as its leader and the other nodes see it: plain values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"

namespace jangada::server {

struct TopicPartition {
  std::string topic;
  int32_t partition = 0;
  friend auto operator<=>(const TopicPartition&, const TopicPartition&) = default;
};

/// A leader, the term that it leads in, and who of its followers lags (LeaderHint::lagging).
struct KnownLeader {
  NodeId node;
  int32_t epoch = 0;
  std::vector<NodeId> lagging = {};
  friend bool operator==(const KnownLeader&, const KnownLeader&) = default;
};

struct ReplicaView {
  NodeId node;
  bool voter = false;
  bool live = false;         // heard from recently
  bool caught_up = false;    // live, and holds every committed entry
  uint64_t match_index = 0;  // known at the leader
  static void Fields(auto& m, auto& v) {
    v(m.node), v(m.voter), v(m.live), v(m.caught_up), v(m.match_index);
  }
};

/// An open transaction that holds back the readers of committed records.
struct HoldingTransaction {
  std::string transactional_id;
  int64_t last_stable_offset = 0;
  int64_t start_ms = 0;  // when it first wrote to the partition
};

/// How far a compacted partition is cleaned.
struct CompactionView {
  int64_t clean_point = 0;         // every replica is to clean below it
  int64_t cleaned_here = 0;        // the leader has
  int64_t cleaned_everywhere = 0;  // every member has
  int64_t delete_horizon = 0;      // tombstones and markers below it go
  int64_t dirty_bytes = 0;         // from the clean point on, at the leader's last look
  int64_t log_bytes = 0;
  /// Of the slowest member that answers, on its way to the clean point; 1000: it is there.
  int32_t progress_permille = 0;
  /// How long the leader's copy has been waiting for its pass, or in it; 0: none is due.
  int64_t pending_ms = 0;
  // The leader's last pass.
  int64_t last_pass_ms = 0;  // its end, since 1970; 0: there was none
  int64_t last_pass_duration_ms = 0;
  int64_t last_pass_removed_records = 0;
  /// Members that have not cleaned up to the clean point, and of those the ones that do not answer.
  /// They hold back the delete horizon.
  std::vector<NodeId> waiting_for = {};
  std::vector<NodeId> absent = {};
  /// Why a member's last pass failed, which is tried again; empty: none did.
  std::string failure = {};
  NodeId failed_node = {};
};

/// One partition as its leader sees it, or, where nobody leads, what this node knows of it.
struct PartitionView {
  TopicPartition where;
  GroupId group;
  std::vector<NodeId> desired_replicas;
  std::optional<NodeId> leader;
  uint64_t leader_epoch = 0;
  bool from_leader = false;  // the fields below were said by the leader just now
  std::vector<ReplicaView> replicas;
  int64_t log_start_offset = 0;
  int64_t high_watermark = 0;
  bool reassigning = false;
  // These two are not sent to other nodes. Programs of feature level 10 send each unless it is
  // empty, so a receiver cannot tell which of them it got.
  std::vector<HoldingTransaction> holding = {};  // the oldest, or none
  std::vector<CompactionView> compaction = {};   // one where the topic is compacted
  static void Fields(auto& m, auto& v) {
    v(m.where.topic), v(m.where.partition), v(m.group), v(m.desired_replicas), v(m.leader);
    v(m.leader_epoch), v(m.from_leader), v(m.replicas), v(m.log_start_offset);
    v(m.high_watermark), v(m.reassigning);
  }
};

}  // namespace jangada::server
