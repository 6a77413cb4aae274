// jangada wait: blocks until a cluster, or some topics of it, are as a script needs them.
#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "client/admin/trash.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/json.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"
#include "client/cli/status/catch_up_watch.h"
#include "client/cli/stop_signal.h"
#include "client/routing/ask.h"
#include "jangada/v1/status.pb.h"

namespace jangada::client {
namespace {

constexpr int64_t kUsualTimeoutMs = 60'000;
constexpr int64_t kLookEveryUs = 100'000;
/// One look: it must not hang on a node that does.
constexpr int64_t kLookTimeoutMs = 5'000;
/// Leaders get about a fifth of a look's time to answer, so a look with less time than this may
/// report a healthy leader as silent.
constexpr int64_t kReliableLookMs = 1'000;
/// A cluster counts a node as live for up to 3 s after its last sign of life.
constexpr int64_t kLivenessUs = 4'000'000;
constexpr int64_t kProbeTimeoutMs = 1'000;
/// What is missing is told up to so many things; the rest is counted.
constexpr size_t kToldAtMost = 5;

struct WaitOptions {
  bool ready = false;
  bool caught_up = false;
  std::vector<std::string> topics;
};

/// A deleted topic comes back with every record only if its replicas keep them, too.
Result<std::vector<std::string>> WhatIsMissingInTrash(const Context& context, int64_t timeout_ms) {
  TrashCalls calls{context.client, timeout_ms};
  TRY_ASSIGN(const TrashView trash, calls.List(/*check_replicas=*/true));
  std::vector<std::string> missing;
  for (const TrashView::Topic& topic : trash.topics) {
    if (topic.lagging_partitions.empty()) continue;
    missing.push_back("the deleted topic " + topic.name + " has not caught up in " +
                      Counted(std::ssize(topic.lagging_partitions), "partition") +
                      " (`jangada topic purge` erases it)");
  }
  return missing;
}

/// A cluster that has just grown survives the loss of its first node only with three voters.
Result<bool> ControllerLacksVoters(const Context& context, int64_t timeout_ms) {
  constexpr int kVotersOfThreeNodes = 3;
  TRY_ASSIGN(const auto report, Ask<v1::NodeReport>(context.client.core(), CallKind::kList,
                                                    timeout_ms, v1::GetNodeReportRequest()));
  if (report.controller_voters().empty()) return false;
  const auto stays = [](const v1::NodeReport::Member& node) { return !node.has_removing_for_ms(); };
  return report.controller_voters_size() < kVotersOfThreeNodes &&
         std::ranges::count_if(report.members(), stays) >= kVotersOfThreeNodes;
}

/// One look. An error that may pass is something that is missing, too; `before` is what was missing
/// at the last look, which counts on where this one had no time to look.
Result<std::vector<std::string>> Look(const Context& context, const WaitOptions& options,
                                      int64_t timeout_ms, const std::vector<std::string>& before,
                                      CatchUpWatch& watch) {
  const auto judge = [&](const Error& error) -> Result<std::vector<std::string>> {
    const bool stays = error.code == ErrorCode::kInvalidArgument ||
                       error.code == ErrorCode::kUnsupportedVersion ||
                       error.code == ErrorCode::kPermissionDenied;
    if (stays) return error;
    if (error.code == ErrorCode::kTimeout && !before.empty()) return before;
    return std::vector<std::string>{Sentence(error.message)};
  };
  const auto cluster = context.client.DescribeCluster(timeout_ms);
  if (!cluster.ok()) return judge(cluster.error());
  auto states = context.client.DescribePartitions(options.topics, timeout_ms);
  if (!states.ok()) return judge(states.error());
  if (!options.caught_up) return WhatIsMissing(*cluster, *states, /*all_caught_up=*/false);

  const auto topics = context.client.ListTopics(timeout_ms);
  if (!topics.ok()) return judge(topics.error());
  std::map<std::string, int32_t> factors;
  for (const TopicEntry& topic : *topics) factors[topic.name] = topic.replication_factor;
  watch.Look(*states);
  for (PartitionStateView& state : *states) watch.Correct(state, factors[state.where.topic]);
  std::vector<std::string> missing = WhatIsMissing(*cluster, *states, /*all_caught_up=*/true);
  if (!missing.empty() || !options.topics.empty()) return missing;
  const Result<bool> lacks_voters = ControllerLacksVoters(context, timeout_ms);
  if (lacks_voters.ok() && *lacks_voters) {
    return std::vector<std::string>{"the controller does not have three voters yet"};
  }
  auto in_trash = WhatIsMissingInTrash(context, timeout_ms);
  return in_trash.ok() ? std::move(in_trash) : judge(in_trash.error());
}

/// The first node that does not answer when it is asked directly, as something that is missing.
std::vector<std::string> SilentNode(const Context& context) {
  const auto cluster = context.client.DescribeCluster(kProbeTimeoutMs);
  if (!cluster.ok()) return {Sentence(cluster.error().message)};
  for (const NodeView& node : cluster->nodes) {
    // Unlike other calls to one node, a health check needs no ACL.
    if (node.grpc_address.empty() ||
        !context.client.IsServing(node.grpc_address, kProbeTimeoutMs).ok()) {
      return {"node " + std::to_string(node.id) + " does not answer"};
    }
  }
  return {};
}

int64_t PatienceMs(const Context& context) {
  return context.timeout_given ? context.timeout_ms : kUsualTimeoutMs;
}

std::string Told(const std::vector<std::string>& missing) {
  std::vector<std::string> first(
      missing.begin(),
      missing.begin() + static_cast<std::ptrdiff_t>(std::min(missing.size(), kToldAtMost)));
  const size_t more = missing.size() - first.size();
  return Joined(first, "; ") + (more == 0 ? "" : "; and " + std::to_string(more) + " more");
}

/// What is said in the end.
Status Conclude(const Context& context, const WaitOptions& options,
                const std::vector<std::string>& missing, int64_t waited_us) {
  const double seconds = static_cast<double>(waited_us) / 1e6;
  const std::string json = json::Ready(missing.empty(), missing, seconds);
  if (missing.empty()) {
    const std::string what = options.topics.empty() ? "the cluster" : Joined(options.topics, ", ");
    return Answer(context, json,
                  what + (options.caught_up ? " is ready, every replica caught up" : " is ready"));
  }
  if (context.output.json) TRY(context.output.Print(json));
  return Error{ErrorCode::kTimeout,
               "not ready after " + DurationText(PatienceMs(context)) + ": " + Told(missing)};
}

Status Wait(const Context& context, const WaitOptions& options) {
  if (!options.ready && !options.caught_up) {
    return Error{ErrorCode::kInvalidArgument, "specify what to wait for: --ready or --caught-up"};
  }
  const int64_t started_us = NowUs();
  const int64_t give_up_us = started_us + PatienceMs(context) * 1000;
  const StopSignal stop;
  Progress progress(context.output);
  CatchUpWatch watch;
  std::vector<std::string> missing;
  int64_t ready_since_us = started_us;  // as the cluster reports it
  for (;;) {
    const int64_t left_ms = std::clamp<int64_t>((give_up_us - NowUs()) / 1000, 1, kLookTimeoutMs);
    TRY_ASSIGN(auto seen, Look(context, options, left_ms, missing, watch));
    // A hurried look can end the wait, but it does not replace the reasons of an earlier one.
    if (seen.empty() || missing.empty() || left_ms >= kReliableLookMs) missing = std::move(seen);
    if (!missing.empty()) {
      ready_since_us = NowUs();
    } else if (options.caught_up && NowUs() - ready_since_us < kLivenessUs) {
      // A node may have stopped a moment ago. If the cluster still hears it after that time, it is
      // merely unreachable from here.
      missing = SilentNode(context);
    }
    if (missing.empty() || NowUs() >= give_up_us) break;
    if (progress.Due()) progress.Show("waiting: " + Told(missing));
    if (!stop.WaitFor(kLookEveryUs)) {
      return Error{ErrorCode::kInternal, "stopped waiting: " + Told(missing)};
    }
  }
  progress.Wipe();
  return Conclude(context, options, missing, NowUs() - started_us);
}

}  // namespace

Command WaitRow() {
  const auto options = std::make_shared<WaitOptions>();
  return {
      .name = "wait",
      .about = "Block until the cluster, or topics of it, are ready; for scripts",
      .more =
          "Ready: the controller has a leader, all nodes are live, every partition is led. "
          "Exits with 4, and says what is missing, if that does not come true within --timeout "
          "(60s, unless given).",
      .arguments = {{.names = "TOPIC",
                     .target = &options->topics,
                     .help = "Only these topics' partitions count; they are waited for if they are "
                             "not there yet (default: all partitions)",
                     .completion = Completion::kTopics}},
      .options = {{.names = "--ready", .target = &options->ready, .help = "Wait until it is ready"},
                  {.names = "--caught-up",
                   .target = &options->caught_up,
                   .help = "Wait until, beyond that, every replica holds what was committed when "
                           "the wait began, in the trash too: "
                           "before the next node is restarted"}},
      .examples = {{"After a start", "jangada wait --ready --timeout 2m"},
                   {"Between the restarts of two nodes", "jangada wait --caught-up"}},
      .json = R"({"ready": "boolean", "missing": ["string"], "waited_seconds": "number"})",
      .also = {"await", "ready"},
      .run = [options](const Context& context) { return Wait(context, *options); }};
}

}  // namespace jangada::client
