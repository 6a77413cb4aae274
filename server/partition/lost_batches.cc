#include "server/partition/lost_batches.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "server/bucket/bucket.h"
#include "server/partition/bucket/tiered_log.h"
#include "server/partition/lost_markers.h"
#include "storage/cleaner/cleaned_entries.h"
#include "storage/record_batch/blank.h"

namespace jangada::server {
namespace {

constexpr size_t kBatchesInCommand = 1000;
constexpr size_t kLostReadBytes = 1 << 20;

}  // namespace

/// A copy that is less clean than this log could bring a deleted key back. A thinned one cannot be
/// applied, so this replica's own pass, and with it a checkpoint, must have covered it.
bool LostBatches::IsCleanEnough(const raft::Entry& copy, int64_t cleaned) const {
  const LogCleaning& cleaning = replica_.cleaning();
  return std::max(copy.base_offset, cleaned) >= cleaning.promised() &&
         (!storage::IsCleaned(copy) || copy.base_offset < cleaning.mark().clean_point);
}

bool LostBatches::MayBeInBucket(const storage::DamagedEntry& lost) const {
  const bucket::Bucket* bucket = core_.options().bucket;
  return bucket != nullptr && bucket->backup() != nullptr &&
         bucket->ownership() != bucket::Ownership::kReader &&
         !searched_.contains(lost.position.index);
}

void LostBatches::Repair(std::vector<raft::Entry> copies, int64_t cleaned, Callback<Status> done) {
  if (!replica_.IsRunning()) return done(PartitionClosed());
  storage::DamageTable& damage = core_.context().store.damage();
  std::vector<raft::Entry> entries;
  size_t bytes = 0;
  for (raft::Entry& copy : copies) {
    const std::vector<storage::DamagedEntry> lost = damage.Lost(core_.group(), copy.base_offset, 1);
    // One leader writes each term, so the term and the offsets identify a committed batch.
    const bool is_same =
        !lost.empty() && lost[0].is_batch() && lost[0].position.index <= replica_.applied() &&
        lost[0].position.term == copy.term && lost[0].base_offset == copy.base_offset &&
        lost[0].end_offset == copy.base_offset + copy.record_count;
    if (!is_same || lost[0].end_offset <= state_.log_start_offset()) continue;
    if (!IsCleanEnough(copy, cleaned)) continue;
    copy.index = lost[0].position.index;
    bytes += copy.payload.size();
    entries.push_back(std::move(copy));
  }
  if (entries.empty()) return done({});
  if (const Status blanked = BlankDeletedRecords(state_.log_start_offset(), &entries);
      !blanked.ok()) {
    return done(blanked);
  }
  auto on_replaced = [&damage, group = core_.group(), offset = entries.front().base_offset, bytes,
                      count = entries.size(),
                      done = std::move(done)](const Status& status) mutable {
    if (status.ok()) {
      damage.CountRepaired(count, bytes);
      log::Info("repaired damaged records from the bucket group={} offset={} batches={}",
                group.value(), offset, count);
    }
    done(status);
  };
  replica_.ReplaceEntries(std::move(entries), std::move(on_replaced));
}

// It reads first: a leader that has just started knows of no damage, and a disk may have come back.
void LostBatches::GiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done) {
  if (const Status ready = replica_.CheckReadyLeader(); !ready.ok()) return done(ready);
  base_offset = std::max(base_offset, state_.local_start_offset());
  if (base_offset >= std::min(end_offset, state_.high_watermark())) {
    return RepeatDecisions(std::move(done));
  }
  auto on_read = [this, lifetime = core_.lifetime().watch(), base_offset, end_offset,
                  done = std::move(done)](const Result<std::vector<raft::Entry>>& read) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!read.ok() && read.error().code == ErrorCode::kDataCorrupt) {
      return RebuildOrGiveUp(base_offset, end_offset, std::move(done));
    }
    if (!read.ok()) return done(read.error());
    if (read->empty()) return RepeatDecisions(std::move(done));
    const int64_t next = read->back().base_offset + read->back().record_count;
    GiveUpBehindWrites(next, end_offset, std::move(done));
  };
  replica_.ReadOffset(base_offset, kLostReadBytes, std::move(on_read));
}

void LostBatches::GiveUpBehindWrites(int64_t base_offset, int64_t end_offset,
                                     Callback<Status> done) {
  core_.context().store.Reload(
      core_.group(), core_.executor(),
      [this, lifetime = core_.lifetime().watch(), base_offset, end_offset,
       done = std::move(done)](const Result<storage::GroupState>&) mutable {
        if (lifetime.has_ended()) return done(PartitionClosed());
        GiveUp(base_offset, end_offset, std::move(done));
      });
}

