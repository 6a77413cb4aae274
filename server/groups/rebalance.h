// Why a consumer group last divided its partitions anew. Plain values.
#pragma once

#include <cstdint>
#include <string>

namespace jangada::server {

/// Never reorder: the log holds the numbers.
enum class RebalanceCause : uint8_t {
  kUnknown,
  kMemberJoined,
  kMemberLeft,
  kSessionExpired,
  kRebalanceTimedOut,  // a member did not give up partitions, or ask for its own, in time
  kSubscriptionChanged,
  kTopicsChanged,
  kMemberRejoined,    // a classic member asked for it
  kAssignmentFailed,  // a classic leader's assignment could not be written
  kBecameClassic,
};

struct Rebalance {
  RebalanceCause cause = RebalanceCause::kUnknown;
  std::string member_id;  // empty: no member caused it
  int64_t at_ms = 0;
  static void Fields(auto& m, auto& v) { v(m.cause), v(m.member_id), v(m.at_ms); }
  friend bool operator==(const Rebalance&, const Rebalance&) = default;
};

/// One word for programs, and the same for people.
struct CauseWords {
  const char* name;
  const char* text;
};

inline CauseWords WordsOf(RebalanceCause cause) {
  using enum RebalanceCause;
  switch (cause) {
    case kUnknown: break;
    case kMemberJoined: return {"member-joined", "a member joined"};
    case kMemberLeft: return {"member-left", "a member left"};
    case kSessionExpired: return {"session-expired", "a member sent no heartbeat in time"};
    case kRebalanceTimedOut:
      return {"rebalance-timed-out", "a member did not follow the last rebalance in time"};
    case kSubscriptionChanged: return {"subscription-changed", "a member changed its subscription"};
    case kTopicsChanged: return {"topics-changed", "its topics or their partitions changed"};
    case kMemberRejoined: return {"member-rejoined", "a member asked for it"};
    case kAssignmentFailed: return {"assignment-failed", "an assignment could not be written"};
    case kBecameClassic: return {"became-classic", "only classic members were left"};
  }
  return {"unknown", "the cause is not known"};
}

}  // namespace jangada::server
