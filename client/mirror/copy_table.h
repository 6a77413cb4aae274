// CopyTable: the partitions that this process copies, and the one place where its threads meet. The
// thread of the topics says who leads them. A lane takes those of its broker, works on them without
// a lock, and gives them back. Any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "client/mirror/partition_copy.h"

namespace jangada::client::mirror {

struct TakenPartition {
  std::shared_ptr<PartitionCopy> copy;
  SourceLeader leader;
  std::string node;  // the address of its leader here; empty: not known

  SourcePlace Place() const {
    return {copy->where(), copy->topic().source_id, leader, copy->position()};
  }
};

struct PartitionNews {
  TopicPartition where;
  std::string mirror_id;
  CopyProgress progress;
  int64_t idle_us = 0;                // since its last import, or since it was added
  std::optional<int64_t> offsets_us;  // see OnOffsetsCopied
};

/// Why a topic is not copied. kOwnedHere: it was promoted, or the source's topic is its standby.
enum class Uncopied : uint8_t { kOwnedHere, kRefused, kHidden };

class CopyTable {
 public:
  /// Two lanes read from each broker, so that one fetches while the other imports.
  static constexpr int kLanesPerBroker = 2;

  /// `from`: see PartitionCopy.
  explicit CopyTable(std::map<TopicPartition, int64_t> from) : from_(std::move(from)) {}

  /// From now on exactly `topics` are copied.
  void Update(const SourceCluster& cluster, const std::map<std::string, FollowedTopic>& topics,
              const std::map<std::string, std::vector<std::string>>& nodes,
              std::map<std::string, Uncopied> uncopied);
  std::map<int32_t, HostPort> brokers() const;

  std::vector<TakenPartition> Take(int32_t broker, int lane);
  void GiveBack(const std::vector<TakenPartition>& taken);

  /// A lane was refused, so leaders may have changed.
  void WantLeaders() { wants_leaders_ = true; }
  bool TakeWishForLeaders() { return wants_leaders_.exchange(false); }

  std::vector<PartitionNews> News() const;
  /// Whether nothing below that offset of that source topic is still to be copied. The copy must
  /// have been compared with the log of that leader.
  bool HasReached(const SourcePlace& end) const;
  bool IsCopied(const SourcePlace& place) const;
  /// A mirrored topic that the source's ACLs hide, so that its ends are not known.
  std::optional<std::string> AnyHidden() const;
  /// The groups have the offsets in these partitions that they had at the source at `read_us`.
  void OnOffsetsCopied(const std::map<TopicPartition, int64_t>& ends, int64_t read_us);

 private:
  struct Slot {
    TakenPartition partition;  // its `copy` belongs to a lane while `is_taken`
    FollowedTopic topic;
    std::optional<int64_t> offsets_us;
    int lane = 0;
    bool is_taken = false;
    SourceLeader compared_at = {};
    CopyProgress progress = {};
    int64_t worked_us = 0;
  };

  const std::map<TopicPartition, int64_t> from_;
  std::atomic<bool> wants_leaders_ = false;

  mutable std::mutex mutex_;
  std::map<TopicPartition, Slot> slots_;
  std::map<int32_t, HostPort> brokers_;
  std::map<std::string, Uncopied> uncopied_;
};

}  // namespace jangada::client::mirror