// The other replicas are repaired from a rebuilt marker as from any sound copy.
void LostBatches::RebuildOrGiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done) {
  using Aborted = Result<std::vector<storage::AbortedTransaction>>;
  auto on_read = [this, lifetime = core_.lifetime().watch(), base_offset, end_offset,
                  done = std::move(done)](const Aborted& aborted) mutable {
    if (lifetime.has_ended()) return done(PartitionClosed());
    if (!aborted.ok()) return done(aborted.error());
    std::vector<raft::Entry> markers = RebuildAbortMarkers(
        core_.context().store.damage().Lost(core_.group(), base_offset, kBatchesInCommand),
        *aborted);
    if (markers.empty()) return ProposeGiveUp(base_offset, end_offset, std::move(done));
    log::Warn("lost abort markers are rebuilt group={} count={}", core_.group().value(),
              markers.size());
    replica_.ReplaceEntries(std::move(markers), [this, lifetime, base_offset, end_offset,
                                                 done = std::move(done)](Status status) mutable {
      if (lifetime.has_ended()) return done(PartitionClosed());
      status.ok() ? GiveUp(base_offset, end_offset, std::move(done)) : done(std::move(status));
    });
  };
  core_.context().store.ReadAborted(core_.group(), base_offset, end_offset, core_.executor(),
                                    std::move(on_read));
}

void LostBatches::ProposeGiveUp(int64_t base_offset, int64_t end_offset, Callback<Status> done) {
  GiveUpCommand command;
  int64_t next = base_offset;
  for (const storage::DamagedEntry& entry :
       core_.context().store.damage().Lost(core_.group(), base_offset, kBatchesInCommand)) {
    // An entry of unknown type may be a command, without which the state would be wrong.
    if (!entry.is_batch() || entry.base_offset > next || entry.end_offset > end_offset ||
        entry.position.index > replica_.applied()) {
      break;
    }
    if (MayBeInBucket(entry)) {
      if (!command.batches.empty()) break;
      return done(Error{ErrorCode::kUnavailable,
                        "the backup may hold these records, and the node has not been able to look "
                        "there yet; see `jangada bucket status`. If the bucket is gone for good, "
                        "restart the nodes without object_storage.url"});
    }
    next = entry.end_offset;
    command.batches.push_back(
        {entry.position, entry.base_offset, static_cast<int32_t>(next - entry.base_offset)});
  }
  if (command.batches.empty()) {
    return done(Error{
        ErrorCode::kFailedPrecondition,
        "the damage at offset " + std::to_string(base_offset) +
            " is not that of whole record batches within the named offsets; make a new plan"});
  }
  replica_.Append(raft::EntryType::kCommand, EncodeCommand(command), 0,
                  [this, lifetime = core_.lifetime().watch(), next, end_offset,
                   done = std::move(done)](const Result<Proposed>& proposed) mutable {
                    if (!proposed.ok()) return done(proposed.error());
                    if (lifetime.has_ended()) return done(PartitionClosed());
                    GiveUpBehindWrites(next, end_offset, std::move(done));
                  });
}

void LostBatches::RepeatDecisions(Callback<Status> done) {
  std::vector<PartitionCommand> commands;
  if (const int64_t start = state_.log_start_offset(); start > 0) {
    const int64_t records_end = state_.deleted_records_end_offset();
    commands.emplace_back(
        TrimCommand{start, records_end < start ? std::optional(records_end) : std::nullopt});
  }
  if (const int64_t clean_point = state_.compaction().points().clean_point; clean_point > 0) {
    commands.emplace_back(CompactCommand{.clean_point = clean_point});
  }
  if (!state_.chunks().is_unused()) {
    commands.emplace_back(
        bucket::BucketCommand{.kind = bucket::BucketCommand::Kind::kRepeat,
                              .delete_horizon = state_.compaction().points().delete_horizon,
                              .chunks = state_.chunks().Encode()});
  }
  for (const PartitionCommand& command : commands) {
    const Status proposed = replica_.TryAppend(raft::EntryType::kCommand, EncodeCommand(command), 0,
                                               [](const Result<Proposed>&) {});
    if (!proposed.ok()) return done(proposed);
  }
  done({});
}

void LostBatches::OnGivenUp(const GiveUpCommand& command) {
  std::vector<raft::Entry> entries;
  for (const GiveUpCommand::Batch& batch : command.batches) {
    entries.push_back({.index = batch.position.index,
                       .term = batch.position.term,
                       .type = raft::EntryType::kRecords,
                       .base_offset = batch.base_offset,
                       .record_count = batch.record_count,
                       .payload = storage::EmptyBatch(batch.record_count)});
  }
  log::Warn("lost batches are given up group={} topic={} partition={} count={} from={} to={}",
            core_.group().value(), core_.where().topic, core_.where().partition, entries.size(),
            entries.front().base_offset, entries.back().base_offset + entries.back().record_count);
  // Where this write fails the entries stay damaged, and are repaired from a replica where it did
  // not.
  replica_.ReplaceEntries(std::move(entries), [](const Status&) {});
}

}  // namespace jangada::server
