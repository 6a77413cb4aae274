#include "client/cli/commands/erasing_changes.h"

#include <algorithm>
#include <array>
#include <iostream>
#include <optional>
#include <vector>

#include "client/admin/cluster_config.h"
#include "client/admin/maintenance.h"
#include "client/admin/preview.h"
#include "client/admin/trash.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

/// What expires so soon after the change is as good as deleted by it.
constexpr int64_t kSoonMs = 60'000;
constexpr int64_t kCountTimeoutMs = 3'000;
/// The most that trash.min_free_bytes=auto adds to storage.min_free_bytes.
constexpr int64_t kAutoTrashReserveBytes = int64_t{10} << 30;

/// A person can decide without the count. A script is refused without it, and so waits longer.
int64_t CountTimeoutMs(const Context& context) {
  return MayAsk(context) ? std::min(context.timeout_ms, kCountTimeoutMs) : context.timeout_ms;
}

// ---- topics ----

/// The node's warnings. Where it gives no estimate, being older or too slow, `otherwise`.
Result<std::string> WarningsOr(Result<std::string> preview, std::string otherwise) {
  if (preview.ok()) return preview;
  const ErrorCode code = preview.error().code;
  if (code == ErrorCode::kUnsupportedVersion || code == ErrorCode::kTimeout) return otherwise;
  return preview;
}

/// For want of an estimate: whether a setting is among those that can delete records.
bool ConcernsRetention(const ConfigChanges& changes) {
  return std::ranges::any_of(
      std::array{"cleanup.policy", "retention.bytes", "retention.ms"}, [&changes](const char* key) {
        return changes.set.contains(key) || std::ranges::count(changes.reset, key) > 0;
      });
}

// ---- options ----

/// How an option changes. A value is nullopt where it is no number, or each node's own.
struct OptionChange {
  std::optional<int64_t> from;
  std::optional<int64_t> to;

  bool MayFall() const { return !from || !to || *to < *from; }
  bool MayRise() const { return !from || !to || *to > *from; }
};

/// nullopt: the option stays as it is.
std::optional<OptionChange> ChangeOf(const std::string& key, const ConfigChanges& changes,
                                     const std::vector<ClusterOption>& options) {
  const auto now = std::ranges::find(options, key, &ClusterOption::key);
  const bool known = now != options.end();
  OptionChange change;
  if (known) change.from = ParseInteger(now->value);
  if (const auto set = changes.set.find(key); set != changes.set.end()) {
    if (known && now->value == set->second) return std::nullopt;
    change.to = ParseInteger(Trimmed(set->second));
    return change;
  }
  const bool unset = std::ranges::find(changes.reset, key) != changes.reset.end();
  if (!unset || (known && now->source != "cluster")) return std::nullopt;
  return change;
}

/// Whether the trash may have to yield where `bytes` and `more` are to stay free.
bool MayRunShort(const Context& context, std::optional<int64_t> bytes, int64_t more) {
  if (!bytes) return true;
  const auto cluster = context.client.DescribeCluster(CountTimeoutMs(context));
  return !cluster.ok() || std::ranges::any_of(cluster->nodes, [&](const NodeView& node) {
    return node.live && node.disk_free_bytes - more < *bytes;
  });
}

/// What the changes do to the trash; empty: nothing.
std::string TrashLoss(const Context& context, const ConfigChanges& changes,
                      const std::vector<ClusterOption>& options) {
  const auto kept = ChangeOf("trash.retention_ms", changes, options);
  const auto free = ChangeOf("trash.min_free_bytes", changes, options);
  const auto reserve = ChangeOf("storage.min_free_bytes", changes, options);
  const bool shorter = kept && kept->MayFall();
  const bool needs_space =
      (free && free->MayRise() && MayRunShort(context, free->to, 0)) ||
      (reserve && reserve->MayRise() && MayRunShort(context, reserve->to, kAutoTrashReserveBytes));
  if (!shorter && !needs_space) return "";
  const auto trash = TrashCalls{context.client, CountTimeoutMs(context)}.List();
  if (!trash.ok()) return "may erase deleted topics from the trash";
  const bool is_certain = !needs_space && kept->to;
  const int64_t soon_ms = WallNowUs() / 1000 + kSoonMs;
  const int64_t topics = std::ranges::count_if(trash->topics, [&](const TrashView::Topic& topic) {
    return !is_certain || soon_ms - topic.deleted_at_ms >= *kept->to;
  });
  if (topics == 0) return "";
  return (is_certain ? "erases " : "may erase ") + Counted(topics, "deleted topic") +
         " from the trash";
}

