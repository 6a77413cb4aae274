#include "server/backup/restore/plan_losses.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/printable.h"
#include "server/backup/offset_notes.h"
#include "server/backup/point/point_builder.h"
#include "server/cluster/feature_level.h"
#include "server/cluster/queue_set.h"

namespace jangada::server::backup {
namespace {

using Lack = PartitionPoint::Lack;

/// More than markers usually take to arrive, and than clocks differ.
constexpr int64_t kMarkersMs = 30'000;
/// With the default interval a group goes back by 17 s at most.
constexpr int64_t kUsualRepeatMs = 30'000;
constexpr int kMostRepeats = 10'000;
constexpr size_t kNamesShown = 10;

std::string Listed(const std::vector<std::string>& names) {
  std::string text;
  for (size_t i = 0; i < std::min(names.size(), kNamesShown); ++i) {
    text += (i == 0 ? "" : ", ") + names[i];
  }
  if (names.size() <= kNamesShown) return text;
  return text + " and " + std::to_string(names.size() - kNamesShown) + " more";
}

// ---- transactions that may be torn ----

/// Why no transaction is sure to be whole; empty: there is no such reason.
std::string WhyAnyMayTear(const RestorePoint& point) {
  if (point.image.feature_level < kStampsFeatureLevel) {
    return "the backup is from an earlier release, or from before its upgrade was finalized, so "
           "transactions of its last seconds may be torn";
  }
  if (!point.transactions.are_used()) return "";
  if (!point.faults.empty()) return "any transaction may be torn, since objects are damaged";
  const int64_t forced_ms = point.transactions.watermark.forced_ms;
  const bool has_late_offsets = std::ranges::any_of(point.positions, [&](const auto& one) {
    const auto& [group, positions] = one;
    const bool is_late = forced_ms > 0 && positions.newest_ms - kMarkersMs < forced_ms;
    return point.image.FindTopicOfGroup(group)->kind == TopicKind::kGroups &&
           (is_late || positions.is_unknown);
  });
  if (!has_late_offsets) return "";
  return "transactions may be torn from their offsets, since the cluster could not make sure that "
         "they are whole: it had just finalized an upgrade or begun the backup, was recovered, or "
         "had uploads far behind";
}

/// How the sentence "transactions in these partitions may be torn, since ..." ends; or nullptr.
const char* WhyMayTear(const RestorePoint& point, const TopicInfo& topic, GroupId group) {
  if (!point.transactions.are_used()) return nullptr;
  const PartitionPoint& partition = point.partitions.at(group);
  if (topic.deleted_at_ms) return "they are in the trash";
  if (!IsUploaded(topic) || partition.lack == Lack::kNotUploaded) return "they are not uploaded";
  // The watermark passes no commit before its partitions are complete, but they may have lost that.
  if (partition.lack == Lack::kLostTail || partition.lack == Lack::kUploading ||
      point.positions.at(group).is_unknown) {
    return "their uploads are incomplete";
  }
  const int64_t forced_ms = point.transactions.watermark.forced_ms;
  if (forced_ms == 0 || partition.complete_ms - kMarkersMs >= forced_ms) return nullptr;
  return "the cluster could not make sure that they are whole there: it had just finalized an "
         "upgrade or begun the backup, was recovered, or had uploads far behind";
}

// ---- groups and queues ----

std::string WhyPositionsAreEarly(const RestorePoint& point, const bucket::Tuning& tuning) {
  const auto explains = [&](int64_t date_ms) {
    return date_ms - tuning.positions_margin_ms == point.positions_ms;
  };
  if (explains(point.earliest_complete_ms)) {
    if (!point.earliest_partition) return "the backup lacks a partition that was created then";
    return "partition " + NameOf(point.image, *point.earliest_partition) +
           " is complete only up to then";
  }
  return std::ranges::any_of(point.transactions.dropped_ms, explains)
             ? "a transaction of that time is aborted"
             : "that date was chosen";
}

/// The partitions in which the group has an offset.
std::set<std::pair<Uuid, int32_t>> PartitionsOf(const TailDirectory::ConsumerGroup& group) {
  std::set<std::pair<Uuid, int32_t>> partitions;
  const Result<groups::CommitCommand> offsets = DecodeOffsets(group);
  if (!offsets.ok()) return partitions;
  for (const auto& [name, topic] : offsets->topics) {
    for (const auto& [partition, offset] : topic.partitions)
      partitions.emplace(topic.topic_id, partition);
  }
  return partitions;
}

/// See OffsetsToRestore.
void WarnOfYoungGroups(const RestorePoint& point, v1::RestorePlan* plan) {
  std::vector<std::string> names;
  for (const auto& [shard, groups] : point.newest_offsets) {
    const auto restored = point.offsets.find(shard);
    for (const auto& [name, newest] : groups) {
      std::set<std::pair<Uuid, int32_t>> kept;
      if (restored != point.offsets.end() && restored->second.contains(name)) {
        kept = PartitionsOf(restored->second.at(name));
      }
      if (!std::ranges::includes(kept, PartitionsOf(newest))) names.push_back(Printable(name));
    }
  }
  if (names.empty()) return;
  plan->add_warnings("the groups " + Listed(names) +
                     " committed their first offset in some partitions after the time at which "
                     "they resume. To skip nothing, they read those partitions from the beginning. "
                     "To choose another start, run `jangada group reset-offsets` before you start "
                     "them");
}

/// Where no resume time can keep groups and queues from skipping work.
void WarnOfSkippedWork(const RestorePoint& point, v1::RestorePlan* plan) {
  const std::string advice =
      ". To repeat that work, move them back with `jangada group reset-offsets` or `jangada queue "
      "reset` before you start them";
  if (point.positions_are_swept) {
    plan->add_warnings(
        "the bucket no longer keeps the positions of the resume time, so groups and queues resume "
        "at the oldest that it has, and may skip work whose results are missing" +
        advice);
  }
  std::vector<std::string> names;
  for (const GroupId group : point.undated_partitions) names.push_back(NameOf(point.image, group));
  if (names.empty()) return;
  plan->add_warnings("the upload of the partitions " + Listed(names) +
                     " was not complete at any time that the bucket keeps, so groups and queues "
                     "may skip work whose results are missing there" +
                     advice);
}

/// Where something is far behind, the operator chooses between repeated and skipped work.
void OfferOtherPositions(const RestorePoint& point, const bucket::Tuning& tuning,
                         v1::RestorePlan* plan) {
  const int64_t safe_ms = SafePositionsMs(point, tuning);
  const int64_t later_ms = point.complete_ms - tuning.positions_margin_ms;
  if (safe_ms < point.positions_ms - tuning.positions_margin_ms) {
    plan->set_earlier_positions_ms(safe_ms);
  } else if (point.positions_ms < point.latest_complete_ms - tuning.lagging_ms &&
             point.positions_ms < later_ms) {
    plan->add_warnings(
        "groups and queues go back by " +
        std::to_string((point.newest_ms - point.positions_ms) / 1000) +
        " s, so that they skip no work: " + WhyPositionsAreEarly(point, tuning) +
        ". To have them repeat less, and skip the work whose results are missing, make the plan "
        "with --positions @" +
        std::to_string(later_ms));
  }
}

class RepeatList {
 public:
  RepeatList(const RestorePoint& point, const bucket::Tuning& tuning, v1::RestorePlan* plan)
      : point_(point), general_cause_(WhyPositionsAreEarly(point, tuning)), plan_(*plan) {}

