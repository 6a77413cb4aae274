// jangada apply: shows the plan, asks all questions, and only then makes the changes.
#include "client/cli/apply/apply_command.h"

#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/invalid.h"
#include "base/printable.h"
#include "base/text_file.h"
#include "client/admin/queues.h"
#include "client/cli/apply/export.h"
#include "client/cli/apply/plan.h"
#include "client/cli/apply/yaml_fields.h"
#include "client/cli/commands/balance_command.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/commands/queue_command.h"
#include "client/cli/output/exit_code.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/sentences.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace apply {
namespace {

constexpr size_t kMaxFileBytes = 16 << 20;

struct ApplyOptions {
  std::string file;
  bool dry_run = false;
  bool exports = false;
  MoveLimits limits;
  int exit_code = kExitDone;
};

// ---- the questions ----

Status ConfirmChange(const Context& context, const TopicChange& change) {
  const WantedTopic& missing = change.missing;
  TRY(ConfirmTopicChanges(context, missing.name, {.set = missing.settings}));
  if (missing.partitions == 0) return {};
  return ConfirmGrowth(context, missing.name, missing.partitions);
}

// ---- the steps ----

struct Step {
  int line = 0;
  std::function<Status()> run;
};

/// One step for all topics that get the same number, so that their moves share one balanced plan.
/// Dropping a replica needs consent, since a file may be stale, and is often applied unattended.
Result<std::vector<Step>> ReplicaSteps(const Context& context, const Plan& plan,
                                       const MoveLimits& limits) {
  std::map<int32_t, std::vector<TopicView>> by_replicas;
  std::map<int32_t, int> first_lines;
  for (const auto& [missing, present] : plan.changed_topics) {
    if (missing.replicas == 0) continue;
    TopicView& topic = by_replicas[missing.replicas].emplace_back(present);
    for (const auto& [key, value] : missing.settings) topic.configs[key] = value;
    first_lines.emplace(missing.replicas, missing.line);
  }
  std::vector<Step> steps;
  for (const auto& [replicas, topics] : by_replicas) {
    const int line = first_lines.at(replicas);
    const Result<ReplicaChange> change =
        PrepareReplicaChange(context, topics, replicas, ConfirmRisk);
    if (!change.ok()) return AtLine(line, change.error());
    steps.push_back(
        {line, [&context, change, limits] { return AlterReplicas(context, *change, limits); }});
  }
  return steps;
}

/// In one call, so that no `allow` holds without its `deny`.
Status CreateAcls(const Context& context, const std::vector<WantedAcl>& wanted) {
  TRY((SecurityCalls{context.client, context.timeout_ms}.CreateAcls(ViewsOf(wanted))));
  return {};
}

/// The last request of an interrupted run may have created the topic since the plan was made.
Status CreateTopic(const Context& context, const WantedTopic& topic) {
  const auto created = context.client.CreateTopic(CreationOf(topic), context.timeout_ms);
  if (created.ok()) return {};
  if (created.error().code != ErrorCode::kAlreadyExists) return created.error();
  const Result<Plan> rest = MakePlan(context, {.topics = {topic}});
  if (rest.ok() && rest->differences.empty()) return {};
  return Error{ErrorCode::kAlreadyExists,
               "the topic " + topic.name + " was created meanwhile; run the command again"};
}

/// The settings come first, since they say where the queue begins in its topics.
Status ChangeQueue(const Context& context, const WantedQueue& queue) {
  const QueueCalls calls{context.client, context.timeout_ms};
  if (!queue.settings.empty()) {
    TRY(ChangeQueueSettings(calls, queue.name, {.set = queue.settings, .reset = {}}));
  }
  if (queue.topics.empty()) return {};
  v1::CreateQueueRequest request;
  request.set_queue(queue.name);
  for (const std::string& topic : queue.topics) request.add_topics(topic);
  return calls.Create(request);
}

/// They refer to `context` and `plan`. An existing topic changes in the order of `topic alter`.
std::vector<Step> StepsOf(const Context& context, const Plan& plan,
                          const std::vector<Step>& replica_steps) {
  Client& client = context.client;
  const int64_t& timeout_ms = context.timeout_ms;
  std::vector<Step> steps;
  const auto add = [&steps](const auto& entry, auto run) {
    steps.push_back({entry.line, [&entry, run] { return run(entry); }});
  };
  if (!plan.acls.empty()) {
    add(plan.acls.front(), [&](const WantedAcl&) { return CreateAcls(context, plan.acls); });
  }
  for (const WantedQuota& quota : plan.quotas) {
    add(quota,
        [&](const WantedQuota& one) { return QuotaCalls{client, timeout_ms}.Alter(one.quota); });
  }
  for (const TopicChange& change : plan.changed_topics) {
    if (change.missing.settings.empty()) continue;
    add(change.missing, [&](const WantedTopic& one) {
      return client.AlterTopicConfigs(one.name, {.set = one.settings}, timeout_ms);
    });
  }
  steps.insert(steps.end(), replica_steps.begin(), replica_steps.end());
  for (const TopicChange& change : plan.changed_topics) {
    if (change.missing.partitions == 0) continue;
    add(change.missing, [&](const WantedTopic& one) {
      return client.CreatePartitions(one.name, one.partitions, timeout_ms);
    });
  }
  for (const WantedTopic& topic : plan.new_topics) {
    add(topic, [&](const WantedTopic& one) { return CreateTopic(context, one); });
  }
  for (const WantedQueue& queue : plan.queues) {
    add(queue, [&](const WantedQueue& one) { return ChangeQueue(context, one); });
  }
  return steps;
}

Status RunSteps(const Context& context, const std::vector<Step>& steps) {
  Progress progress(context.output);
  for (int64_t done = 0; done < std::ssize(steps); ++done) {
    if (done > 0 && progress.Due()) progress.Show(ProgressBar(done, std::ssize(steps)));
    const Status status = steps[done].run();
    if (status.ok()) continue;
    const std::string rest = done == 0 ? "" : "; earlier changes stay, and the next run continues";
    return AtLine(steps[done].line, {status.error().code, Sentence(status.error().message) + rest});
  }
  return {};
}

Status Execute(const Context& context, const Plan& plan, const MoveLimits& limits) {
  TRY(Confirm(context, "make " + Counted(std::ssize(plan.differences), "change") + "?"));
  if (!plan.acls.empty()) TRY(ConfirmNewAcls(context, ViewsOf(plan.acls)));
  for (const TopicChange& change : plan.changed_topics) {
    const Status confirmed = ConfirmChange(context, change);
    if (!confirmed.ok()) return AtLine(change.missing.line, confirmed.error());
  }
  TRY_ASSIGN(const std::vector<Step> replica_steps, ReplicaSteps(context, plan, limits));
  return RunSteps(context, StepsOf(context, plan, replica_steps));
}

// ---- the command ----

std::string DifferenceText(const Plan& plan) {
  std::string text;
  for (const Difference& one : plan.differences) {
    const std::string details = one.details.empty() ? "" : ": " + Joined(one.details, ", ");
    text += (one.creates ? "+ " : "~ ") + Printable(one.kind + " " + one.name + details) + "\n";
  }
  if (plan.acls_are_enforced || plan.acls.empty()) return text;
  return text + "ACLs are not enforced: the node that answered does not have security.acls: true\n";
}

std::string DifferenceJson(const Plan& plan, bool applied) {
  json::Json changes = json::Json::array();
  for (const Difference& one : plan.differences) {
    changes.push_back({{"action", one.creates ? "create" : "alter"},
                       {"kind", one.kind},
                       {"name", one.name},
                       {"line", one.line},
                       {"details", one.details}});
  }
  return json::Document({{"changes", changes}, {"applied", applied}});
}

Status ApplyFile(const Context& context, ApplyOptions& options) {
  TRY_ASSIGN(const std::string text, ReadTextFile(options.file, kMaxFileBytes));
  TRY_ASSIGN(const Manifest manifest, ParseManifest(text));
  TRY_ASSIGN(const Plan plan, MakePlan(context, manifest));
  if (plan.differences.empty()) {
    return Answer(context, DifferenceJson(plan, false), "the cluster matches the file");
  }
  if (!context.output.json) TRY(context.output.Print(DifferenceText(plan)));
  const std::string changes = Counted(std::ssize(plan.differences), "change");
  if (options.dry_run) {
    options.exit_code = kExitDrift;
    return Answer(context, DifferenceJson(plan, false), changes + " to make; nothing was done");
  }
  TRY(Execute(context, plan, options.limits));
  return Answer(context, DifferenceJson(plan, true), "made " + changes);
}

Status RunApply(const Context& context, ApplyOptions& options) {
  if (!options.exports) {
    if (options.file.empty()) return Invalid("FILE is missing; give it, or --export");
    const Status status = ApplyFile(context, options);
    if (status.ok() || !status.error().message.starts_with("line ")) return status;
    std::string message = status.error().message;
    return Error{status.error().code, message.insert(message.find(':'), " of " + options.file)};
  }
  if (!options.file.empty() || options.dry_run) {
    return Invalid("--export prints to stdout, and takes neither FILE nor --dry-run");
  }
  TRY_ASSIGN(const std::string text, ExportManifest(context));
  return context.output.Print(context.output.json ? json::Document({{"file", text}}) : text);
}

}  // namespace
}  // namespace apply

