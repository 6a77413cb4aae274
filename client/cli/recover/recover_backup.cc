#include "client/cli/recover/recover_backup.h"

#include <algorithm>
#include <future>
#include <limits>
#include <map>
#include <utility>

#include "base/printable.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/help.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using BackedUpRange = v1::BackupComparison::Range;

/// More than one, because a node may have wrong keys for the bucket.
constexpr size_t kMostBackupReaders = 3;
constexpr size_t kComparisonWidth = 100;

bool MayGiveUpRecords(const v1::PlannedGroup& group) {
  return group.fate() != v1::GROUP_LOST && group.may_lack_records();
}

bool MayForgetMetadata(const v1::RecoveryPlan& plan) {
  return std::ranges::any_of(plan.groups(), [](const v1::PlannedGroup& group) {
    return group.group_id() == 0 && group.may_lack_records();
  });
}

/// A log holds all that was committed up to its last term. A later leader may have replaced the
/// records that are not known to be committed, and then the backup has others at their offsets.
int64_t FirstOffsetNotKept(const v1::PlannedGroup& group, uint64_t backup_term) {
  if (group.fate() != v1::GROUP_CONTINUES) return 0;
  const bool is_same_history = backup_term > 0 && backup_term <= group.last().term();
  return is_same_history ? group.end_offset()
                         : std::min(group.committed_offset(), group.end_offset());
}

/// The first offset of each partition that the plan gives up.
class FirstLostOffsets {
 public:
  static constexpr int64_t kNone = std::numeric_limits<int64_t>::max();

  FirstLostOffsets(const v1::RecoveryPlan& plan, const std::vector<v1::SurveyResponse>& surveys)
      : forgets_partitions_(MayForgetMetadata(plan)) {
    std::map<uint64_t, const v1::PlannedGroup*> by_group;
    std::optional<int32_t> controller;
    for (const v1::PlannedGroup& group : plan.groups()) {
      if (group.group_id() == 0) {
        controller = group.node_id();
      } else if (MayGiveUpRecords(group)) {
        by_group[group.group_id()] = &group;
      }
    }
    for (const v1::SurveyResponse& survey : surveys) {
      if (controller && survey.node_id() != *controller) continue;
      for (const v1::SurveyedPartition& partition : survey.partitions()) {
        const auto lost = by_group.find(partition.group_id());
        const v1::PlannedGroup*& at_risk = known_[{partition.topic_id(), partition.partition()}];
        if (lost != by_group.end()) at_risk = lost->second;
      }
    }
  }

  int64_t Of(const v1::RestorePlan::Topic& topic,
             const v1::RestorePlan::Partition& partition) const {
    const auto found = known_.find({topic.topic_id(), partition.partition()});
    if (found == known_.end()) return forgets_partitions_ ? 0 : kNone;
    return found->second == nullptr ? kNone : FirstOffsetNotKept(*found->second, partition.term());
  }

 private:
  /// By the topic's id, since a topic may have been created again. nullptr: it loses nothing.
  std::map<std::pair<std::string, int32_t>, const v1::PlannedGroup*> known_;
  /// The controller goes on from a log that may lack the newest partitions.
  bool forgets_partitions_;
};

/// "1,000 offsets in 2 partitions"
std::string AmountOnlyInBackup(const v1::BackupComparison& backup) {
  int64_t offsets = 0;
  for (const BackedUpRange& range : backup.only_in_backup()) {
    offsets += range.end_offset() - range.base_offset();
  }
  return Counted(offsets, "offset") + " in " + Counted(backup.only_in_backup_size(), "partition");
}

std::string ComparisonParagraph(const std::string& text) {
  return "\n" + Wrapped(Printable(text), 0, kComparisonWidth) + "\n";
}

/// What must be done before the saved records are produced again.
std::string BeforeAppending(const v1::RecoveryPlan& plan) {
  std::map<std::pair<std::string, int32_t>, const v1::PlannedGroup*> planned;
  for (const v1::PlannedGroup& group : plan.groups()) {
    planned[{group.topic(), group.partition()}] = &group;
  }
  std::vector<std::string> forgotten;
  std::vector<std::string> diverged;
  for (const BackedUpRange& range : plan.backup().only_in_backup()) {
    const std::string name = range.topic() + "/" + std::to_string(range.partition());
    const auto group = planned.find({range.topic(), range.partition()});
    if (group == planned.end()) {
      forgotten.push_back(name);
    } else if (group->second->fate() == v1::GROUP_CONTINUES &&
               range.base_offset() < group->second->end_offset()) {
      diverged.push_back(name);
    }
  }
  std::string text;
  if (!forgotten.empty()) {
    text += ComparisonParagraph(
        "The recovered cluster will not have " + Joined(forgotten, ", ") +
        ". Before you append their records, create them as the spare node has them: `jangada "
        "topic create TOPIC --partitions N`, or `jangada topic alter TOPIC --partitions N` if the "
        "topic exists.");
  }
  if (!diverged.empty()) {
    text += ComparisonParagraph(
        "The copy that is left of " + Joined(diverged, ", ") +
        " may have missed a change of leader, so from FIRST up to KEPT it may hold other records "
        "than the backup. Compare the two after the recovery, and append only what is missing.");
  }
  return text;
}

