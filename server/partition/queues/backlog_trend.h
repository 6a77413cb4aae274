// BacklogTrend: how a queue's partition has fared lately under this leader: how many records were
// accepted and how many died, and for how long its backlog has grown. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "server/partition/queues/queue_states.h"

namespace jangada::server::queues {

class BacklogTrend {
 public:
  explicit BacklogTrend(const QueueState& state)
      : accepted_total_(state.accepted_total), dead_total_(state.dead_total) {}

  /// After each turn in which the state may have changed.
  void CountFinished(const QueueState& state, int64_t now_us);
  /// Growth is judged between the calls, so a queue that nobody looks at has none.
  void Observe(const QueueBacklog& backlog, int64_t now_us);
  void Fill(int64_t now_us, QueueBacklog* backlog) const;

 private:
  struct Minute {
    int64_t began_us = 0;
    int64_t accepted = 0;
    int64_t dead = 0;
  };
  struct Observation {
    int64_t at_us = 0;
    int64_t waiting = 0;
    int64_t growing_since_us = 0;
  };

  int64_t accepted_total_;
  int64_t dead_total_;
  std::vector<Minute> minutes_;  // the oldest first; at most eleven
  std::optional<Observation> last_;
};

}  // namespace jangada::server::queues
