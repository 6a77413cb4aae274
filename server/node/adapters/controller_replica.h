// ControllerReplica: group 0's Replica as the ControllerGroup that the controller works with. The
// controller's tests put a scripted group in its place. On group 0's shard.
#pragma once

#include <utility>

#include "server/controller/controller.h"
#include "server/replication/replica.h"

namespace jangada::server {

class ControllerReplica final : public ControllerGroup {
 public:
  explicit ControllerReplica(Replica& replica) : replica_(replica) {}

  void Propose(Bytes command, Callback<Status> done) override {
    replica_.Append(raft::EntryType::kCommand, std::move(command), 0, StatusOnly(std::move(done)));
  }
  void ProposeMembership(const raft::MembershipTarget& target, Callback<Status> done) override {
    replica_.ProposeMembership(target, StatusOnly(std::move(done)));
  }
  void ConfirmLeads(Callback<Status> done) override { replica_.ReadBarrier(std::move(done)); }
  Status TransferLeadership(NodeId to) override { return replica_.TransferLeadership(to); }
  bool IsReadyLeader() const override { return replica_.IsReadyLeader(); }
  raft::RaftStatus status() const override { return replica_.status(); }

 private:
  static Callback<Result<Proposed>> StatusOnly(Callback<Status> done) {
    return [done = std::move(done)](const Result<Proposed>& proposed) mutable {
      done(proposed.ok() ? Status() : Status(proposed.error()));
    };
  }

  Replica& replica_;
};

}  // namespace jangada::server
