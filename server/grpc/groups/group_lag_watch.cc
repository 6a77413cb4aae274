#include "server/grpc/groups/group_lag_watch.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "base/latch.h"
#include "base/log.h"
#include "base/printable.h"
#include "base/troubles.h"
#include "base/utf8.h"
#include "server/broker/group_broker.h"
#include "server/diagnosis/group_trends.h"
#include "server/groups/consumer_protocol.h"
#include "server/grpc/call/service_context.h"
#include "server/grpc/groups/group_lag.h"
#include "server/grpc/log/quota_pacer.h"

namespace jangada::server::grpc_api {
namespace {

/// Groups whose offsets are read at the same time, so that they share their read barriers.
constexpr size_t kGroupsReadAtOnce = 32;
/// See MeasureLags.
constexpr int64_t kRefetchTimestampsUs = 600'000'000;
constexpr int64_t kForgetTimestampsUs = 60'000'000;

constexpr size_t kMaxStalls = 100;
/// The watch takes its turn at the workers like one more caller.
constexpr CallerKey kWatchTurn = 0;

/// What is known of one group while its partitions are asked.
struct GroupUnderWatch {
  std::string id;
  bool is_described = false;
  bool has_offsets = false;   // its coordinator has answered which, if any
  diagnosis::GroupLook look;  // without the partitions
  v1::DescribeGroupResponse lags;
  // Beside the partitions of `lags`.
  std::vector<bool> is_assigned;
  std::vector<int64_t> last_stable_offsets;
};

constexpr troubles::Trouble kGroupsUnmeasured{
    .kind = "groups_unmeasured",
    .severity = troubles::Severity::kNotice,
    .what = "had too many consumer groups to measure the lag of all",
    .impact =
        "only 1,000 have metrics of their own: first those with members, then those that were used "
        "last",
    .next =
        "find unused groups with jangada group list and delete them, or lower "
        "groups.offsets_retention_minutes"};

struct ChosenGroups {
  std::vector<std::string> named;  // by name, descending
  /// They have members. A crowd of dead groups would keep an idle node busy, so those are left out.
  std::vector<std::string> unnamed;
};

ChosenGroups ChooseGroups(std::vector<ListedGroup> groups) {
  // Groups with members go by name, since their commits would change the choice in every round.
  const auto order = [](const ListedGroup& group) {
    const bool is_empty = group.state == GroupState::kEmpty;
    return std::tuple<bool, int64_t, std::string_view>(is_empty, is_empty ? -group.last_used_ms : 0,
                                                       group.id);
  };
  if (groups.size() > kMaxWatchedGroups) {
    troubles::Note(kGroupsUnmeasured, "it coordinates " + std::to_string(groups.size()));
    std::ranges::nth_element(groups, groups.begin() + kMaxWatchedGroups, {}, order);
  }
  ChosenGroups chosen;
  for (ListedGroup& group : groups) {
    if (chosen.named.size() < kMaxWatchedGroups) {
      chosen.named.push_back(std::move(group.id));
    } else if (group.state != GroupState::kEmpty) {
      chosen.unnamed.push_back(std::move(group.id));
    }
  }
  std::ranges::sort(chosen.named, std::greater());
  return chosen;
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
  diagnosis::GroupLook look = group.look;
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
         .is_assigned = group.is_assigned.at(look.partitions.size()),
         // A marker may lie between the two.
         .waits_for_transaction = last_stable_offset >= 0 &&
                                  last_stable_offset < one.log_end_offset() &&
                                  one.committed_offset() + 1 >= last_stable_offset});
  }
  return look;
}

