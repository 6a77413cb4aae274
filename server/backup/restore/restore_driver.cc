#include "server/backup/restore/restore_driver.h"

#include <algorithm>
#include <utility>

#include "base/troubles.h"
#include "server/backup/restore/offset_restore.h"
#include "server/backup/restore/tail_replay.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {
namespace {

constexpr size_t kDownloadsAtOnce = 8;
constexpr int64_t kPauseUs = 2'000'000;
/// The first pass reaches back so many tails, and each further one so many times as far.
constexpr int64_t kPassReach = 8;

constexpr troubles::Trouble kStalled{.kind = "restore_stands",
                                     .severity = troubles::Severity::kWarning,
                                     .what = "failed to restore partitions",
                                     .impact = "they serve no client until that succeeds",
                                     .next = "see `jangada bucket status`"};

}  // namespace

const PartitionPoint& RestoreDriver::PointOf(GroupId group) const {
  return point_->partitions.at(Former(group));
}

void RestoreDriver::Poll() {
  if (polling_.is_set()) return;
  const std::shared_ptr<const BackupState> backup = context_.bucket.backup();
  const bool is_restoring = backup != nullptr && backup->IsRestoring();
  const RestoreState restore = is_restoring ? backup->restore.value_or(restore_) : restore_;
  if (point_ != nullptr && (!is_restoring || restore.end_group != restore_.end_group)) {
    if (!busy_.empty() || !replaying_.empty()) return;
    point_.reset();
    restored_coordinators_.clear();
    problem_.clear();
    troubles::End(kStalled);
  }
  if (!is_restoring || context_.executor.NowUs() < pause_until_us_) return;
  restore_ = restore;

  if (point_ == nullptr) return Load(*backup);
  auto on_shards = [this,
                    hold = polling_.Set()](const std::vector<std::vector<Waiting>>& of_shards) {
    hold.Release();
    std::vector<Waiting> waiting;
    for (const auto& some : of_shards) waiting.insert(waiting.end(), some.begin(), some.end());
    OnWaiting(waiting);
  };
  context_.replicas.AskAllShards<std::vector<Waiting>>(
      [point = point_, restore = restore_](ShardReplicas& host) {
        return FindWaiting(host, *point, restore);
      },
      PostedTo<std::vector<std::vector<Waiting>>>(context_.executor, std::move(on_shards)));
}

void RestoreDriver::Load(const BackupState& backup) {
  LoadPoint(context_,
            {.backup = backup.id,
             .generation = restore_.source_generation,
             .until_ms = restore_.until_ms,
             .positions_ms = restore_.positions_ms,
             .last_tails = restore_.last_tails},
            [this, hold = polling_.Set()](const Result<PointPtr>& point) {
              hold.Release();
              if (!point.ok()) return OnFailed(point.error());
              point_ = *point;
              problem_.clear();
              Poll();
            });
}

/// On the shard.
std::vector<RestoreDriver::Waiting> RestoreDriver::FindWaiting(ShardReplicas& host,
                                                               const RestorePoint& point,
                                                               const RestoreState& restore) {
  std::vector<Waiting> waiting;
  for (const GroupId group : host.Groups()) {
    const Replica& replica = host.Find(group)->replica();
    if (!restore.Covers(group) || !replica.IsReadyLeader()) continue;
    if (host.FindCoordinator(group) != nullptr && !restore.has_offsets) {
      waiting.push_back({group, replica.status().term, Waiting::Need::kOffsets});
    }
    Partition* partition = host.FindPartition(group);
    const Restorer* restorer = partition == nullptr ? nullptr : partition->restorer();
    const auto known = point.partitions.find(GroupId(group.value() - restore.group_shift));
    if (restorer == nullptr || restorer->is_busy() || known == point.partitions.end()) continue;
    const bool downloads = restorer->MustDownload(*known->second.backup);
    waiting.push_back({group, replica.status().term,
                       downloads ? Waiting::Need::kDownload : Waiting::Need::kTails});
  }
  return waiting;
}

void RestoreDriver::OnWaiting(const std::vector<Waiting>& waiting) {
  std::array<std::vector<Waiting>, kPasses> with_tails;
  size_t ready = 0;
  for (const Waiting& one : waiting) {
    if (busy_.contains(one.group) || replaying_.contains(one.group)) continue;
    if (one.need == Waiting::Need::kOffsets) {
      WriteOffsets(one.group);
    } else if (one.need == Waiting::Need::kDownload) {
      Download(one);
    } else if (PointOf(one.group).last_piece_ms == 0) {
      replaying_[one.group] = one.term;
      Finish(one.group, "");
    } else {
      with_tails.at(PassOf(one.group)).push_back(one);
      ++ready;
    }
  }
  // While leaders are still being elected, a pass would have to be repeated for each.
  if (std::exchange(last_ready_, ready) < ready) return;
  for (size_t pass = 0; pass < kPasses; ++pass) BeginPass(pass, with_tails.at(pass));
}

