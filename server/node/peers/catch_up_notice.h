// CatchUpNotice: keeps programs of feature level 1 from returning leaderships to a node that is
// still catching up after its start. They return one at a lag of up to 256 entries, and the
// partition takes no records until those are copied. They wait for a node that is `draining`, so
// they alone are told that; meanwhile they place no new replicas on it either. Owned by group 0's
// shard, but for OnMessage.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <optional>
#include <set>

#include "raft/message.h"
#include "server/cluster/node_status.h"

namespace jangada::server {

class CatchUpNotice {
 public:
  /// A follower cannot see its last lag, which waits in the leaders' outboxes. So the notice lasts
  /// the longer the more it has missed: not at all in a quiet cluster.
  static constexpr int64_t kMissedBytesPerUs = 4;
  static constexpr int64_t kShortestSettleUs = 500'000;
  static constexpr int64_t kLongestSettleUs = 10'000'000;
  /// After the start. A node that never keeps pace must lead again all the same.
  static constexpr int64_t kLongestUs = 30'000'000;

  /// A follower has missed the entries that were committed before they are sent to it. Any thread.
  void OnMessage(const raft::Message& message) {
    const auto* append = std::get_if<raft::AppendRequest>(&message.body);
    if (append == nullptr || append->commit < append->prev.index + append->entries.size()) return;
    for (const raft::Entry& entry : append->entries)
      missed_bytes_ += static_cast<int64_t>(entry.size());
  }

  void OnStatus(const NodeStatus& status) {
    older_.erase(status.from);
    if (status.condition.feature_level <= 1) older_.insert(status.from);
  }

  /// Asked about once a second for each peer.
  bool IsDueTo(NodeId peer, int64_t now_us) {
    if (!began_us_) began_us_ = now_us;
    until_us_ =
        std::min(std::max(until_us_, now_us) + missed_bytes_.exchange(0) / kMissedBytesPerUs,
                 now_us + kLongestSettleUs);
    return older_.contains(peer) && until_us_ - now_us >= kShortestSettleUs &&
           now_us < *began_us_ + kLongestUs;
  }

 private:
  std::atomic<int64_t> missed_bytes_ = 0;
  std::set<NodeId> older_;
  std::optional<int64_t> began_us_;
  int64_t until_us_ = 0;
};

}  // namespace jangada::server
