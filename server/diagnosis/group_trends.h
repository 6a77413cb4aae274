// GroupTrends: compares each consumer group with its own past, from one look at all groups to the
// next, and finds those that do not get on. It remembers only the groups of the last round, and of
// those only the partitions that lag. Times are of a monotonic clock. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jangada/v1/status.pb.h"

namespace jangada::diagnosis {

struct GroupLook {
  /// One with a committed offset.
  struct Partition {
    std::string topic;
    int32_t partition = 0;
    int64_t committed_offset = 0;
    int64_t lag_records = 0;  // -1: not known
    int64_t lag_ms = 0;
    bool is_assigned = false;
    bool waits_for_transaction = false;  // all records before an open one are read
  };
  std::string group;
  bool has_members = false;
  bool is_rebalancing = false;
  int32_t epoch = 0;
  std::vector<Partition> partitions = {};
  int64_t uncommitted_records = 0;  // in the assigned partitions without a committed offset
};

class GroupTrends {
 public:
  using Stall = v1::NodeReport::GroupStall;

  /// A condition is reported when it has held for so long. A group that commits seldom may keep an
  /// offset for three times as long as it has lately.
  static constexpr int64_t kPatienceMs = 35'000;
  /// For so long a group's past counts.
  static constexpr int64_t kRememberedMs = 3'600'000;

  /// The worst stall of the group, if it has one.
  std::optional<Stall> Add(const GroupLook& look, int64_t now_ms);
  /// Forgets the groups that were not added since the round before.
  void EndRound() { before_ = std::exchange(present_, {}); }

 private:
  struct Offset {
    int64_t committed = 0;
    int64_t since_ms = 0;  // it has lagged at this offset since then
  };
  struct Past {
    int32_t epoch = 0;
    bool lacked_offsets = false;
    std::optional<int64_t> unsettled_since_ms;
    std::map<std::pair<std::string, int32_t>, Offset> lagging;
    int64_t longest_gap_ms = 0;  // after which a lagging offset moved
    int64_t longest_gap_at_ms = 0;
    int64_t lag_records = 0;
    std::optional<int64_t> growing_since_ms;
    std::optional<int64_t> members_since_ms;
    std::optional<int64_t> left_at_ms;  // by members that had stayed for long
    uint64_t offset_sum = 0;            // changes when the group commits
    std::optional<int64_t> uncommitted_since_ms;
  };

  static std::optional<Stall> Rebalancing(const GroupLook& look, int64_t now_ms, Past& past);
  static std::optional<Stall> Stuck(const GroupLook& look, int64_t now_ms, Past& past);
  static std::optional<Stall> Behind(const GroupLook& look, int64_t now_ms, Past& past);
  static std::optional<Stall> Uncommitted(const GroupLook& look, int64_t now_ms, Past& past);

  std::map<std::string, Past> before_;
  std::map<std::string, Past> present_;
};

}  // namespace jangada::diagnosis