std::string HowToSaveRecords(const v1::BackupComparison& backup) {
  const BackedUpRange& first = backup.only_in_backup(0);
  return ComparisonParagraph(
             "To keep them, restore the backup into an empty cluster instead of this recovery: "
             "see `jangada cluster restore --help`. Or save them first: start an empty spare node "
             "with the same object_storage.url, here $SPARE, and export each partition above.") +
         "\n  jangada -b $SPARE cluster restore --backup " + Printable(backup.backup_id()) +
         " --save restore.json\n"
         "  jangada -b $SPARE cluster restore --apply restore.json --rehearse\n"
         "  jangada -b $SPARE consume " +
         Printable(first.topic()) + " --partition " + std::to_string(first.partition()) +
         " --from " + std::to_string(first.base_offset()) + " -o json >" +
         Printable(first.topic()) + "-" + std::to_string(first.partition()) + ".json\n" +
         ComparisonParagraph(
             "After the recovery, `jangada produce TOPIC --json <FILE` appends them again. "
             "This plan is applied only with --accept-data-loss.");
}

}  // namespace

std::vector<BackedUpRange> OnlyInBackup(const v1::RecoveryPlan& plan,
                                        const std::vector<v1::SurveyResponse>& surveys,
                                        const v1::RestorePlan& backup) {
  const FirstLostOffsets first_lost(plan, surveys);
  std::vector<BackedUpRange> ranges;
  for (const v1::RestorePlan::Topic& topic : backup.topics()) {
    if (topic.in_trash()) continue;
    for (const v1::RestorePlan::Partition& partition : topic.partitions()) {
      const int64_t base_offset =
          std::max(first_lost.Of(topic, partition), partition.log_start_offset());
      if (base_offset >= partition.end_offset()) continue;
      BackedUpRange& range = ranges.emplace_back();
      range.set_topic(topic.name());
      range.set_partition(partition.partition());
      range.set_base_offset(base_offset);
      range.set_end_offset(partition.end_offset());
    }
  }
  return ranges;
}

std::optional<BackupFindings> CompareWithBackup(RecoveryCalls& calls, const v1::RecoveryPlan& plan,
                                                const std::vector<v1::SurveyResponse>& surveys,
                                                int64_t timeout_ms) {
  if (std::ranges::none_of(plan.groups(), MayGiveUpRecords)) return std::nullopt;
  // Side by side, so that an unreachable bucket is waited for only once.
  std::vector<std::future<Result<v1::RestorePlan>>> answers;
  for (const v1::PlannedNode& node : plan.nodes()) {
    const auto survey = std::ranges::find(surveys, node.node_id(), &v1::SurveyResponse::node_id);
    if (node.gone() || survey == surveys.end() || answers.size() == kMostBackupReaders) continue;
    v1::PlanRestoreRequest request;
    request.set_backup_id(survey->has_backup_id() ? survey->backup_id() : plan.cluster_id());
    if (request.backup_id().empty()) continue;
    answers.push_back(std::async(std::launch::async, [&calls, &node, request, timeout_ms] {
      return calls.PlanRestore(node.grpc_address(), request, timeout_ms);
    }));
  }
  if (answers.empty()) return std::nullopt;
  BackupFindings findings;
  v1::BackupComparison& comparison = findings.comparison;
  for (auto& answer : answers) {
    const Result<v1::RestorePlan> backup = answer.get();
    if (!backup.ok()) {
      comparison.set_problem(Sentence(backup.error().message));
      continue;
    }
    comparison.clear_problem();
    comparison.set_url(backup->url());
    comparison.set_backup_id(backup->backup_id());
    for (BackedUpRange& range : OnlyInBackup(plan, surveys, *backup)) {
      *comparison.add_only_in_backup() = std::move(range);
    }
    findings.revoked_access.assign(backup->revoked_access().begin(),
                                   backup->revoked_access().end());
    break;
  }
  return findings;
}

std::string BackupComparisonText(const v1::RecoveryPlan& plan, bool color) {
  if (!plan.has_backup()) return "";
  const v1::BackupComparison& backup = plan.backup();
  if (!backup.problem().empty()) {
    return ComparisonParagraph(
        "Warning: the backup could not be read (" + backup.problem() +
        "), and may hold records that this plan gives up. To find out, make a new plan once the "
        "bucket answers. After the recovery, `jangada cluster restore --until` on a spare node "
        "reaches such records for object_storage.delete_delay_ms.");
  }
  if (backup.only_in_backup().empty()) {
    return ComparisonParagraph("The backup in " + backup.url() +
                               " holds no offsets beyond those that this plan keeps.");
  }
  Table table({"PARTITION", "FIRST", "LAST"});
  for (const BackedUpRange& range : backup.only_in_backup()) {
    table.Add({range.topic() + "/" + std::to_string(range.partition()), range.base_offset(),
               range.end_offset() - 1});
  }
  return ComparisonParagraph("This plan gives up records that the backup in " + backup.url() +
                             " holds, " + AmountOnlyInBackup(backup) + ":") +
         "\n" + table.ToString(color) + HowToSaveRecords(backup) + BeforeAppending(plan);
}

std::string RevivedAccessText(const v1::RecoveryPlan& plan,
                              const std::vector<std::string>& revoked_access) {
  if (!MayForgetMetadata(plan)) return "";
  std::string text = ComparisonParagraph(
      "The controller's copy may lack the last changes, so deleted users, old passwords and "
      "removed rights may be back after the recovery. Before clients connect, check `jangada user "
      "list` and `jangada acl list`, and set each password again that was changed lately.");
  if (revoked_access.empty()) return text;
  text += "\nThe recovery undoes at least these changes, which the backup has. Repeat them:\n\n";
  for (const std::string& change : revoked_access) text += "  " + Printable(change) + "\n";
  return text;
}

Status CheckKeepsBackedUpRecords(const v1::RecoveryPlan& plan) {
  if (plan.backup().only_in_backup().empty()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "the plan gives up records that the backup holds, " +
                   AmountOnlyInBackup(plan.backup()) +
                   "; nothing was changed. Restore the backup instead, or save the records as "
                   "`jangada recover` shows, and then apply the plan with --accept-data-loss"};
}

}  // namespace jangada::client