/// Those of the assigned `partitions` that exist, and in which the group has committed nothing.
std::set<TopicPartition> UncommittedIn(std::set<TopicPartition> partitions,
                                       const FetchedOffsets& fetched,
                                       const ClusterMetadata& metadata) {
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

void TakeCoordinatorsAnswers(const GroupDescription& description, const FetchedOffsets& fetched,
                             const ClusterMetadata& metadata, GroupUnderWatch& group) {
  if (fetched.error != GroupError::kNone) return;
  const bool has_members = !description.members.empty();
  group.has_offsets = true;
  group.is_described = description.error == GroupError::kNone;
  group.look = {.group = ToUtf8(group.id),
                .has_members = has_members,
                .is_rebalancing = has_members && description.state != GroupState::kStable,
                .epoch = description.epoch};
  const std::set<TopicPartition> assigned = AssignedIn(description);
  const auto add = [&group, &assigned](const TopicPartition& where, int64_t committed_offset) {
    auto* partition = group.lags.add_partitions();
    partition->set_topic(where.topic);
    partition->set_partition(where.partition);
    partition->set_committed_offset(committed_offset);
    partition->set_lag_records(-1);
    partition->set_lag_ms(-1);
    group.is_assigned.push_back(assigned.contains(where));
    group.last_stable_offsets.push_back(-1);
  };
  for (const CommittedOffset& offset : fetched.offsets) {
    if (offset.offset >= 0 && !offset.is_topic_left) add(offset.where, offset.offset);
  }
  for (const TopicPartition& where : UncommittedIn(assigned, fetched, metadata)) add(where, -1);
}

bool HasMissedRecords(const v1::DescribeGroupResponse::Partition& partition) {
  return partition.committed_offset() >= 0 &&
         partition.committed_offset() < partition.log_start_offset();
}

/// `fetched` was read after the log start offsets. What the group has committed by then, it has
/// not missed.
void DiscountLaterCommits(const FetchedOffsets& fetched, GroupUnderWatch& group) {
  std::map<TopicPartition, int64_t> committed;
  for (const CommittedOffset& offset : fetched.offsets) committed[offset.where] = offset.offset;
  for (auto& partition : *group.lags.mutable_partitions()) {
    if (!HasMissedRecords(partition)) continue;
    const auto later = committed.find({partition.topic(), partition.partition()});
    if (later == committed.end()) continue;
    partition.set_committed_offset(
        std::clamp(later->second, partition.committed_offset(), partition.log_start_offset()));
  }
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
  Rounds(ServiceContext& shared, int64_t every_us, const LagWatchLimits& limits)
      : shared_(shared), every_us_(every_us), limits_(limits) {}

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
    if (Now() < current_until_) return groups_;
    return {.lags = {}, .stalls = {}, .is_withdrawn = true};
  }

 private:
  void Begin() {
    {
      const std::lock_guard lock(mutex_);
      if (stopped_) return;
      running_ = true;
    }
    began_ = Now();
    found_.measured_partitions = CoordinatedPartitions(shared_.broker);
    shared_.broker.groups().List(OnWorkers<GroupList>([self = shared_from_this()](GroupList list) {
      self->found_.more_groups =
          list.error != GroupError::kNone || list.groups.size() > kMaxWatchedGroups;
      ChosenGroups chosen = ChooseGroups(std::move(list.groups));
      self->left_ = std::move(chosen.named);
      self->unnamed_ = std::move(chosen.unnamed);
      self->only_sums_ = false;
      self->ReadMore();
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

  /// Runs `step` after `answers` calls of Done, and one more by the caller once it has asked all.
  /// Not from within an answer, which may come at once or on a shard.
  std::shared_ptr<Latch> Then(size_t answers, void (Rounds::*step)()) {
    return std::make_shared<Latch>(static_cast<int>(answers) + 1,
                                   [self = shared_from_this(), step] {
                                     RunAfter(0, [self, step] {
                                       self->shared_.RunByCost(/*is_costly=*/true, kWatchTurn,
                                                               [self, step] { ((*self).*step)(); });
                                     });
                                   });
  }

  TimePoint Deadline() const { return began_ + std::chrono::microseconds(limits_.round_us); }

  /// The offsets come before the ends of their partitions, or they might seem to lie beyond them.
  void ReadMore() {
    // The named groups are measured first, so that the others cannot use up their time.
    if (left_.empty() && read_.empty()) {
      left_.swap(unnamed_);
      only_sums_ = true;
    }
    size_t offsets = 0;
    for (const GroupUnderWatch& group : read_) offsets += group.is_assigned.size();
    if (left_.empty() || offsets >= limits_.offsets_at_once || cancellation_->cancelled() ||
        Now() >= Deadline()) {
      return read_.empty() ? End() : Measure();
    }
    const size_t count = std::min(left_.size(), kGroupsReadAtOnce);
    const auto latch = Then(count, &Rounds::ReadMore);
    for (size_t i = 0; i < count; ++i) {
      GroupUnderWatch& group = read_.emplace_back();
      group.id = std::move(left_.back());
      left_.pop_back();
      Read(&group, latch);
    }
    latch->Done();
  }

  void Read(GroupUnderWatch* group, const std::shared_ptr<Latch>& latch) {
    auto described = [self = shared_from_this(), group, latch](GroupDescription answer) {
      const auto description = std::make_shared<const GroupDescription>(std::move(answer));
      self->shared_.broker.groups().Fetch(
          {.group = group->id, .where = std::nullopt},
          self->OnWorkers<FetchedOffsets>(
              [self, group, latch, description](const FetchedOffsets& fetched) {
                TakeCoordinatorsAnswers(*description, fetched, *self->shared_.broker.metadata(),
                                        *group);
                latch->Done();
              }));
    };
    shared_.broker.groups().Describe(group->id, std::move(described));
  }

  void Measure() {
    std::vector<LagLine> lines;
    for (GroupUnderWatch& group : read_) {
      int64_t* last_stable_offset = group.last_stable_offsets.data();
      for (auto& partition : *group.lags.mutable_partitions()) {
        const LagLine line{&partition, last_stable_offset++};
        if (failed_.contains({partition.topic(), partition.partition()})) {
          partition.mutable_error();
        } else {
          lines.push_back(line);
        }
      }
    }
    CallScope scope;
    scope.deadline = Deadline();
    scope.cancellation = cancellation_;
    MeasureLags(shared_, scope, lines, kRefetchTimestampsUs,
                [latch = Then(0, &Rounds::ConfirmMissed)] { latch->Done(); });
  }

  /// An application may commit and then delete what it has read, as Kafka Streams does, between the
  /// reading of its offsets and that of the log's start.
  void ConfirmMissed() {
    std::vector<GroupUnderWatch*> groups;
    for (GroupUnderWatch& group : read_) {
      if (std::ranges::any_of(group.lags.partitions(), HasMissedRecords)) groups.push_back(&group);
    }
    const auto latch = Then(groups.size(), &Rounds::JudgeAll);
    for (GroupUnderWatch* group : groups) {
      shared_.broker.groups().Fetch(
          {.group = group->id, .where = std::nullopt},
          OnWorkers<FetchedOffsets>([group, latch](const FetchedOffsets& fetched) {
            DiscountLaterCommits(fetched, *group);
            latch->Done();
          }));
    }
    latch->Done();
  }

  void JudgeAll() {
    for (const GroupUnderWatch& group : read_) {
      if (group.has_offsets) {
        Judge(group);
      } else {
        found_.more_groups = true;
      }
    }
    read_.clear();
    ReadMore();
  }

  void Judge(const GroupUnderWatch& group) {
    for (const auto& partition : group.lags.partitions()) {
      if (partition.has_error()) failed_.insert({partition.topic(), partition.partition()});
    }
    const diagnosis::GroupLook look = LookOf(group);
    if (only_sums_) {
      if (!look.partitions.empty()) found_.unnamed.Add(SumOf(group.id, group.lags));
      return;
    }
    if (!look.partitions.empty()) found_.lags.push_back(SumOf(group.id, group.lags));
    if (group.is_described) {
      auto stall = trends_.Add(look, QuotaNowUs() / 1000);
      // Groups that never commit are often sound, and must leave room for the others.
      const bool is_minor = stall && stall->kind() == v1::NodeReport::GroupStall::UNCOMMITTED;
      const size_t most = is_minor ? kMaxStalls / 2 : kMaxStalls;
      if (stall && found_.stalls.size() < most) found_.stalls.push_back(*std::move(stall));
    }
  }

  void End() {
    if (!left_.empty()) found_.more_groups = true;
    const int64_t took_us = -MicrosUntil(began_);
    if ((!left_.empty() || took_us > limits_.overdue_us) && !cancellation_->cancelled()) {
      log::Warn("measuring the lag of consumer groups took too long took_ms={} groups_left_out={}",
                took_us / 1000, left_.size() + unnamed_.size());
    }
    failed_.clear();
    shared_.record_times.ForgetUnusedSince(began_ - std::chrono::microseconds(kForgetTimestampsUs));
    // A partition that moved away during the round has not answered for all its groups.
    const std::vector<int32_t> still_led = CoordinatedPartitions(shared_.broker);
    std::erase_if(found_.measured_partitions, [&still_led](int32_t partition) {
      return !std::ranges::binary_search(still_led, partition);
    });
    const std::lock_guard lock(mutex_);
    LogNewlyMissed(groups_.lags, found_.lags);
    trends_.EndRound();
    groups_ = std::exchange(found_, {});
    current_until_ = AfterNow(every_us_ + limits_.overdue_us);
    running_ = false;
    if (!stopped_) WaitForNext();
    ended_.notify_all();
  }

  ServiceContext& shared_;
  const int64_t every_us_;
  const LagWatchLimits limits_;
  const std::shared_ptr<CancellationToken> cancellation_ = std::make_shared<CancellationToken>();

  // The round's that is under way.
  TimePoint began_;
  std::vector<std::string> left_;     // the next is the last
  std::vector<std::string> unnamed_;  // they become left_ once the named ones are judged
  bool only_sums_ = false;            // from then on
  std::deque<GroupUnderWatch> read_;  // and not yet judged; answers hold pointers to them
  std::set<TopicPartition> failed_;   // for earlier groups; later ones do not wait for them again
  WatchedGroups found_;
  diagnosis::GroupTrends trends_;

  mutable std::mutex mutex_;
  std::condition_variable ended_;
  // Under mutex_.
  WatchedGroups groups_;
  TimePoint current_until_ = AfterNow(every_us_ + limits_.overdue_us);
  bool running_ = false;
  bool stopped_ = false;
};

GroupLagWatch::GroupLagWatch(ServiceContext& shared, int64_t every_us, const LagWatchLimits& limits)
    : rounds_(std::make_shared<Rounds>(shared, every_us, limits)) {
  rounds_->WaitForNext();
}

GroupLagWatch::~GroupLagWatch() { rounds_->Stop(); }

WatchedGroups GroupLagWatch::groups() const { return rounds_->groups(); }

}  // namespace jangada::server::grpc_api
