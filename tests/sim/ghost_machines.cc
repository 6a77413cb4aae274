#include "tests/sim/ghost_machines.h"

#include <algorithm>
#include <memory>
#include <tuple>

namespace jangada::sim {

LogPoints GhostPartition::points() const {
  const server::CleanPoints points = state_.compaction().points();
  return {state_.log_start_offset(), points.clean_point, points.cleaned_everywhere,
          points.delete_horizon};
}

void GhostTransactions::Apply(const raft::Entry& entry) {
  if (entry.type != raft::EntryType::kCommand) return;
  const auto command = server::transactions::DecodeCommand(entry.payload.view()).value();
  std::ignore = table_.Apply(command, {entry.term, entry.index});  // the verdict is its client's
  server::transactions::TransactionTable again;
  if (!again.Restore(table_.Encode().view()).ok() || again != table_) {
    judge_.Fail("checkpoint", "a table of transactions does not come back from its own encoding");
  }
}

size_t GhostTransactions::open_transactions() const {
  return static_cast<size_t>(
      std::ranges::count_if(table_.ids(), [](const auto& id) { return id.second.IsOpen(); }));
}

std::unique_ptr<server::StateMachine> RaftChecker::MakeGhostMachine(GroupId group) {
  if (group == kControllerGroup) return std::make_unique<GhostController>(decided_);
  // Nobody bootstraps a group before the metadata that names it was committed.
  const auto topic = decided_->FindTopicOfGroup(group);
  switch (topic == nullptr ? server::TopicKind::kRecords : topic->kind) {
    case server::TopicKind::kGroups:
      return std::make_unique<GhostCoordinator>(on_group_command_, judge_);
    case server::TopicKind::kTransactions: return std::make_unique<GhostTransactions>(judge_);
    case server::TopicKind::kRecords: break;
  }
  return std::make_unique<GhostPartition>(max_producers_, reached_);
}

LogPoints RaftChecker::PointsOf(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  if (ghost == ghosts_.end() || ghost->second.machine == nullptr) return {};
  return dynamic_cast<const GhostMachine&>(*ghost->second.machine).points();
}

const server::PartitionState& RaftChecker::StateOf(GroupId group) const {
  return dynamic_cast<const GhostPartition&>(*ghosts_.at(group).machine).state();
}

size_t RaftChecker::open_transactions(GroupId group) const {
  const auto ghost = ghosts_.find(group);
  if (ghost == ghosts_.end() || ghost->second.machine == nullptr) return 0;
  return dynamic_cast<const GhostMachine&>(*ghost->second.machine).open_transactions();
}

}  // namespace jangada::sim