  void AddGroup(GroupId shard, const std::string& name) {
    const RestorePoint::Positions& positions = point_.positions.at(shard);
    const auto exact = point_.transactions.exact_groups.find(name);
    if (exact == point_.transactions.exact_groups.end()) {
      return AddPlain("group", name, positions, "its coordinator");
    }
    Add("group", name, std::min(exact->second, positions.newest_ms),
        exact->second < positions.newest_ms
            ? "its later transactions are not whole in the bucket, or depend on one that is not"
            : "its coordinator uploaded nothing later");
  }

  void AddQueue(const QueueInfo& queue) {
    std::optional<GroupId> earliest;
    for (const auto& topic : queue.LiveTopics(point_.image)) {
      for (const PartitionInfo& partition : topic->partitions) {
        if (!earliest || point_.positions.at(partition.group).taken_ms <
                             point_.positions.at(*earliest).taken_ms) {
          earliest = partition.group;
        }
      }
    }
    if (!earliest) return;
    AddPlain("queue", queue.name, point_.positions.at(*earliest),
             "partition " + NameOf(point_.image, *earliest));
  }

 private:
  void AddPlain(const char* kind, const std::string& name, const RestorePoint::Positions& positions,
                const std::string& source) {
    const bool has_own_cause = positions.taken_ms < point_.positions_ms - (kUsualRepeatMs / 2);
    Add(kind, name, positions.taken_ms,
        has_own_cause ? source + " uploaded nothing for a while after that" : general_cause_);
  }

