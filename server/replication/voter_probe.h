// VoterProbe: holds a change of a group's voters until a majority of the new voters has answered a
// heartbeat that was sent after the change was asked for. A node that was heard a moment ago may be
// dead by now, and a joint configuration is in force once it is appended: without a majority of its
// new half the group could neither commit it nor take it back. Owned by a shard.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/callback.h"
#include "base/result.h"
#include "base/timer.h"
#include "raft/raft.h"

namespace jangada::server {

class VoterProbe {
 public:
  explicit VoterProbe(Executor& executor) : timer_(executor) {}

  /// Has `core`, which leads, send a round of heartbeats. `done` gets OK once a majority of
  /// `voters` has answered it, and kUnavailable after `timeout_us`. One probe runs at a time.
  void Start(raft::Raft& core, std::vector<NodeId> voters, int64_t timeout_us,
             Callback<Status> done);
  /// After each message that `core` has got.
  void OnMessage(const raft::Raft& core);
  /// Ends the probe that runs, if any.
  void Finish(const Status& outcome);

 private:
  struct Probe {
    std::vector<NodeId> voters;
    uint64_t read_id = 0;
    Callback<Status> done;
  };

  std::optional<Probe> probe_;
  Timer timer_;
};

}  // namespace jangada::server
