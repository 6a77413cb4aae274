// What the controller's services do for `jangada recover`: tells the cluster as its whole log has
// it, also without a leader, and places replicas away from disks that are lost.
#include <memory>
#include <utility>

#include "server/controller/apply_record.h"
#include "server/controller/placement.h"
#include "server/controller/restored_cluster.h"
#include "server/node/controller_services.h"

namespace jangada::server {
namespace {

constexpr size_t kSliceBytes = 1 << 20;  // of the log, read at once

}  // namespace

void ControllerServices::ForeseeMetadata(Callback<Result<ClusterMetadataPtr>> done) {
  ApplyRest(*machine_->metadata(), std::move(done));
}

/// Applies what comes after `metadata` in the log, in slices. (Its version is that of its last
/// entry.)
void ControllerServices::ApplyRest(ClusterMetadata metadata,
                                   Callback<Result<ClusterMetadataPtr>> done) {
  const raft::Index last = replica_->status().durable;
  if (metadata.version >= last) {
    return done(AsRestored(std::make_shared<const ClusterMetadata>(std::move(metadata)),
                           identity_.cluster_id, self_));
  }
  const raft::IndexRange range{metadata.version + 1, last};
  context_.replicas.controller_host().context().store.Read(
      kControllerGroup, range, kSliceBytes, executor_,
      [this, metadata = std::move(metadata),
       done = std::move(done)](Result<std::vector<raft::Entry>> read) mutable {
        if (!read.ok()) return done(read.error());
        for (const raft::Entry& entry : *read) {
          metadata.version = entry.index;
          if (entry.type != raft::EntryType::kCommand) continue;
          const Result<record::Command> command = record::DecodeCommand(entry.payload.view());
          if (!command.ok()) return done(command.error());
          (void)ApplyRecord(command->body, &metadata);  // what it refuses changes nothing
        }
        ApplyRest(std::move(metadata), std::move(done));
      });
}

void ControllerServices::PlaceReplicas(GroupId group, uint64_t revision,
                                       std::vector<NodeId> replicas, Callback<Status> done) {
  if (!replica_->IsReadyLeader()) {
    return done(Error{ErrorCode::kNotLeader, "this node does not lead the controller"});
  }
  const PartitionInfo* partition = machine_->metadata()->FindGroup(group);
  if (partition == nullptr) {
    return done(Error{ErrorCode::kUnknownTopic, "the partition's topic was deleted meanwhile"});
  }
  if (partition->replicas == replicas) return done({});
  if (partition->revision != revision) {
    return done(Error{ErrorCode::kFailedPrecondition,
                      "the partition's replicas changed meanwhile: make a new plan"});
  }
  const uint64_t id = ++last_placement_;
  machine_->Expect(id);
  group_->Propose(record::EncodeCommand(
                      {id, record::ChangeReplicas{{ChangeTo(*partition, std::move(replicas))}}}),
                  [this, id, done = std::move(done)](const Status& proposed) mutable {
                    const std::optional<Result<int64_t>> outcome = machine_->TakeOutcome(id);
                    if (!outcome) return done(proposed);
                    done(outcome->ok() ? Status() : Status(outcome->error()));
                  });
}

}  // namespace jangada::server