Command ApplyRow() {
  const auto options = std::make_shared<apply::ApplyOptions>();
  return {
      .name = "apply",
      .about = "Make topics, queues, ACLs and quotas match a YAML file",
      .more =
          "It prints the difference first, and asks on a terminal. What the file lacks stays as "
          "it is. Before a setting deletes records, more partitions move keys, or replicas are "
          "dropped, it asks, or needs --yes. After an interruption, run it again. "
          "docs/operate/operating.md describes the file.",
      .arguments = {{.names = "FILE",
                     .target = &options->file,
                     .help = "With the sections topics, queues, acls and quotas",
                     .completion = Completion::kFiles}},
      .options = {{.names = "--dry-run",
                   .target = &options->dry_run,
                   .help = "Print the difference, change nothing, and exit with 6 if there is one"},
                  {.names = "--export",
                   .target = &options->exports,
                   .help = "Print the cluster's present state as such a file"},
                  RateOption(&options->limits)},
      .examples = {{"Begin with what the cluster has", "jangada apply --export >cluster.yaml"},
                   {"Check for drift", "jangada apply cluster.yaml --dry-run"},
                   {"Make the changes", "jangada apply cluster.yaml"}},
      .json = R"({"changes": [
  {"action": "string", "kind": "string", "name": "string", "line": "integer", "details": ["string"]}],
 "applied": "boolean"}
# with --export:
{"file": "string"})",
      .also = {"export", "diff", "sync"},
      .run = [options](const Context& context) { return apply::RunApply(context, *options); },
      .exit_code = [options] { return options->exit_code; }};
}

}  // namespace jangada::client
