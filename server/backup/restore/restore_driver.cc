#include "server/backup/restore/restore_driver.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/log.h"
#include "base/troubles.h"
#include "server/backup/restore/offset_restore.h"
#include "server/bucket/block.h"
#include "server/bucket/envelope.h"

namespace jangada::server::backup {
namespace {

constexpr size_t kDownloadsAtOnce = 8;
constexpr int64_t kPauseUs = 2'000'000;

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
    if (prefetcher_ || !busy_.empty() || !in_pass_.empty()) return;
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
  std::map<GroupId, raft::Term> without_tails;
  std::map<GroupId, raft::Term> with_tails;
  for (const Waiting& one : waiting) {
    if (busy_.contains(one.group) || in_pass_.contains(one.group)) continue;
    if (one.need == Waiting::Need::kOffsets) {
      WriteOffsets(one.group);
    } else if (one.need == Waiting::Need::kDownload) {
      Download(one);
    } else {
      (PointOf(one.group).last_piece_ms == 0 ? without_tails : with_tails)[one.group] = one.term;
    }
  }
  Finish(without_tails, [] {});
  // While leaders are still being elected, a pass would have to be repeated for each.
  const bool is_steady = std::exchange(last_ready_, with_tails.size()) >= with_tails.size();
  if (!prefetcher_ && !with_tails.empty() && is_steady) BeginPass(std::move(with_tails));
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

void RestoreDriver::Finish(const std::map<GroupId, raft::Term>& partitions, Callback<> done) {
  const auto all =
      std::make_shared<Latch>(static_cast<int>(partitions.size()) + 1, std::move(done));
  for (const auto& [group, term] : partitions) {
    in_pass_[group] = term;
    WithRestorer(
        group, term,
        [backup = PointOf(group).backup](Restorer& restorer, Callback<Status> finished) {
          restorer.Finish(backup, std::move(finished));
        },
        [this, all, id = group](const Status& finished) {
          in_pass_.erase(id);
          if (const auto tail = damaged_tails_.extract(id);
              tail && !finished.ok() && finished.error().code == ErrorCode::kDataCorrupt) {
            OnFailed(bucket::DamagedObject(
                tail.mapped(), "has damaged records, which `jangada bucket verify` lists"));
          } else if (!finished.ok()) {
            OnFailed(finished.error());
          }
          all->Done();
        });
  }
  all->Done();
}

// ---- a pass over the tails ----

void RestoreDriver::BeginPass(std::map<GroupId, raft::Term> partitions) {
  int64_t first_ms = std::numeric_limits<int64_t>::max();
  int64_t last_ms = 0;
  for (const auto& [group, term] : partitions) {
    first_ms = std::min(first_ms, PointOf(group).first_piece_ms);
    last_ms = std::max(last_ms, PointOf(group).last_piece_ms);
  }
  in_pass_.merge(partitions);
  prefetcher_.emplace(context_.store(), context_.executor);
  const std::string folder = bucket::TailsFolder(point_->query.backup, point_->query.generation);
  for (const RestorePoint::Tail& tail : point_->tails) {
    if (tail.name.date_ms < first_ms || tail.name.date_ms > last_ms) continue;
    tails_.push_back(tail.name);
    prefetcher_->Add({.key = tail.name.In(folder)}, tail.bytes);
  }
  ReplayNext();
}

void RestoreDriver::ReplayNext() {
  if (tails_.empty() || !prefetcher_) {
    std::map<GroupId, raft::Term> replayed = in_pass_;
    std::erase_if(replayed,
                  [this](const auto& one) { return PointOf(one.first).last_piece_ms == 0; });
    return Finish(replayed, [this] { EndPass(); });
  }
  prefetcher_->Next([this](const Result<Bytes>& tail) {
    const bucket::DatedKey name = tails_.front();
    tails_.pop_front();
    if (tail.ok()) return Replay(name, *tail);
    if (tail.error().code == ErrorCode::kNotFound) return ReplayNext();  // Finish reports it
    OnFailed(tail.error());
    EndPass();
  });
}

void RestoreDriver::Replay(const bucket::DatedKey& name, const Bytes& tail) {
  std::vector<std::pair<GroupId, std::vector<raft::Entry>>> pieces;
  const std::string key =
      name.In(bucket::TailsFolder(point_->query.backup, point_->query.generation));
  const Status read = VisitPieces(
      tail, name, key, [&](const TailDirectory::PartitionNote& note, const Bytes& block) {
        const GroupId group(note.group() + restore_.group_shift);
        if (!in_pass_.contains(group)) return;
        const PartitionPoint& partition = PointOf(group);
        if (partition.term != note.term() || name.date_ms < partition.first_piece_ms ||
            name.date_ms > partition.last_piece_ms) {
          return;
        }
        auto batches = bucket::DecodeBlock(block, note.piece().crc());
        if (batches) return void(pieces.emplace_back(group, *std::move(batches)));
        log::Warn("a tail has damaged records key={} group={}", key, group.value());
        damaged_tails_.emplace(group, key);
      });
  if (!read.ok()) log::Warn("a tail cannot be replayed reason=\"{}\"", read.error().message);
  const auto all =
      std::make_shared<Latch>(static_cast<int>(pieces.size()) + 1, [this] { ReplayNext(); });
  for (auto& [group, batches] : pieces) {
    WithRestorer(
        group, in_pass_.at(group),
        [backup = PointOf(group).backup, own = std::move(batches)](Restorer& restorer,
                                                                   Callback<Status> done) {
          restorer.Replay(backup, own, std::move(done));
        },
        [this, all, id = group](const Status& replayed) {
          if (!replayed.ok()) {
            in_pass_.erase(id);
            OnFailed(replayed.error());
          }
          all->Done();
        });
  }
  all->Done();
}

void RestoreDriver::EndPass() {
  prefetcher_.reset();
  tails_.clear();
  std::erase_if(in_pass_,
                [this](const auto& one) { return PointOf(one.first).last_piece_ms != 0; });
}

}  // namespace jangada::server::backup