  void Add(const char* kind, const std::string& name, int64_t from_ms, const std::string& cause) {
    if (from_ms >= point_.newest_ms - kUsualRepeatMs || plan_.repeats_size() == kMostRepeats)
      return;
    v1::RestorePlan::Repeat* repeat = plan_.add_repeats();
    repeat->set_kind(kind);
    repeat->set_name(Printable(name));
    repeat->set_from_ms(from_ms);
    repeat->set_cause(cause);
  }

  const RestorePoint& point_;
  const std::string general_cause_;
  v1::RestorePlan& plan_;
};

}  // namespace

std::string NameOf(const ClusterMetadata& image, GroupId partition) {
  return image.FindTopicOfGroup(partition)->name + "/" +
         std::to_string(image.FindGroup(partition)->partition);
}

void AddTears(const RestorePoint& point, v1::RestorePlan* plan) {
  const std::string why_any = WhyAnyMayTear(point);
  if (!why_any.empty()) plan->add_tears(why_any);
  std::set<GroupId> lost_inputs;
  std::vector<std::string> readers;
  for (const auto& [group, input] : point.transactions.lost_inputs) {
    lost_inputs.insert(input);
    readers.push_back(Printable(group) + " in " + NameOf(point.image, input));
  }
  std::map<std::string, std::vector<std::string>> by_reason;
  auto planned = plan->mutable_topics()->begin();
  for (const auto& topic : point.image.StoredTopics()) {
    if (topic->kind != TopicKind::kRecords) continue;
    auto line = (planned++)->mutable_partitions()->begin();
    for (const PartitionInfo& info : topic->partitions) {
      const char* why = WhyMayTear(point, *topic, info.group);
      if (why != nullptr) by_reason[why].push_back(NameOf(point.image, info.group));
      (line++)->set_may_tear(why != nullptr || !why_any.empty() ||
                             lost_inputs.contains(info.group));
    }
  }
  for (const auto& [why, names] : by_reason) {
    plan->add_tears("transactions in the partitions " + Listed(names) + " may be torn, since " +
                    why);
  }
  if (readers.empty()) return;
  plan->add_tears(
      "groups with transactions must read records again that were deleted, so what they made of "
      "those may be missing: " +
      Listed(readers));
}

void AddRepeats(const RestorePoint& point, const bucket::Tuning& tuning, v1::RestorePlan* plan) {
  WarnOfYoungGroups(point, plan);
  RepeatList list(point, tuning, plan);
  for (const auto& [shard, groups] : point.offsets) {
    for (const auto& [name, group] : groups) {
      if (!group.offsets().empty() || point.transactions.exact_groups.contains(name)) {
        list.AddGroup(shard, name);
      }
    }
  }
  if (point.image.queues) {
    for (const auto& [name, queue] : point.image.queues->by_name) list.AddQueue(*queue);
  }
  if (plan->groups() == 0 && plan->queues() == 0) return;
  WarnOfSkippedWork(point, plan);
  OfferOtherPositions(point, tuning, plan);
}

}  // namespace jangada::server::backup
