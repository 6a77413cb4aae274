// LinkWatch: decides whether this node's network link is so much worse than the other nodes' that
// it should lead nothing. Each node counts the stalls of its echoes (server/peer/echo.h), reports
// the count in its status, and judges only itself. The verdict moves leaderships and never touches
// a vote, so a wrong one costs some transfers. It keeps a minute of echoes for each link, and
// judges by the links that carry them now: in a large cluster those are a sample.
// Time is an argument; owned by group 0's shard.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "base/backoff.h"
#include "server/cluster/node_status.h"

namespace jangada::server {

class LinkWatch {
 public:
  /// The link is suspect while it has stalled so often in this time.
  static constexpr uint32_t kSuspectStalls = 4;
  static constexpr int64_t kSuspectWindowUs = 20'000'000;
  /// For how long the node leads nothing after its link has ceased to be suspect.
  static constexpr int64_t kFirstPauseUs = 15'000'000;
  static constexpr int64_t kLongestPauseUs = 240'000'000;
  /// A relapse within this time after a pause doubles the pause.
  static constexpr int64_t kProbationUs = 600'000'000;
  /// Catching up after a start may fill a sound link. That excuses stalls for this long at most.
  static constexpr int64_t kLongestCatchUpUs = 120'000'000;

  struct Echo {
    NodeId peer;
    int64_t sent_us = 0;
    int64_t ended_us = 0;
    bool is_answered = false;
  };

  explicit LinkWatch(int64_t election_timeout_ms);

  /// About once a second for each steady peer (server/reports/echo_plan.h).
  void OnEcho(const Echo& echo);
  void OnStatus(const NodeStatus& status, int64_t now_us);
  /// About once a second. `peers`: the other members. `lags`: some leader says that this node does.
  void Update(const std::vector<NodeId>& peers, bool lags, int64_t now_us);

  /// As of the last Update: see NodeCondition.
  bool is_bad() const { return is_bad_; }
  std::optional<uint32_t> reported_stalls() const { return reported_stalls_; }

 private:
  struct Link {
    std::deque<Echo> answered;
    std::deque<int64_t> stalls_us;  // when each was noticed
    int64_t stall_ends_us = 0;      // an echo that was sent earlier met the same stall
    int64_t echoed_us = 0;          // when the last echo ended
    int64_t status_us = 0;          // when the peer last reported
    std::optional<uint32_t> peer_stalls;
  };

  void Prune(const std::vector<NodeId>& peers, int64_t now_us);
  void ChooseMeasured(int64_t now_us);
  /// The lower median over the measured links: a leader needs only the better half of its
  /// followers.
  template <class Count>
  uint32_t Median(Count count) const;
  static uint32_t RecentStalls(const Link& link, int64_t now_us);
  bool IsSuspect(int64_t now_us) const;
  bool IsMajorityBetter(int64_t reported_after_us, int64_t now_us) const;
  void Judge(int64_t now_us);

  const int64_t stall_us_;
  std::map<NodeId, Link> links_;
  std::vector<NodeId> measured_;  // of links_, as of the last Update
  std::optional<int64_t> began_us_;
  bool has_caught_up_ = false;
  std::optional<int64_t> suspect_since_us_;
  bool is_bad_ = false;
  int64_t pause_ends_us_ = 0;
  Backoff pauses_{kFirstPauseUs, kLongestPauseUs};
  std::optional<uint32_t> reported_stalls_;
};

}  // namespace jangada::server
