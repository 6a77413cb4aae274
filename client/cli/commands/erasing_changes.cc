#include "client/cli/commands/erasing_changes.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "client/admin/cluster_config.h"
#include "client/admin/maintenance.h"
#include "client/admin/queues.h"
#include "client/admin/trash.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/input/retention.h"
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

/// One offset for each partition.
Result<std::vector<OffsetAnswer>> OffsetsAt(const Context& context, const TopicView& topic,
                                            OffsetQuery::At at, int64_t time_ms = 0) {
  std::vector<OffsetQuery> queries(topic.partitions.size(), {.at = at, .timestamp_ms = time_ms});
  for (size_t i = 0; i < queries.size(); ++i) {
    queries[i].where = {topic.name, static_cast<int32_t>(i)};
  }
  return context.client.ListOffsets(std::move(queries), CountTimeoutMs(context));
}

/// Of each partition its largest replica, among the nodes that tell.
std::map<TopicPartition, int64_t> SizesAt(const Context& context,
                                          const std::vector<NodeView>& nodes) {
  std::map<TopicPartition, int64_t> sizes;
  MaintenanceCalls calls(context.client, CountTimeoutMs(context));
  for (const NodeView& node : nodes) {
    if (!node.live || node.grpc_address.empty()) continue;
    const auto replicas = calls.DescribeReplicas(node);
    if (!replicas.ok()) continue;
    for (const auto& [where, bytes] : replicas->bytes) sizes[where] = std::max(sizes[where], bytes);
  }
  return sizes;
}

struct Loss {
  int64_t records = 0;
  int64_t of = 0;
  bool is_upper_bound = false;  // the size of some partition is not known
};

Result<Loss> CountLoss(const Context& context, const TopicsView& view, const Retention& limits) {
  using At = OffsetQuery::At;
  const TopicView& topic = view.topics.front();
  TRY_ASSIGN(const auto starts, OffsetsAt(context, topic, At::kEarliest));
  TRY_ASSIGN(const auto ends, OffsetsAt(context, topic, At::kLatest));
  std::vector<OffsetAnswer> kept = starts;
  if (limits.ms >= 0) {
    const int64_t oldest_ms = std::max<int64_t>(WallNowUs() / 1000 + kSoonMs - limits.ms, 0);
    TRY_ASSIGN(kept, OffsetsAt(context, topic, At::kTimestamp, oldest_ms));
  }
  std::map<TopicPartition, int64_t> sizes;
  if (limits.bytes >= 0) sizes = SizesAt(context, view.nodes);
  Loss loss;
  for (size_t i = 0; i < starts.size(); ++i) {
    const int64_t records = ends[i].offset - starts[i].offset;
    int64_t lost = kept[i].offset < 0 ? records : kept[i].offset - starts[i].offset;
    if (limits.bytes >= 0 && lost < records) {
      const auto size = sizes.find({topic.name, static_cast<int32_t>(i)});
      loss.is_upper_bound = loss.is_upper_bound || size == sizes.end();
      lost = size == sizes.end()
                 ? records
                 : std::max(lost, RecordsBeyond(limits.bytes, records, size->second));
    }
    loss.records += std::min(lost, records);
    loss.of += records;
  }
  return loss;
}

/// A delayed job was accepted because it is due within the present retention. Nodes do not tell the
/// due dates, so any shorter retention may be too short.
Status ConfirmDelayedJobsAtRisk(const Context& context, const std::string& topic,
                                const Retention& limits) {
  if (limits.ms < 0) return {};
  const auto listed =
      QueueCalls{.client = context.client, .timeout_ms = CountTimeoutMs(context)}.List();
  if (!listed.ok()) return {};
  int64_t delayed = 0;
  for (const auto& queue : listed->queues()) {
    for (const v1::QueueBacklog& backlog : queue.topics()) {
      if (backlog.topic() == topic) delayed += backlog.delayed();
    }
  }
  if (delayed == 0) return {};
  return ConfirmLoss(context, "let " + topic + " keep only " + LimitsText(limits) +
                                  ", which deletes those of its " +
                                  Counted(delayed, "delayed job") +
                                  " that are due later than that?");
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
  const auto is_changed = [&changes](const std::string& key) {
    return changes.set.contains(key) || std::ranges::count(changes.reset, key) > 0;
  };
  const bool changes_policy = is_changed("cleanup.policy");
  const bool may_delete =
      changes_policy || is_changed("retention.ms") || is_changed("retention.bytes");
  if (context.assume_yes || !may_delete) return {};
  TRY_ASSIGN(const TopicsView view, context.client.DescribeTopics({topic}, context.timeout_ms));
  if (view.topics.empty()) return {};
  if (changes_policy && view.topics.front().configs_hidden) {
    return ConfirmLoss(context,
                       "the retention of " + topic + " is hidden from you, and may delete " +
                           ItsRecords(CountRecords(context, topic)) + " permanently; go on?");
  }
  if (StartsCompaction(view.topics.front(), changes)) TRY(ConfirmCompaction(context, topic));
  const std::optional<Retention> limits = TightenedLimits(view.topics.front(), changes);
  if (!limits) return {};
  const Result<Loss> loss = CountLoss(context, view, *limits);
  if (loss.ok() && loss->records == 0) return ConfirmDelayedJobsAtRisk(context, topic, *limits);
  const std::string how_many = !loss.ok() ? "an unknown number of its records"
                                          : (loss->is_upper_bound ? "up to " : "about ") +
                                                Grouped(loss->records) + " of its " +
                                                Counted(loss->of, "record");
  return ConfirmLoss(context, "let " + topic + " keep only " + LimitsText(*limits) +
                                  ", and delete " + how_many + " permanently?");
}

Result<ConfigChanges> ResolveRetentionReset(const Context& context, const std::string& topic,
                                            ConfigChanges changes) {
  const std::string key = "retention.ms";
  if (context.assume_yes || std::ranges::count(changes.reset, key) == 0 ||
      changes.set.contains(key) || IsInternalTopic(topic)) {
    return changes;
  }
  const Result<ConfigView> config = context.client.DescribeConfig(0, CountTimeoutMs(context));
  if (!config.ok()) {
    const Result<int64_t> records = CountRecords(context, topic);
    if (records.ok() && *records == 0) return changes;
    TRY(ConfirmLoss(context, "cannot read topics.default_retention_ms, which " + topic +
                                 " gets if it is set, and which may delete " + ItsRecords(records) +
                                 " permanently; go on?"));
    return changes;
  }
  for (const ConfigView::Option& option : config->options) {
    if (option.key != "topics.default_retention_ms" || option.value.empty()) continue;
    std::erase(changes.reset, key);
    changes.set[key] = option.value;
  }
  return changes;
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