void RestoreDriver::OnFailed(const Error& error) {
  if (error.code == ErrorCode::kNotLeader || error.code == ErrorCode::kTimeout) return;
  problem_ = error.message;
  if (error.code == ErrorCode::kDataCorrupt) {
    problem_ +=
        "; put it back, or apply the plan again with --skip-damaged, which may tear transactions";
  }
  troubles::Note(kStalled, problem_);
  pause_until_us_ = context_.executor.NowUs() + kPauseUs;
}

// ---- single groups ----

void RestoreDriver::WithRestorer(GroupId group, raft::Term term, RestorerCall call,
                                 Callback<Status> done) {
  ShardReplicas& host = context_.replicas.HostOf(group);
  host.shard().Post([&host, group, term, call = std::move(call),
                     done = PostedTo(context_.executor, std::move(done))]() mutable {
    Partition* partition = host.FindPartition(group);
    Restorer* restorer = partition == nullptr ? nullptr : partition->restorer();
    if (restorer == nullptr || restorer->is_busy() || partition->replica().status().term != term) {
      return done(Error{ErrorCode::kNotLeader, "the partition's leader has changed"});
    }
    call(*restorer, std::move(done));
  });
}

void RestoreDriver::WriteOffsets(GroupId group) {
  if (restored_coordinators_.contains(group)) return;
  busy_.insert(group);
  Callback<Status> done = PostedTo<Status>(context_.executor, [this, group](const Status& written) {
    busy_.erase(group);
    if (written.ok()) restored_coordinators_.insert(group);
  });
  ShardReplicas& host = context_.replicas.HostOf(group);
  host.shard().Post([&host, group, former = Former(group), point = point_,
                     version = context_.metadata.Get()->version, date_ms = context_.NowMs(),
                     done = std::move(done)]() mutable {
    groups::Coordinator* coordinator = host.FindCoordinator(group);
    if (coordinator == nullptr || !coordinator->replica().IsReadyLeader()) {
      return done(Error{ErrorCode::kNotLeader, "the coordinator has moved"});
    }
    RestoreOffsets(*point, former, version, date_ms, *coordinator, std::move(done));
  });
}

void RestoreDriver::Download(const Waiting& partition) {
  if (busy_.size() >= kDownloadsAtOnce) return;
  busy_.insert(partition.group);
  WithRestorer(
      partition.group, partition.term,
      [backup = PointOf(partition.group).backup](Restorer& restorer, Callback<Status> done) {
        restorer.Download(backup, std::move(done));
      },
      [this, group = partition.group](const Status& downloaded) {
        busy_.erase(group);
        downloaded.ok() ? Poll() : OnFailed(downloaded.error());
      });
}

void RestoreDriver::Finish(GroupId group, const std::string& damaged_tail) {
  WithRestorer(
      group, replaying_.at(group),
      [backup = PointOf(group).backup](Restorer& restorer, Callback<Status> finished) {
        restorer.Finish(backup, std::move(finished));
      },
      [this, group, damaged_tail](const Status& finished) {
        replaying_.erase(group);
        if (finished.ok()) return;
        if (damaged_tail.empty() || finished.error().code != ErrorCode::kDataCorrupt) {
          return OnFailed(finished.error());
        }
        OnFailed(bucket::DamagedObject(damaged_tail,
                                       "has damaged records, which `jangada bucket verify` lists"));
      });
}

// ---- passes over the tails ----

size_t RestoreDriver::PassOf(GroupId group) const {
  const std::vector<RestorePoint::Tail>& tails = point_->tails;
  const auto first = std::ranges::lower_bound(tails, PointOf(group).first_piece_ms, {},
                                              [](const auto& tail) { return tail.name.date_ms; });
  size_t pass = 0;
  for (int64_t reach = kPassReach; reach < tails.end() - first && pass + 1 < kPasses; ++pass) {
    reach *= kPassReach;
  }
  return pass;
}

void RestoreDriver::BeginPass(size_t pass, const std::vector<Waiting>& partitions) {
  if (partitions.empty() || passes_.at(pass).is_set()) return;
  std::vector<GroupId> former_groups;
  for (const Waiting& partition : partitions) {
    replaying_[partition.group] = partition.term;
    former_groups.push_back(Former(partition.group));
  }
  auto append = [this](GroupId former, std::vector<raft::Entry> batches, Callback<Status> done) {
    const GroupId group = Restored(former);
    WithRestorer(
        group, replaying_.at(group),
        [backup = PointOf(group).backup, own = std::move(batches)](Restorer& restorer,
                                                                   Callback<Status> replayed) {
          restorer.Replay(backup, own, std::move(replayed));
        },
        std::move(done));
  };
  auto on_ended = [this](GroupId former, const Status& status, const std::string& damaged_tail) {
    if (status.ok()) return Finish(Restored(former), damaged_tail);
    replaying_.erase(Restored(former));
    OnFailed(status.error());
  };
  ReplayTails(context_, point_, former_groups, {.append = append, .on_ended = on_ended},
              [hold = passes_.at(pass).Set()] { hold.Release(); });
}

}  // namespace jangada::server::backup
