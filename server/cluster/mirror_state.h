// Mirrors as the controller and the operator know them: which topic is a copy of one in another
// cluster, and how far its partitions are. Plain values; any thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/uuid.h"

namespace jangada::server {

/// A topic's generation rises with each change between mirror and ordinary topic.
constexpr bool IsMirrorGeneration(uint64_t generation) { return generation % 2 == 1; }

struct MirrorSource {
  std::string cluster_id;  // empty: there is no source
  Uuid topic_id = {};      // zero where the source is older than Kafka 2.8

  static void Fields(auto& m, auto& v) { v(m.cluster_id), v(m.topic_id); }
  friend bool operator==(const MirrorSource&, const MirrorSource&) = default;
};

/// It is no topic setting, because Kafka's AlterConfigs would wipe that.
struct MirrorState {
  uint64_t generation = 0;  // 0: the topic never was a mirror
  MirrorSource source = {};
  /// Where the Raft terms of a topic begin that was created as a mirror; else 0. A lower leader
  /// epoch is one of the source's, which a consumer has brought along.
  uint64_t first_term = 0;

  bool is_mirror() const { return IsMirrorGeneration(generation); }
  friend bool operator==(const MirrorState&, const MirrorState&) = default;
};

/// Kafka's DescribeConfigs returns a MirrorState under these keys, but only to a client that names
/// them. So a mirroring process can tell that its source is a copy itself.
inline constexpr const char* kMirrorGenerationKey = "jangada.mirror.generation";
inline constexpr const char* kMirrorSourceClusterKey = "jangada.mirror.source.cluster.id";
inline constexpr const char* kMirrorSourceTopicKey = "jangada.mirror.source.topic.id";

/// What the calls Follow, Promote and Demote of mirror.proto ask of the controller.
struct MirrorChange {
  enum class Kind : uint8_t { kFollow = 0, kPromote = 1, kDemote = 2 };

  Kind kind = Kind::kFollow;
  std::string topic;
  // The rest is for kFollow.
  MirrorSource source = {};
  int32_t partitions = 0;
  std::map<std::string, std::string> configs = {};
  // These count only where the topic is created.
  Uuid id = {};
  int32_t replication_factor = 0;
  uint64_t first_term = 0;

  static void Fields(auto& m, auto& v) {
    v(m.kind), v(m.topic), v(m.source), v(m.partitions), v(m.configs);
    v(m.id), v(m.replication_factor), v(m.first_term);
  }
};

/// See MirrorPartition in mirror.proto.
struct MirrorView {
  std::string topic;
  int32_t partition = 0;
  uint64_t leader_epoch = 0;
  uint64_t generation = 0;
  int64_t start_offset = 0;
  int64_t end_offset = 0;
  int64_t records_end_offset = 0;
  int64_t lag_records = -1;
  int64_t lag_ms = -1;
  int64_t silent_ms = 0;
  std::string stop_reason = {};
  int64_t skipped_offsets = 0;
  bool needs_verify = false;
  int64_t kept_end = 0;
  int64_t offsets_age_ms = -1;
  int64_t complete_ago_ms = -1;
  int64_t diverged_at = -1;
};

/// The stop reason of a partition that has diverged. `how` may be empty.
inline std::string DivergedReason(int64_t offset, const std::string& how = {}) {
  return "the source has diverged at offset " + std::to_string(offset) + " or earlier" +
         (how.empty() ? "" : ": " + how) +
         "; promote the copy with --source-lost, or delete it to have it copied again";
}

/// The mirroring process reports each partition every five seconds.
inline constexpr int64_t kMirrorSilentMs = 45'000;

/// See MirrorSum in mirror.proto.
struct MirrorSum {
  std::string topic;
  int32_t partitions = 0;
  bool has_source = false;
  int64_t lag_records = 0;
  int64_t lag_ms = 0;
  int32_t silent_partitions = 0;
  int64_t silent_ms = 0;
  int32_t stopped_partitions = 0;
  int32_t stopped_partition = 0;
  std::string stop_reason = {};
  int64_t skipped_offsets = 0;
  int32_t unverified_partitions = 0;
  int32_t unreported_partitions = 0;
  int64_t kept_offsets = 0;
  int64_t offsets_age_ms = -1;

  void Add(const MirrorView& view);
};

struct ClusterMetadata;

/// One for each topic of `views` that is a mirror now, by name.
std::vector<MirrorSum> SumMirrors(const std::vector<MirrorView>& views,
                                  const ClusterMetadata& metadata);

}  // namespace jangada::server
