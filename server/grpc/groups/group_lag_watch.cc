#include "server/grpc/groups/group_lag_watch.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>

#include "base/latch.h"
#include "base/log.h"
#include "base/printable.h"
#include "server/broker/group_broker.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/groups/group_lag.h"

namespace jangada::server::grpc_api {
namespace {

/// How long the leaders of one group's partitions may take.
constexpr int64_t kGroupUs = 3'000'000;

/// The sum of the records, the greatest of the ages.
GroupLagStats SumOf(const std::string& group, const v1::DescribeGroupResponse& described) {
  GroupLagStats sum{.group = group, .complete = true};
  for (const auto& partition : described.partitions()) {
    sum.complete = sum.complete && partition.lag_records() >= 0 && partition.lag_ms() >= 0;
    sum.records += std::max<int64_t>(partition.lag_records(), 0);
    sum.ms = std::max(sum.ms, partition.lag_ms());
    if (partition.committed_offset() < 0) continue;
    if (!partition.has_error()) {
      // A client may commit any number.
      sum.beyond_end_records += std::clamp<int64_t>(
          partition.committed_offset() - partition.log_end_offset(), 0, int64_t{1} << 40);
    }
    sum.missed_records +=
        std::max<int64_t>(partition.log_start_offset() - partition.committed_offset(), 0);
  }
  return sum;
}

/// The log keeps what a group's next commit hides. Both lists are sorted by name.
void LogNewlyMissed(const std::vector<GroupLagStats>& before,
                    const std::vector<GroupLagStats>& now) {
  for (const GroupLagStats& group : now) {
    if (group.missed_records == 0) continue;
    const auto was = std::ranges::lower_bound(before, group.group, {}, &GroupLagStats::group);
    if (was != before.end() && was->group == group.group && was->missed_records > 0) continue;
    log::Warn("records were deleted before a consumer group read them id=\"{}\" records={}",
              Printable(group.group), group.missed_records);
  }
}

}  // namespace

class GroupLagWatch::Rounds : public std::enable_shared_from_this<Rounds> {
 public:
  Rounds(ServiceContext& shared, int64_t every_us) : shared_(shared), every_us_(every_us) {}

  void WaitForNext() {
    RunAfter(every_us_, [weak = weak_from_this()] {
      if (const auto rounds = weak.lock()) rounds->Begin();
    });
  }

  void Stop() {
    cancellation_->Cancel();
    std::unique_lock lock(mutex_);
    stopped_ = true;
    ended_.wait(lock, [this] { return !running_; });
  }

  std::vector<GroupLagStats> stats() const {
    const std::lock_guard lock(mutex_);
    return stats_;
  }

 private:
  void Begin() {
    {
      const std::lock_guard lock(mutex_);
      if (stopped_) return;
      running_ = true;
    }
    shared_.broker.groups().List([self = shared_from_this()](const GroupList& list) {
      std::vector<std::string> groups;
      for (const ListedGroup& group : list.groups) groups.push_back(group.id);
      std::sort(groups.begin(), groups.end());
      groups.resize(std::min(groups.size(), kMaxWatchedGroups));
      self->left_ = std::move(groups);
      std::reverse(self->left_.begin(), self->left_.end());
      self->Next();
    });
  }

  /// Each group's answers come on other threads, one after the other.
  void Next() {
    if (left_.empty() || cancellation_->cancelled()) return End();
    std::string group = std::move(left_.back());
    left_.pop_back();
    shared_.broker.groups().Fetch(
        {.group = group, .where = std::nullopt},
        [self = shared_from_this(), group](const FetchedOffsets& fetched) {
          if (fetched.error != GroupError::kNone || fetched.offsets.empty()) return self->GoOn();
          self->Ask(group, fetched);
        });
  }

  void Ask(const std::string& group, const FetchedOffsets& fetched) {
    auto described = std::make_shared<v1::DescribeGroupResponse>();
    for (const CommittedOffset& offset : fetched.offsets) {
      auto* partition = described->add_partitions();
      partition->set_topic(offset.where.topic);
      partition->set_partition(offset.where.partition);
      partition->set_committed_offset(offset.offset);
    }
    CallScope scope;
    scope.deadline = AfterNow(kGroupUs);
    scope.cancellation = cancellation_;
    auto latch = std::make_shared<Latch>(described->partitions_size(),
                                         [self = shared_from_this(), group, described] {
                                           self->found_.push_back(SumOf(group, *described));
                                           self->GoOn();
                                         });
    for (auto& partition : *described->mutable_partitions()) {
      FillLag(shared_, scope, &partition, [latch] { latch->Done(); });
    }
  }

  /// Not from within the answer: a thousand groups would be a deep stack.
  void GoOn() {
    RunAfter(0, [self = shared_from_this()] { self->Next(); });
  }

  void End() {
    const std::lock_guard lock(mutex_);
    LogNewlyMissed(stats_, found_);
    stats_ = std::exchange(found_, {});
    running_ = false;
    if (!stopped_) WaitForNext();
    ended_.notify_all();
  }

  ServiceContext& shared_;
  const int64_t every_us_;
  const std::shared_ptr<CancellationToken> cancellation_ = std::make_shared<CancellationToken>();

  // The round's that is under way.
  std::vector<std::string> left_;  // the next is the last
  std::vector<GroupLagStats> found_;

  mutable std::mutex mutex_;
  std::condition_variable ended_;
  // Under mutex_.
  std::vector<GroupLagStats> stats_;
  bool running_ = false;
  bool stopped_ = false;
};

GroupLagWatch::GroupLagWatch(ServiceContext& shared, int64_t every_us)
    : rounds_(std::make_shared<Rounds>(shared, every_us)) {
  rounds_->WaitForNext();
}

GroupLagWatch::~GroupLagWatch() { rounds_->Stop(); }

std::vector<GroupLagStats> GroupLagWatch::stats() const { return rounds_->stats(); }

}  // namespace jangada::server::grpc_api
