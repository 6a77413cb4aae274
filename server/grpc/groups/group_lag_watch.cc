#include "server/grpc/groups/group_lag_watch.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "base/latch.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "server/broker/group_broker.h"
#include "server/diagnosis/group_trends.h"
#include "server/groups/consumer_protocol.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/groups/group_lag.h"
#include "server/grpc/log/quota_pacer.h"

namespace jangada::server::grpc_api {
namespace {

/// How long the leaders of one group's partitions may take.
constexpr int64_t kGroupUs = 3'000'000;

constexpr size_t kMaxStalls = 100;
/// The watch takes its turn at the workers like one more caller.
constexpr CallerKey kWatchTurn = 0;

/// What is known of one group while its partitions are asked.
struct GroupUnderWatch {
  std::string id;
  GroupDescription description;
  v1::DescribeGroupResponse lags;
  std::vector<int64_t> last_stable_offsets;  // beside the partitions of `lags`
};

/// Sorted by name.
std::vector<std::string> GroupsToWatch(std::vector<ListedGroup> groups) {
  const auto order = [](const ListedGroup& group) {
    return std::pair<bool, std::string_view>(group.state == GroupState::kEmpty, group.id);
  };
  if (groups.size() > kMaxWatchedGroups) {
    std::ranges::nth_element(groups, groups.begin() + kMaxWatchedGroups, {}, order);
    groups.resize(kMaxWatchedGroups);
  }
  std::vector<std::string> ids;
  for (ListedGroup& group : groups) ids.push_back(std::move(group.id));
  std::ranges::sort(ids);
  return ids;
}

/// The partitions of __consumer_offsets that this node leads.
std::vector<int32_t> CoordinatedPartitions(const Broker& broker) {
  std::vector<int32_t> led;
  const auto topic = broker.metadata()->FindTopic(kGroupsTopic);
  if (topic == nullptr) return led;
  for (const PartitionInfo& one : topic->partitions) {
    if (broker.LeaderOf({kGroupsTopic, one.partition}) == broker.self())
      led.push_back(one.partition);
  }
  return led;
}

std::set<TopicPartition> AssignedIn(const GroupDescription& description) {
  std::set<TopicPartition> assigned;
  for (const GroupDescription::Member& member : description.members) {
    for (const PartitionsOfTopic& topic : member.assigned) {
      for (const int32_t partition : topic.partitions) assigned.insert({topic.name, partition});
    }
    if (description.type != GroupType::kClassic) continue;
    if (const auto classic = groups::DecodeAssignment(member.assignment)) {
      assigned.insert(classic->begin(), classic->end());
    }
  }
  return assigned;
}

diagnosis::GroupLook LookOf(const GroupUnderWatch& group) {
  const GroupDescription& description = group.description;
  const bool has_members = !description.members.empty();
  diagnosis::GroupLook look{
      .group = ToUtf8(group.id),
      .has_members = has_members,
      .is_rebalancing = has_members && description.state != GroupState::kStable,
      .epoch = description.epoch};
  const std::set<TopicPartition> assigned = AssignedIn(description);
  for (const auto& one : group.lags.partitions()) {
    if (one.committed_offset() < 0) {  // these come last
      if (one.has_error()) continue;
      look.uncommitted_records +=
          one.log_end_offset() - std::max<int64_t>(one.log_start_offset(), 0);
      continue;
    }
    const int64_t last_stable_offset = group.last_stable_offsets.at(look.partitions.size());
    look.partitions.push_back(
        {.topic = one.topic(),
         .partition = one.partition(),
         .committed_offset = one.committed_offset(),
         .lag_records = one.lag_records(),
         .lag_ms = one.lag_ms(),
         .is_assigned = assigned.contains({one.topic(), one.partition()}),
         // A marker may lie between the two.
         .waits_for_transaction = last_stable_offset >= 0 &&
                                  last_stable_offset < one.log_end_offset() &&
                                  one.committed_offset() + 1 >= last_stable_offset});
  }
  return look;
}

/// The existing partitions that the members read, and in which the group has committed nothing.
std::set<TopicPartition> UncommittedIn(const GroupDescription& description,
                                       const FetchedOffsets& fetched,
                                       const ClusterMetadata& metadata) {
  std::set<TopicPartition> partitions = AssignedIn(description);
  for (const CommittedOffset& offset : fetched.offsets) {
    if (offset.offset >= 0) partitions.erase(offset.where);
  }
  std::erase_if(partitions, [&metadata](const TopicPartition& where) {
    const auto topic = metadata.FindTopic(where.topic);
    return topic == nullptr || where.partition < 0 ||
           where.partition >= std::ssize(topic->partitions);
  });
  return partitions;
}

/// The sum of the records, the greatest of the ages. Where the group has committed nothing, only
/// its members know where they began; if records lie there, a sum of 0 is not known to be the lag.
GroupLagStats SumOf(const std::string& group, const v1::DescribeGroupResponse& described) {
  GroupLagStats sum{.group = group, .complete = true};
  bool has_uncounted_records = false;
  for (const auto& partition : described.partitions()) {
    if (partition.committed_offset() < 0) {
      has_uncounted_records =
          has_uncounted_records || partition.has_error() ||
          partition.log_end_offset() > std::max<int64_t>(partition.log_start_offset(), 0);
      continue;
    }
    sum.complete = sum.complete && partition.lag_records() >= 0 && partition.lag_ms() >= 0;
    sum.records += std::max<int64_t>(partition.lag_records(), 0);
    sum.ms = std::max(sum.ms, partition.lag_ms());
    if (!partition.has_error()) {
      // A client may commit any number.
      sum.beyond_end_records += std::clamp<int64_t>(
          partition.committed_offset() - partition.log_end_offset(), 0, int64_t{1} << 40);
    }
    sum.missed_records +=
        std::max<int64_t>(partition.log_start_offset() - partition.committed_offset(), 0);
  }
  if (has_uncounted_records && sum.records == 0) sum.complete = false;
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

  WatchedGroups groups() const {
    const std::lock_guard lock(mutex_);
    return groups_;
  }

 private:
  void Begin() {
    {
      const std::lock_guard lock(mutex_);
      if (stopped_) return;
      running_ = true;
    }
    found_.measured_partitions = CoordinatedPartitions(shared_.broker);
    shared_.broker.groups().List(OnWorkers<GroupList>([self = shared_from_this()](GroupList list) {
      self->found_.more_groups =
          list.error != GroupError::kNone || list.groups.size() > kMaxWatchedGroups;
      self->left_ = GroupsToWatch(std::move(list.groups));
      std::reverse(self->left_.begin(), self->left_.end());
      self->Next();
    }));
  }

  /// The broker answers on a shard, and a group may have very many partitions.
  template <class Value, class Then>
  Callback<Value> OnWorkers(Then then) {
    return [&shared = shared_, then](Value value) {
      shared.RunByCost(/*is_costly=*/true, kWatchTurn,
                       [then, value = std::move(value)]() mutable { then(std::move(value)); });
    };
  }

  /// Each group's answers come on other threads, one after the other.
  void Next() {
    if (left_.empty() || cancellation_->cancelled()) return End();
    const auto group = std::make_shared<GroupUnderWatch>();
    group->id = std::move(left_.back());
    left_.pop_back();
    const auto self = shared_from_this();
    shared_.broker.groups().Describe(group->id, [self, group](GroupDescription description) {
      group->description = std::move(description);
      self->shared_.broker.groups().Fetch(
          {.group = group->id, .where = std::nullopt},
          self->OnWorkers<FetchedOffsets>([self, group](const FetchedOffsets& fetched) {
            if (fetched.error != GroupError::kNone) self->found_.more_groups = true;
            fetched.error == GroupError::kNone ? self->Ask(group, fetched) : self->GoOn();
          }));
    });
  }

  void Ask(const std::shared_ptr<GroupUnderWatch>& group, const FetchedOffsets& fetched) {
    const auto add = [&group](const TopicPartition& where, int64_t committed_offset) {
      auto* partition = group->lags.add_partitions();
      partition->set_topic(where.topic);
      partition->set_partition(where.partition);
      partition->set_committed_offset(committed_offset);
      group->last_stable_offsets.push_back(-1);
    };
    for (const CommittedOffset& offset : fetched.offsets) {
      if (offset.offset >= 0) add(offset.where, offset.offset);
    }
    for (const TopicPartition& where :
         UncommittedIn(group->description, fetched, *shared_.broker.metadata())) {
      add(where, -1);
    }
    CallScope scope;
    scope.deadline = AfterNow(kGroupUs);
    scope.cancellation = cancellation_;
    const auto latch = std::make_shared<Latch>(
        group->lags.partitions_size() + 1, [self = shared_from_this(), group] {
          self->shared_.RunByCost(/*is_costly=*/true, kWatchTurn,
                                  [self, group] { self->Judge(*group); });
        });
    int64_t* last_stable_offset = group->last_stable_offsets.data();
    for (auto& partition : *group->lags.mutable_partitions()) {
      FillLag(shared_, scope, &partition, [latch] { latch->Done(); }, last_stable_offset++);
    }
    latch->Done();
  }

  void Judge(const GroupUnderWatch& group) {
    const diagnosis::GroupLook look = LookOf(group);
    if (!look.partitions.empty()) found_.lags.push_back(SumOf(group.id, group.lags));
    if (group.description.error == GroupError::kNone) {
      auto stall = trends_.Add(look, QuotaNowUs() / 1000);
      // Groups that never commit are often sound, and must leave room for the others.
      const bool is_minor = stall && stall->kind() == v1::NodeReport::GroupStall::UNCOMMITTED;
      const size_t most = is_minor ? kMaxStalls / 2 : kMaxStalls;
      if (stall && found_.stalls.size() < most) found_.stalls.push_back(*std::move(stall));
    }
    GoOn();
  }

  /// Not from within the answer: a thousand groups would be a deep stack.
  void GoOn() {
    RunAfter(0, [self = shared_from_this()] { self->Next(); });
  }

  void End() {
    // A partition that moved away during the round has not answered for all its groups.
    const std::vector<int32_t> still_led = CoordinatedPartitions(shared_.broker);
    std::erase_if(found_.measured_partitions, [&still_led](int32_t partition) {
      return !std::ranges::binary_search(still_led, partition);
    });
    const std::lock_guard lock(mutex_);
    LogNewlyMissed(groups_.lags, found_.lags);
    trends_.EndRound();
    groups_ = std::exchange(found_, {});
    running_ = false;
    if (!stopped_) WaitForNext();
    ended_.notify_all();
  }

  ServiceContext& shared_;
  const int64_t every_us_;
  const std::shared_ptr<CancellationToken> cancellation_ = std::make_shared<CancellationToken>();

  // The round's that is under way.
  std::vector<std::string> left_;  // the next is the last
  WatchedGroups found_;
  diagnosis::GroupTrends trends_;

  mutable std::mutex mutex_;
  std::condition_variable ended_;
  // Under mutex_.
  WatchedGroups groups_;
  bool running_ = false;
  bool stopped_ = false;
};

GroupLagWatch::GroupLagWatch(ServiceContext& shared, int64_t every_us)
    : rounds_(std::make_shared<Rounds>(shared, every_us)) {
  rounds_->WaitForNext();
}

GroupLagWatch::~GroupLagWatch() { rounds_->Stop(); }

WatchedGroups GroupLagWatch::groups() const { return rounds_->groups(); }

}  // namespace jangada::server::grpc_api
