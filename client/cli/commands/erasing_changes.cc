#include "client/cli/commands/erasing_changes.h"

#include <algorithm>
#include <initializer_list>
#include <iostream>
#include <optional>
#include <vector>

#include "client/admin/preview.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr int64_t kCountTimeoutMs = 3'000;

/// A person can decide without the count. A script is refused without it, and so waits longer.
int64_t CountTimeoutMs(const Context& context) {
  return MayAsk(context) ? std::min(context.timeout_ms, kCountTimeoutMs) : context.timeout_ms;
}

/// The node's warnings. Where it gives no estimate, being older or too slow, `otherwise`.
Result<std::string> WarningsOr(Result<std::string> preview, std::string otherwise) {
  if (preview.ok()) return preview;
  const ErrorCode code = preview.error().code;
  if (code == ErrorCode::kUnsupportedVersion || code == ErrorCode::kTimeout) return otherwise;
  return preview;
}

/// For want of an estimate.
bool ChangesAnyOf(const ConfigChanges& changes, std::initializer_list<const char*> keys) {
  return std::ranges::any_of(keys, [&changes](const char* key) {
    return changes.set.contains(key) || std::ranges::count(changes.reset, key) > 0;
  });
}

}  // namespace

Status ConfirmRisk(const Context& context, const std::string& question) {
  if (context.assume_yes || MayAsk(context)) return Confirm(context, question);
  return Error{ErrorCode::kFailedPrecondition,
               "nothing was done, because there is no terminal to ask \"" + question +
                   "\"; give --yes to confirm"};
}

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
  const bool may_delete =
      ChangesAnyOf(changes, {"cleanup.policy", "retention.bytes", "retention.ms"});
  TRY_ASSIGN(const std::string warnings,
             WarningsOr(preview.AlterTopicConfigs(topic, changes), may_delete ? worst : ""));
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
  return warnings.empty() ? Status() : ConfirmRisk(context, warnings + " Go on?");
}

Result<std::string> WarningsOfMove(const Context& context, const TopicPartition& where,
                                   const std::vector<int32_t>& replicas) {
  const PreviewCalls preview{context.client, context.timeout_ms};
  return WarningsOr(preview.MovePartition(where, replicas), "This drops replicas.");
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
  const PreviewCalls preview{context.client, context.timeout_ms};
  const std::string worst =
      "The node gives no estimate, so this may erase topics in the trash, or the offsets of groups "
      "without members, permanently.";
  const bool may_erase =
      ChangesAnyOf(changes, {"groups.offsets_retention_minutes", "storage.min_free_bytes",
                             "trash.min_free_bytes", "trash.retention_ms"});
  TRY_ASSIGN(const std::string warnings,
             WarningsOr(preview.AlterClusterConfig(changes), may_erase ? worst : ""));
  return warnings.empty() ? Status() : ConfirmLoss(context, warnings + " Go on?");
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
