// jangada topic compact
#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/backoff.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/compact_tombstones.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/context.h"
#include "client/cli/output/compaction_report.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_table.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kFirstPauseUs = 20'000;
constexpr int64_t kLongestPauseUs = 500'000;
constexpr size_t kBarWidth = 30;

struct CompactOptions {
  std::string topic;
  std::vector<int32_t> partitions;  // none: all
  bool wait = false;
};

std::string BarOf(int32_t permille, int64_t done, int64_t partitions) {
  const size_t filled = kBarWidth * static_cast<size_t>(std::clamp(permille, 0, 1000)) / 1000;
  return "[" + std::string(filled, '#') + std::string(kBarWidth - filled, '.') + "] " +
         std::to_string(permille / 10) + "%  " + std::to_string(done) + " of " +
         Counted(partitions, "partition") + " compacted";
}

Result<TopicView> TopicNamed(const Context& context, const std::string& name) {
  TRY_ASSIGN(TopicsView view, context.client.DescribeTopics({name}, context.timeout_ms));
  if (view.topics.empty()) return Error{ErrorCode::kUnknownTopic, "there is no topic " + name};
  return std::move(view.topics.front());
}

/// Returns the members that are down. It waits as long as the passes take; --timeout bounds only
/// the time without a leader.
Result<std::vector<int32_t>> AwaitPasses(const Context& context, const TopicView& asked,
                                         const std::map<int32_t, int64_t>& clean_points,
                                         const StopSignal& stop) {
  const std::string& topic = asked.name;
  Progress bar(context.output);
  int32_t permille = 0;  // partitions shrink as they are cleaned, but the bar never goes back
  int64_t all_led_us = NowUs();
  Backoff backoff(kFirstPauseUs, kLongestPauseUs);
  for (;;) {
    TRY_ASSIGN(const auto states, context.client.DescribePartitions({topic}, context.timeout_ms));
    TRY_ASSIGN(const TopicView now, TopicNamed(context, topic));
    if (now.id != asked.id) {
      return Error{ErrorCode::kUnknownTopic,
                   topic + " was deleted meanwhile, and another topic has its name"};
    }
    TRY_ASSIGN(const CompactionProgress progress, ProgressTowards(clean_points, states));
    if (progress.partitions_done == std::ssize(clean_points)) {
      return std::vector<int32_t>(progress.absent.begin(), progress.absent.end());
    }
    if (!progress.leaderless) {
      all_led_us = NowUs();
    } else if (NowUs() - all_led_us > context.timeout_ms * 1000) {
      return Error{ErrorCode::kUnavailable,
                   Shown(*progress.leaderless) + " has no leader; see `jangada status`"};
    }
    permille = std::max(permille, progress.permille);
    if (bar.Due()) bar.Show(BarOf(permille, progress.partitions_done, std::ssize(clean_points)));
    if (!stop.WaitFor(backoff.NextUs())) {
      return Error{ErrorCode::kInternal, "stopped waiting; the nodes go on compacting"};
    }
  }
}

Status CompactTopic(const Context& context, const CompactOptions& options) {
  const std::string& topic = options.topic;
  TRY_ASSIGN(const auto partitions, PartitionsOf(context, topic, options.partitions));
  TRY_ASSIGN(const TopicView asked, TopicNamed(context, topic));
  if (asked.awaits_compaction) TRY(ConfirmCompaction(context, topic));
  const StopSignal stop;
  TRY_ASSIGN(const auto clean_points,
             options.wait ? CompactPastTombstones(context, topic, partitions, stop)
                          : context.client.CompactTopic(topic, partitions, context.timeout_ms));
  const std::string what = Counted(std::ssize(clean_points), "partition") + " of " + topic;
  if (!options.wait) {
    return Answer(context, json::Compacted(topic, clean_points, false, {}),
                  "compacting " + what + "; `jangada topic describe " + topic + "` shows how far");
  }
  TRY_ASSIGN(const std::vector<int32_t> absent, AwaitPasses(context, asked, clean_points, stop));
  const std::string except = absent.size() == 1
                                 ? ", except on node " + JoinNumbers(absent) + ", which is down"
                                 : ", except on nodes " + JoinNumbers(absent) + ", which are down";
  return Answer(context, json::Compacted(topic, clean_points, true, absent),
                "compacted " + what + (absent.empty() ? "" : except));
}

}  // namespace

Command CompactTopicRow() {
  const auto options = std::make_shared<CompactOptions>();
  return {
      .name = "compact",
      .about = "Remove a compacted topic's old values now, and keep the last of each key",
      .more =
          "Topics whose cleanup.policy includes compact do this by themselves once enough has "
          "changed. One that had the policy before the cluster knew compaction does so only after "
          "this command, which then asks first, or needs --yes. Records within "
          "min.compaction.lag.ms, and those from the oldest open transaction on, are spared.",
      .arguments = {TopicArgument(&options->topic)},
      .options = {PartitionOption(&options->partitions),
                  {.names = "--wait",
                   .target = &options->wait,
                   .help = "Return when every replica that answers is compacted, however long that "
                           "takes; name the nodes that are down, and fail if a pass fails, or if a "
                           "tombstone is still spared after --timeout"}},
      .examples = {{"With a progress bar", "jangada topic compact customers --wait"}},
      .json = R"({"topic": "string", "done": "boolean", "absent_nodes": ["integer"],
 "partitions": [{"partition": "integer", "clean_point": "integer"}]})",
      .also = {"clean"},
      .run = [options](const Context& context) { return CompactTopic(context, *options); }};
}

}  // namespace jangada::client
