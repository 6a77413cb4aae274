#include "tests/sim/bucket/point_watch.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "server/backup/point/point_builder.h"
#include "server/backup/point/point_commits.h"
#include "server/bucket/block.h"
#include "server/bucket/envelope.h"
#include "server/controller/records.h"
#include "tests/sim/bucket/chain_task.h"
#include "tests/sim/bucket/complete_until.h"
#include "tests/sim/bucket/point_transactions.h"

namespace jangada::sim {
namespace {

namespace backup = server::backup;
namespace bucket = server::bucket;

std::string TailsFolderOf(const PointWatch::Point& point) {
  return bucket::TailsFolder(point.query.backup, point.query.generation);
}

/// Since the world began, as its log lines show time.
std::string Moment(int64_t date_ms) {
  return std::to_string(date_ms - NodeClock::kEpochMs) + " ms";
}

bucket::DatedKey NameOf(const std::string& key) {
  const std::optional<bucket::DatedKey> name = bucket::DatedKey::Parse(key);
  CHECK(name.has_value());
  return *name;
}

/// The date up to which the partition is complete that ends first; 0: none is complete. Nobody can
/// write to a topic in the trash, so no work is repeated for it.
int64_t EarliestEndMs(const PointWatch::Point& point) {
  int64_t earliest_ms = INT64_MAX;
  for (const auto& [group, partition] : point.partitions) {
    if (point.image.FindTopicOfGroup(group)->deleted_at_ms) continue;
    if (partition.complete_ms > 0) earliest_ms = std::min(earliest_ms, partition.complete_ms);
  }
  return earliest_ms == INT64_MAX ? point.complete_ms : earliest_ms;
}

/// A run seldom shows the lack of one: that takes a wrong clock and an input that is behind.
bool HasNotedDates(const backup::CommitsMessage& commits, int64_t tail_ms) {
  return std::ranges::all_of(commits.logs(), [&](const auto& log) {
    return std::ranges::all_of(log.commits(), [&](const auto& commit) {
      return commit.offsets().empty() || (commit.noted_ms() > 0 && commit.noted_ms() <= tail_ms);
    });
  });
}

}  // namespace

PointWatch::PointWatch(ClientContext& context, BackupModel& model, const LostObjects& lost,
                       std::vector<const history::TransactionChecker*> checkers)
    : context_(context), model_(model), lost_(lost), checkers_(std::move(checkers)) {
  constexpr int64_t kErrorOfWrongClockMs = 2'000;
  const std::vector<Fault>& faults = context.swarm.faults;
  if (std::ranges::find(faults, FaultKind::kWallJump, &Fault::kind) != faults.end()) {
    clock_error_ms_ = kErrorOfWrongClockMs;
  }
}

void PointWatch::OnPut(const std::string& key, const Bytes& contents, const Bytes* former) {
  if (lost_.Has(key)) former = &lost_.OriginalOf(key);
  if (former != nullptr && *former != contents) context_.judge.Fail("object-overwritten", key);
  if (key.find("/tails/") == std::string::npos || tails_.contains(key)) return;
  const bucket::DatedKey name = NameOf(key);
  Tail& tail = tails_[key];
  tail.directory =
      backup::DecodeDirectory(contents.view().substr(0, static_cast<size_t>(name.head_bytes)), key)
          .value();
  for (const backup::Claim& claim : backup::ReadClaims(tail.directory, name.date_ms)) {
    log::Debug("tail of node {} at {}: group {} term {} complete at {}", name.node.value(),
               Moment(name.date_ms), claim.group.value(), claim.term,
               claim.complete_ms == 0 ? "no time" : Moment(claim.complete_ms));
    const std::pair where(key.substr(0, key.rfind('/') + 1), claim.group);
    int64_t& first_ms = first_claims_.try_emplace(where, name.date_ms).first->second;
    first_ms = std::min(first_ms, name.date_ms);
  }
  const auto judge = [&](const backup::TailDirectory::PartitionNote& note, const Bytes& block) {
    const GroupId group(note.group());
    const auto topic = model_.metadata().FindTopicOfGroup(group);
    if (topic == nullptr) return;
    Excerpt held = model_.JudgeBatches(model_.Of(group), key,
                                       bucket::DecodeBlock(block, note.piece().crc()).value(),
                                       {note.piece().base_offset(), note.piece().end_offset()});
    if (topic->configs.contains("cleanup.policy")) tail.records[group] = std::move(held.records);
  };
  CHECK(backup::VisitPieces(contents, name, key, judge).ok());
}

// ---- loading ----

std::optional<PointWatch::Point> PointWatch::Load(const Objects& objects, int64_t until_ms,
                                                  std::optional<int64_t> positions_ms) const {
  const std::shared_ptr<const server::BackupState> state = model_.metadata().backup;
  if (state == nullptr) return std::nullopt;
  for (uint32_t generation = state->generation + 1; generation-- > 0;) {
    const std::string folder = bucket::ImagesFolder(state->id, generation);
    Point bare{.query = {state->id, generation, until_ms, positions_ms}};
    for (auto image = objects.upper_bound(bucket::KeyBefore(folder, until_ms));
         image != objects.end() && image->first.starts_with(folder); ++image) {
      const Result<std::string_view> contents = bucket::Unseal(image->second.view(), image->first);
      if (bare.image_copies > 0 && NameOf(image->first).date_ms != bare.image_ms) break;
      if (!contents.ok() || bare.image_copies++ > 0) continue;
      bare.image = server::record::DecodeMetadata(*contents).value();
      bare.image_ms = NameOf(image->first).date_ms;
    }
    if (bare.image_copies == 0) continue;
    for (;;) {
      Point point = AddTails(objects, bare);
      if (positions_ms) return point;
      bare.query.positions_ms = backup::ChoosePositions(point, context_.swarm.bucket.tuning);
      if (!bare.query.positions_ms) return point;
    }
  }
  return std::nullopt;
}

PointWatch::Point PointWatch::AddTails(const Objects& objects, Point point) const {
  const std::string folder = TailsFolderOf(point);
  backup::PointBuilder builder(&point, context_.swarm.bucket.tuning);
  for (auto at = objects.upper_bound(bucket::KeyBefore(folder, point.query.until_ms));
       at != objects.end() && at->first.starts_with(folder); ++at) {
    const bucket::DatedKey name = NameOf(at->first);
    if (!builder.Needs(name.date_ms)) break;
    if (lost_.Has(at->first) && at->second != lost_.OriginalOf(at->first)) {
      builder.AddDamaged(name, at->first);
    } else {
      builder.Add({name, std::ssize(at->second)}, tails_.at(at->first).directory);
    }
  }
  builder.Finish();
  backup::CommitLedger ledger;
  for (const backup::BlockPlace& place : point.transactions.blocks) {
    const std::string_view block = objects.at(place.key).view().substr(
        static_cast<size_t>(place.range.first), static_cast<size_t>(place.range.size));
    const backup::CommitsMessage commits = backup::DecodeCommits(block, place).value();
    CHECK_MSG(HasNotedDates(commits, NameOf(place.key).date_ms),
              "a commit of offsets lacks its tail's date");
    backup::AddCommitsOfTail(commits, place.tail_ms, point, &ledger);
  }
  backup::DropIncompleteCommits(ledger, &point);
  return point;
}

bool PointWatch::NeedsLostObject(const Point& point) {
  const auto is_lost = [this](const Point::Fault& fault) { return lost_.Has(fault.key); };
  if (lost_.HasTailOf(point) || std::ranges::any_of(point.faults, is_lost)) return true;
  return std::ranges::any_of(point.partitions, [this](const auto& one) {
    const server::PartitionBackup& backup = *one.second.backup;
    return std::ranges::any_of(
        model_.Named(model_.Of(one.first), backup.chunks.index(), backup.log_start_offset),
        [this](const auto& chunk) { return lost_.Has(chunk.first); });
  });
}

std::map<BackupModel::Position, int64_t> PointWatch::PositionsIn(
    const backup::ConsumerGroups& groups) {
  std::map<BackupModel::Position, int64_t> positions;
  for (const auto& [name, group] : groups) {
    if (group.offsets().empty()) continue;
    const server::groups::Command command = server::groups::DecodeCommand(group.offsets()).value();
    for (const auto& [topic, offsets] : std::get<server::groups::CommitCommand>(command).topics) {
      for (const auto& [partition, committed] : offsets.partitions) {
        positions[{name, offsets.topic_id, partition}] = committed.offset;
      }
    }
  }
  return positions;
}

// ---- judging ----

void PointWatch::Fail(const char* rule, const Point& point, GroupId group,
                      const std::string& what) {
  const int64_t until_ms = std::min(point.query.until_ms, context_.NowMs());
  context_.judge.Fail(rule, "the moment " + Moment(until_ms) + " of generation " +
                                std::to_string(point.query.generation) + ", group " +
                                std::to_string(group.value()) + ": " + what);
}

void PointWatch::Judge(const Objects& objects, const Point& point, const v1::RestorePlan& plan) {
  context_.reached.Count(Rare::kPointJudged);
  if (EarliestEndMs(point) < point.complete_ms) context_.reached.Count(Rare::kPartitionBehind);
  for (const Point::Fault& fault : point.faults) {
    Fail("point-damaged", point, GroupId(), fault.key + " " + fault.what);
  }
  if (point.newest_ms > 0 && !point.reaches_floor) {
    Fail("point-damaged", point, GroupId(), "it needs the tails from " + Moment(point.floor_ms));
  }
  for (const auto& [group, partition] : point.partitions) {
    // The model has not followed the last entries of a purged topic.
    if (model_.metadata().FindGroup(group) == nullptr) continue;
    JudgeRecords(objects, point, group);
    const std::string& queues = partition.backup->queue_states;
    if (queues.empty()) continue;
    const std::map<std::string, int64_t>& states = model_.Of(group).queue_states;
    const auto state = states.find(queues);
    JudgePosition(point, group, state == states.end() ? std::nullopt : std::optional(state->second),
                  "the state of its queues");
  }
  for (const auto& [shard, groups] : point.offsets) {
    for (const auto& [position, offset] : PositionsIn(groups)) {
      const std::string& group = std::get<0>(position);
      if (point.transactions.exact_groups.contains(group)) continue;  // see JudgeTransactions
      JudgePosition(point, shard, model_.CommittedAt(position, offset),
                    "offset " + std::to_string(offset) + " of " + group);
    }
  }
  if (!context_.world.stopped()) JudgeTransactions(point, plan);
  if (!context_.world.stopped()) JudgeCompleteUntil(point, plan);
}

/// A leader learns late that it was replaced.
int64_t PointWatch::ClaimErrorMs() const {
  return context_.swarm.bucket.tuning.positions_margin_ms + clock_error_ms_;
}

void PointWatch::JudgeCompleteUntil(const Point& point, const v1::RestorePlan& plan) {
  const auto loss = FindUnannouncedLoss(point, plan, model_, ClaimErrorMs());
  if (!loss) return;
  Fail("plan-incomplete", point, loss->group,
       "it lacks " + loss->what + ", and its plan is complete until " + Moment(plan.complete_ms()));
}

void PointWatch::JudgeTransactions(const Point& point, const v1::RestorePlan& plan) {
  if (plan.aborted_transactions() > 0) context_.reached.Count(Rare::kCommitDropped);
  if (!plan.tears().empty()) context_.reached.Count(Rare::kTearNamed);
  const history::RestoredLogs logs = RestoredLogsOf(point, plan, model_);
  for (const history::TransactionChecker* checker : checkers_) {
    if (const auto anomaly = checker->JudgeRestore(logs)) {
      Fail(anomaly->name.c_str(), point, GroupId(), anomaly->what);
    }
  }
  if (point.transactions.watermark.forced_ms > 0) return;
  for (const auto& [group, input] : point.transactions.lost_inputs) {
    if (group == kBookingGroup)
      Fail("input-purged", point, input, "its plan says: " + plan.tears(0));
  }
}

void PointWatch::JudgeRecords(const Objects& objects, const Point& point, GroupId group) {
  const backup::PartitionPoint& partition = point.partitions.at(group);
  const server::PartitionBackup& backup = *partition.backup;
  const PartitionModel& model = model_.Of(group);
  const auto fail = [&](const char* rule, const std::string& what) {
    Fail(rule, point, group, "in term " + std::to_string(partition.term) + ", " + what);
  };
  if (partition.lack == backup::PartitionPoint::Lack::kLostTail) {
    return fail("point-damaged", "it lacks a tail");
  }
  if (backup.log_start_offset > model.log.points().log_start) {
    return fail("point-incomplete", "it starts at " + std::to_string(backup.log_start_offset));
  }
  for (const storage::AbortedTransaction& dropped : backup.dropped) {
    if (dropped.first_offset >= backup.clean_point) continue;
    return fail("cleaned-too-far", "the dropped record at offset " +
                                       std::to_string(dropped.first_offset) +
                                       " has replaced a value");
  }
  Excerpt held{.from = backup.log_start_offset, .to = backup.log_start_offset};
  for (const auto& [key, extent] : model_.Named(model, backup.chunks.index(), held.from)) {
    if (!objects.contains(key)) return fail("point-damaged", "it names the absent chunk " + key);
    if (extent.base_offset > held.to) break;
    for (const storage::Record& record : model_.ChunkAt(key).records) {
      if (record.offset >= held.to) held.records.push_back(record);
    }
    held.to = extent.end_offset;
  }
  held.to = FollowPieces(point, group, &held);
  if (held.to != backup.end_offset) {
    return fail("point-damaged", "no object continues at offset " + std::to_string(held.to));
  }
  if (!held.records.empty()) {
    model_.Report("a restore point", model, model.log.JudgeReplica(held, /*cleaned_to=*/0));
  }
  const int64_t acknowledged = model.AcknowledgedBefore(partition.complete_ms - ClaimErrorMs());
  if (backup.end_offset >= acknowledged) return;
  fail("point-incomplete", "it ends at " + std::to_string(backup.end_offset) + ", and " +
                               std::to_string(acknowledged) + " was acknowledged long before " +
                               Moment(partition.complete_ms));
}

int64_t PointWatch::FollowPieces(const Point& point, GroupId group, Excerpt* held) const {
  const backup::PartitionPoint& partition = point.partitions.at(group);
  int64_t end = held->to;
  for (const Point::Tail& listed : point.tails) {
    const int64_t date_ms = listed.name.date_ms;
    if (date_ms < partition.first_piece_ms || date_ms > partition.last_piece_ms) continue;
    const Tail& tail = tails_.at(listed.name.In(TailsFolderOf(point)));
    for (const backup::TailDirectory::PartitionNote& note : tail.directory.partitions()) {
      if (note.group() != group.value() || note.term() != partition.term) continue;
      if (note.piece().base_offset() > end || note.piece().end_offset() <= end) continue;
      if (const auto kept = tail.records.find(group); kept != tail.records.end()) {
        std::ranges::copy_if(kept->second, std::back_inserter(held->records),
                             [end](const storage::Record& one) { return one.offset >= end; });
      }
      end = note.piece().end_offset();
    }
  }
  return end;
}

/// Where the backup began after the date of the positions, its first ones must do.
void PointWatch::JudgePosition(const Point& point, GroupId group,
                               std::optional<int64_t> committed_ms, const std::string& what) {
  if (!committed_ms) return Fail("position-ahead", point, group, what + " was never committed");
  const int64_t first_ms = first_claims_.at({TailsFolderOf(point), group});
  if (point.complete_ms == 0 || first_ms > point.positions_ms) return;
  const int64_t complete_ms = EarliestEndMs(point);
  if (*committed_ms <= complete_ms + clock_error_ms_) return;
  Fail("position-ahead", point, group,
       what + " is from " + Moment(*committed_ms) + ", and the records are complete at " +
           Moment(complete_ms));
}

}  // namespace jangada::sim
