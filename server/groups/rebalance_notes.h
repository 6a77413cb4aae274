// RebalanceNotes: why a group last rebalanced, and what its coordinator has yet to count. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "server/groups/rebalance.h"

namespace jangada::server::groups {

class RebalanceNotes {
 public:
  struct Counts {
    uint64_t rebalances = 0;
    uint64_t members_expired = 0;
  };

  RebalanceNotes() = default;
  explicit RebalanceNotes(Rebalance last) : last_(std::move(last)) {}

  void NoteRebalance(RebalanceCause cause, const std::string& member_id) {
    last_ = {.cause = cause, .member_id = member_id};
    ++uncounted_.rebalances;
  }
  void NoteRemoval(RebalanceCause cause) {
    if (cause == RebalanceCause::kMemberLeft || cause == RebalanceCause::kTopicsChanged) return;
    ++uncounted_.members_expired;
  }
  void NoteExpired(uint64_t members) { uncounted_.members_expired += members; }
  /// What was noted since the last call; it gets the date, which groups do not know.
  Counts Take(int64_t date_ms) {
    if (uncounted_.rebalances > 0) last_.at_ms = date_ms;
    return std::exchange(uncounted_, {});
  }

  const Rebalance& last() const { return last_; }

 private:
  Rebalance last_;
  Counts uncounted_;
};

}  // namespace jangada::server::groups
