#include "server/controller/controller_machine.h"

#include <utility>

#include "base/log.h"
#include "server/controller/apply_record.h"

namespace jangada::server {

ControllerMachine::ControllerMachine(MachineListener& listener)
    : listener_(listener), metadata_(std::make_shared<const ClusterMetadata>()) {}

void ControllerMachine::Apply(const raft::Entry& entry) {
  if (stuck_) return;
  ClusterMetadata metadata = *metadata_;
  metadata.version = entry.index;
  applied_term_ = entry.term;
  if (entry.type == raft::EntryType::kCommand) {
    const Result<record::Command> command = record::DecodeCommand(entry.payload.view());
    if (!command.ok()) {
      stuck_ = true;
      listener_.OnCannotCheckpoint(command.error());
      return;
    }
    Result<int64_t> outcome = ApplyRecord(command->body, &metadata);
    if (metadata.feature_level != metadata_->feature_level) {
      log::Info("feature level of the cluster rose before={} now={}", metadata_->feature_level,
                metadata.feature_level);
    }
    auto it = expected_.find(command->request);
    if (it != expected_.end()) it->second = std::move(outcome);
  }
  Publish(std::move(metadata));
}

Bytes ControllerMachine::EncodeState() const { return record::EncodeMetadata(*metadata_); }

Status ControllerMachine::RestoreState(std::string_view state, int64_t, int64_t) {
  applied_term_ = 0;
  if (state.empty()) {
    Publish(ClusterMetadata());
    return {};
  }
  Result<ClusterMetadata> metadata = record::DecodeMetadata(state);
  if (!metadata.ok()) {
    stuck_ = true;
    listener_.OnCannotCheckpoint(metadata.error());
    return metadata.error();
  }
  Publish(*std::move(metadata));
  return {};
}

void ControllerMachine::OnLeaderReady(raft::Term) { listener_.OnLeading(true); }

void ControllerMachine::OnLeadershipLost() { listener_.OnLeading(false); }

void ControllerMachine::Expect(uint64_t request) { expected_[request] = std::nullopt; }

std::optional<Result<int64_t>> ControllerMachine::TakeOutcome(uint64_t request) {
  auto node = expected_.extract(request);
  if (node.empty()) return std::nullopt;
  return std::move(node.mapped());
}

void ControllerMachine::Publish(ClusterMetadata metadata) {
  metadata_ = std::make_shared<const ClusterMetadata>(std::move(metadata));
  listener_.OnMetadata(metadata_);
}

}  // namespace jangada::server