/// The same for committed offsets. Nodes do not tell since when a group is unused.
std::string OffsetsLoss(const Context& context, const ConfigChanges& changes,
                        const std::vector<ClusterOption>& options) {
  const auto kept = ChangeOf("groups.offsets_retention_minutes", changes, options);
  if (!kept || !kept->MayFall()) return "";
  const auto list = context.client.ListGroups(CountTimeoutMs(context));
  if (!list.ok() || !list->unanswered.empty()) {
    return "may erase the offsets of groups without members";
  }
  const int64_t groups = std::ranges::count(list->groups, GroupState::kEmpty, &GroupEntry::state);
  if (groups == 0) return "";
  return "may erase the offsets of " + Counted(groups, "group") + " without members";
}

}  // namespace

Status ConfirmCompaction(const Context& context, const std::string& topic) {
  if (context.assume_yes) return {};
  const Result<int64_t> records = CountRecords(context, topic);
  if (records.ok() && *records == 0) return {};
  return ConfirmLoss(context, "let " + topic + " keep only the last of " + ItsRecords(records) +
                                  " for each key, permanently, and refuse records without a key?");
}

Status ConfirmTopicChanges(const Context& context, const std::string& topic,
                           const ConfigChanges& changes) {
  if (context.assume_yes) return {};
  const PreviewCalls preview{context.client, context.timeout_ms};
  const std::string worst =
      "The node gives no estimate, so this may delete all records of " + topic + " permanently.";
  TRY_ASSIGN(const std::string warnings, WarningsOr(preview.AlterTopicConfigs(topic, changes),
                                                    ConcernsRetention(changes) ? worst : ""));
  return warnings.empty() ? Status() : ConfirmLoss(context, warnings + " Go on?");
}

Result<ConfigChanges> ResolveRetentionReset(const Context& context, const std::string& topic,
                                            ConfigChanges changes) {
  const std::string key = "retention.ms";
  if (context.assume_yes || std::ranges::count(changes.reset, key) == 0 ||
      changes.set.contains(key)) {
    return changes;
  }
  const auto answer = PreviewCalls{context.client, context.timeout_ms}.DefaultRetentionMs(topic);
  const std::optional<int64_t> default_ms = answer.ok() ? *answer : std::nullopt;
  if (!default_ms) return changes;
  std::erase(changes.reset, key);
  changes.set[key] = std::to_string(*default_ms);
  return changes;
}

Status ConfirmGrowth(const Context& context, const std::string& topic, int32_t partitions) {
  if (context.assume_yes) return {};
  const PreviewCalls preview{context.client, context.timeout_ms};
  const std::string worst = "The node does not say whether the records of " + topic +
                            " have keys, which more partitions would move. This cannot be undone.";
  TRY_ASSIGN(const std::string warnings,
             WarningsOr(preview.CreatePartitions(topic, partitions), worst));
  if (warnings.empty()) return {};
  if (MayAsk(context)) return Confirm(context, warnings + " Go on?");
  return Error{ErrorCode::kFailedPrecondition,
               "nothing was done, because there is no terminal to ask \"" + warnings +
                   " Go on?\"; give --yes to confirm"};
}

/// Also for a script, because an older node would store an ACL that can match nothing in silence.
Status ConfirmNewAcls(const Context& context, const std::vector<AclView>& acls) {
  const auto warnings = PreviewCalls{context.client, context.timeout_ms}.CreateAcls(acls);
  if (warnings.ok()) return warnings->empty() ? Status() : Confirm(context, *warnings + " Go on?");
  if (warnings.error().code != ErrorCode::kUnsupportedVersion) return warnings.error();
  std::cerr << "jangada: warning: the node runs an older version, which does not check whether an "
               "ACL can match; after its upgrade `jangada acl list` does\n";
  return {};
}

Status ConfirmOptionChanges(const Context& context, const ConfigChanges& changes) {
  if (context.assume_yes) return {};
  auto listed = ClusterConfigCalls{context.client, CountTimeoutMs(context)}.List();
  const auto options = listed.ok() ? *std::move(listed) : std::vector<ClusterOption>();
  std::vector<std::string> losses = {TrashLoss(context, changes, options),
                                     OffsetsLoss(context, changes, options)};
  std::erase(losses, "");
  if (losses.empty()) return {};
  return ConfirmLoss(context, "this " + Joined(losses, " and ") + " permanently; go on?");
}

Result<int64_t> CountRecords(const Context& context, const std::string& topic) {
  TRY_ASSIGN(const auto states,
             context.client.DescribePartitions({topic}, CountTimeoutMs(context)));
  int64_t records = 0;
  for (const PartitionStateView& state : states) {
    const int64_t offsets = state.high_watermark - state.log_start_offset;
    if (!state.from_leader || (state.compaction && offsets > 0)) {
      return Error{ErrorCode::kUnavailable, "the records of " + topic + " cannot be counted"};
    }
    records += offsets;
  }
  return records;
}

std::string ItsRecords(const Result<int64_t>& count) {
  return count.ok() ? "its " + Counted(*count, "record") : "its records";
}

}  // namespace jangada::client
