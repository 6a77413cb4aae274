#include "server/broker/idle_partitions.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/latch.h"
#include "base/post_window.h"

namespace jangada::server {
namespace {

/// The positions that one task of a shard handles.
struct ShardPositions {
  ShardReplicas* host = nullptr;
  std::vector<size_t> indexes = {};
};

std::vector<ShardPositions> SplitByShard(ReplicaManager& replicas,
                                         const std::vector<ReadPosition>& positions) {
  constexpr size_t kPositionsPerTask = 2048;  // about a millisecond
  std::vector<ShardPositions> tasks;
  for (size_t index = 0; index < positions.size(); ++index) {
    ShardReplicas* const host = &replicas.HostOf(positions[index].group);
    const auto last = std::ranges::find(tasks.rbegin(), tasks.rend(), host, &ShardPositions::host);
    if (last != tasks.rend() && last->indexes.size() < kPositionsPerTask) {
      last->indexes.push_back(index);
    } else {
      tasks.push_back({host, {index}});
    }
  }
  return tasks;
}

/// One shard's part of an IdleWatch. Its timer owns it. On that shard.
class ShardWatch : public std::enable_shared_from_this<ShardWatch> {
 public:
  ShardWatch(ShardReplicas& host, std::shared_ptr<const IdleWatch> watch)
      : host_(host), watch_(std::move(watch)) {}

  void Start(const std::vector<size_t>& indexes) {
    int64_t wait_us = watch_->max_wait_us;
    watchers_ = std::vector<Watcher>(indexes.size());
    for (size_t i = 0; i < indexes.size(); ++i) {
      const ReadPosition& position = watch_->positions[indexes[i]];
      if (position.follower_may_serve) wait_us = std::min(wait_us, Fetcher::kLongestFollowerWaitUs);
      watchers_[i].owner = this;
      watchers_[i].index = indexes[i];
      Partition* const partition = host_.FindPartition(position.group);
      if (partition == nullptr || !partition->fetcher().Watch(position, &watchers_[i])) {
        NoteWoken(indexes[i]);
      }
    }
    timer_ = host_.shard().After(wait_us, [self = shared_from_this()] { self->End(); });
  }

 private:
  struct Watcher final : LogWatcher {
    void OnWoken() override { owner->NoteWoken(index); }
    bool IsAbandoned() const override { return owner->IsAbandoned(); }

    ShardWatch* owner = nullptr;
    size_t index = 0;  // of its position
  };

  bool IsAbandoned() const { return watch_->abandoned->cancelled(); }

  void NoteWoken(size_t index) {
    if (woken_.empty()) host_.shard().Defer([self = shared_from_this()] { self->ReportWoken(); });
    woken_.push_back(index);
  }

  /// The caller answers each report with a fetch, so a turn makes only so many.
  void ReportWoken() {
    constexpr size_t kReportsPerTurn = 128;
    if (watchers_.empty()) return;  // it has ended meanwhile
    if (IsAbandoned()) return End();
    for (size_t i = 0; i < kReportsPerTurn && !woken_.empty(); ++i, ++reported_) {
      const size_t index = woken_.back();
      woken_.pop_back();
      watch_->on_changed(index);
    }
    if (reported_ == watchers_.size()) host_.shard().Cancel(timer_);
    if (!woken_.empty()) host_.shard().Post([self = shared_from_this()] { self->ReportWoken(); });
  }

  void End() {
    host_.shard().Cancel(timer_);
    watchers_.clear();
    watch_->on_ended();
  }

  ShardReplicas& host_;
  const std::shared_ptr<const IdleWatch> watch_;
  std::vector<Watcher> watchers_;
  std::vector<size_t> woken_;  // and not yet reported
  size_t reported_ = 0;
  Executor::TimerId timer_ = 0;
};

}  // namespace

void FindIdlePartitions(ReplicaManager& replicas, std::vector<ReadPosition> positions,
                        Callback<IdleEnds> done) {
  if (positions.empty()) return done({});
  std::vector<ShardPositions> tasks = SplitByShard(replicas, positions);
  const auto found = std::make_shared<IdleEnds>(positions.size());  // each task has its own places
  const auto asked = std::make_shared<const std::vector<ReadPosition>>(std::move(positions));
  const auto latch = std::make_shared<Latch>(
      static_cast<int>(tasks.size()),
      [found, done = std::move(done)]() mutable { done(std::move(*found)); });
  for (ShardPositions& task : tasks) {
    Executor& shard = task.host->shard();
    PostWindow::AwaitRoom();
    shard.RunOrPost([task = std::move(task), asked, found, latch] {
      for (const size_t index : task.indexes) {
        const ReadPosition& position = (*asked)[index];
        if (Partition* const partition = task.host->FindPartition(position.group)) {
          (*found)[index] = partition->fetcher().EndsIfIdle(position);
        }
      }
      latch->Done();
    });
  }
}

void WatchIdlePartitions(ReplicaManager& replicas, IdleWatch watch) {
  const auto shared = std::make_shared<const IdleWatch>(std::move(watch));
  for (ShardPositions& task : SplitByShard(replicas, shared->positions)) {
    Executor& shard = task.host->shard();
    PostWindow::AwaitRoom();
    shard.RunOrPost([task = std::move(task), shared] {
      std::make_shared<ShardWatch>(*task.host, shared)->Start(task.indexes);
    });
  }
}

}  // namespace jangada::server
