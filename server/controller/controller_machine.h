// ControllerMachine: group 0's state machine. Applies the controller's records to an immutable
// ClusterMetadata and publishes each new one. Whether a command is valid is decided here, in the
// order of the log, from the metadata alone, so that every node decides alike and two commands that
// race have one winner. Runs on group 0's shard.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>

#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/controller/records.h"
#include "server/replication/state_machine.h"

namespace jangada::server {

/// Told of what group 0 decided. On group 0's shard, from inside Apply: must not propose in the
/// call.
class MachineListener {
 public:
  virtual ~MachineListener() = default;
  /// A new version of the metadata; also once after each restored checkpoint.
  virtual void OnMetadata(ClusterMetadataPtr metadata) = 0;
  /// This node leads group 0 and may serve (true), or no longer leads it (false).
  virtual void OnLeading(bool ready) = 0;
  /// An entry or a checkpoint that this program cannot apply. The node must stop.
  virtual void OnCannotCheckpoint(const Error& error) = 0;
};

class ControllerMachine final : public StateMachine {
 public:
  explicit ControllerMachine(MachineListener& listener);

  void Apply(const raft::Entry& entry) override;
  Bytes EncodeState() const override;
  bool AppliedEverything() const override { return !stuck_; }
  Status RestoreState(std::string_view state, int64_t next_offset,
                      int64_t log_start_offset) override;
  void OnLeaderReady(raft::Term term) override;
  void OnLeadershipLost() override;

  const ClusterMetadataPtr& metadata() const { return metadata_; }
  /// Of the last entry applied; 0 while none was since the checkpoint.
  raft::Term applied_term() const { return applied_term_; }

  /// Keeps the outcome of the command with this request id when it is applied here. Ask before
  /// proposing.
  void Expect(uint64_t request);
  /// The outcome, once; nullopt if the command was not applied here. The expectation ends either
  /// way. The value is what the command answers (the first id of AllotProducerIds), 0 for the
  /// others.
  std::optional<Result<int64_t>> TakeOutcome(uint64_t request);

 private:
  void Publish(ClusterMetadata metadata);

  MachineListener& listener_;
  ClusterMetadataPtr metadata_;
  raft::Term applied_term_ = 0;
  std::map<uint64_t, std::optional<Result<int64_t>>> expected_;
  bool stuck_ = false;  // an entry could not be applied: nothing after it may be
};

}  // namespace jangada::server
