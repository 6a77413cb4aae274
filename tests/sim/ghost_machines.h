// The state machines of RaftChecker's ghosts: the product's own state machines with nothing around
// them, which apply the committed entries of a group once, whatever its replicas do.
#pragma once

#include <functional>
#include <utility>

#include "base/check.h"
#include "server/controller/controller_machine.h"
#include "server/groups/coordinator_state.h"
#include "server/partition/partition_state.h"
#include "server/replication/state_machine.h"
#include "server/transactions/transaction_table.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/reached.h"

namespace jangada::sim {

/// What all ghost machines have in common: nobody restores them, and they never lead.
class GhostMachine : public server::StateMachine {
 public:
  Status RestoreState(std::string_view, int64_t, int64_t) override { return {}; }
  void OnLeaderReady(raft::Term) override {}
  void OnLeadershipLost() override {}
  /// See RaftChecker::open_transactions.
  virtual size_t open_transactions() const { return 0; }
  virtual LogPoints points() const { return {}; }
};

class GhostPartition final : public GhostMachine {
 public:
  GhostPartition(size_t max_producers, Reached& reached)
      : state_(max_producers), reached_(reached) {}
  void Apply(const raft::Entry& entry) override {
    const size_t before = state_.producers().size();
    state_.Apply(entry);
    const size_t after = state_.producers().size();
    if (after < before) reached_.Count(Rare::kProducerExpired, before - after);
  }
  Bytes EncodeState() const override { return state_.Encode(); }
  int64_t log_start_offset() const override { return state_.log_start_offset(); }
  size_t open_transactions() const override { return state_.transactions().all().size(); }
  LogPoints points() const override;
  const server::PartitionState& state() const { return state_; }

 private:
  server::PartitionState state_;
  Reached& reached_;
};

class GhostController final : public GhostMachine, server::MachineListener {
 public:
  /// `decided`: gets each new metadata.
  explicit GhostController(server::ClusterMetadataPtr& decided) : decided_(decided) {}
  void Apply(const raft::Entry& entry) override { machine_.Apply(entry); }
  Bytes EncodeState() const override { return machine_.EncodeState(); }
  void OnMetadata(server::ClusterMetadataPtr metadata) override { decided_ = std::move(metadata); }
  void OnLeading(bool) override {}
  void OnCannotCheckpoint(const Error& error) override { CHECK_MSG(false, error.message); }

 private:
  server::ClusterMetadataPtr& decided_;
  server::ControllerMachine machine_{*this};
};

/// A shard of consumer groups. What its checkpoints would hold must bring all of it back.
class GhostCoordinator final : public GhostMachine {
 public:
  using OnCommand = std::function<void(const server::groups::Command&)>;

  GhostCoordinator(const OnCommand& on_command, Judge& judge)
      : on_command_(on_command), judge_(judge) {}
  void Apply(const raft::Entry& entry) override {
    if (entry.type != raft::EntryType::kCommand) return;
    const server::groups::Command command =
        server::groups::DecodeCommand(entry.payload.view()).value();
    state_.Apply(command);
    server::groups::CoordinatorState again;
    if (!again.Restore(state_.Encode().view()).ok() || again != state_) {
      judge_.Fail("checkpoint", "a shard's state does not come back from its own encoding");
    }
    if (on_command_) on_command_(command);
  }
  Bytes EncodeState() const override { return state_.Encode(); }
  size_t open_transactions() const override { return state_.transactions().all().size(); }

 private:
  const OnCommand& on_command_;
  Judge& judge_;
  server::groups::CoordinatorState state_;
};

/// A shard of transactional ids. What its checkpoints would hold must bring all of it back.
class GhostTransactions final : public GhostMachine {
 public:
  explicit GhostTransactions(Judge& judge) : judge_(judge) {}
  void Apply(const raft::Entry& entry) override;
  Bytes EncodeState() const override { return table_.Encode(); }
  size_t open_transactions() const override;

 private:
  Judge& judge_;
  server::transactions::TransactionTable table_;
};

}  // namespace jangada::sim
