// jangada recover: a cluster, or partitions of it, whose disks are lost for good.
#include <algorithm>
#include <iostream>
#include <memory>
#include <set>
#include <string_view>
#include <utility>

#include "base/printable.h"
#include "client/cli/backup/backup_wait.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/help.h"
#include "client/cli/parser/values.h"
#include "client/cli/recover/recover_act.h"
#include "client/cli/recover/recover_backup.h"
#include "client/cli/recover/recover_check.h"
#include "client/cli/recover/recover_file.h"
#include "client/cli/recover/recover_plan.h"
#include "client/cli/recover/recover_survey.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kUsualPatienceMs = 60'000;
constexpr int64_t kLookAtNodesEveryUs = 200'000;
constexpr size_t kAdviceWidth = 100;  // of what is said below the table

struct RecoverOptions {
  std::vector<std::string> give_up;
  std::string save;
  std::string apply;
  bool accept_data_loss = false;
};

std::string NodesText(const v1::RecoveryPlan& plan, bool (*chosen)(const v1::PlannedNode&)) {
  std::vector<int32_t> nodes;
  for (const v1::PlannedNode& node : plan.nodes()) {
    if (chosen(node)) nodes.push_back(node.node_id());
  }
  return nodes.empty() ? "none" : JoinNumbers(nodes);
}

std::string FateText(const v1::PlannedGroup& group) {
  switch (group.fate()) {
    case v1::GROUP_CONTINUES: return "goes on";
    case v1::GROUP_BEGINS_ANEW: return "begins anew";
    default: return "lost";
  }
}

/// What is at risk, or why nothing is.
std::string RiskOf(const v1::PlannedGroup& group) {
  if (group.fate() == v1::GROUP_BEGINS_ANEW) return "every record: nothing is left of it";
  if (group.fate() == v1::GROUP_LOST) return "every record: no node that answers holds any";
  if (group.damaged()) return "what this disk lost, for the copy is damaged";
  if (group.damaged_entries() > 0) {
    return Grouped(static_cast<int64_t>(group.damaged_entries())) + " damaged entries" +
           (group.may_lack_records() ? ", and what the lost nodes alone may have acknowledged"
                                     : "");
  }
  if (group.may_lack_records()) return "what the lost nodes alone may have acknowledged";
  return "nothing: all that was acknowledged is here";
}

Table::Cell ToneOf(const v1::PlannedGroup& group) {
  return {FateText(group), group.fate() == v1::GROUP_CONTINUES ? Tone::kGood : Tone::kBad};
}

std::string GroupTable(const v1::RecoveryPlan& plan, bool color) {
  Table table({"PARTITION", "FATE", "NODE", "FROM", "COMMITTED", "KEPT", "AT-RISK"});
  for (const v1::PlannedGroup& group : plan.groups()) {
    const bool is_controller = group.group_id() == 0;
    const bool goes_on = group.fate() == v1::GROUP_CONTINUES && !is_controller;
    const auto offset = [&](int64_t value) { return goes_on ? std::to_string(value) : ""; };
    table.Add(
        {is_controller ? "controller" : group.topic() + "/" + std::to_string(group.partition()),
         ToneOf(group), group.node_id() == 0 ? "" : std::to_string(group.node_id()),
         group.fate() == v1::GROUP_BEGINS_ANEW ? std::to_string(group.end_offset())
                                               : offset(group.log_start_offset()),
         offset(group.committed_offset()), offset(group.end_offset()), RiskOf(group)});
  }
  return table.ToString(color);
}

std::string LossTable(const v1::RecoveryPlan& plan, bool color) {
  Table table({"PARTITION", "FIRST", "LAST", "HELD", "FATE"});
  for (const v1::PlannedLoss& loss : plan.losses()) {
    const v1::LostRange& range = loss.range();
    const bool has_offsets = range.base_offset() < range.end_offset();
    const char* held = range.only_batches() ? "records"
                       : has_offsets        ? "records, perhaps commands"
                                            : "no record, perhaps commands";
    const char* fate = loss.give_up()          ? "given up"
                       : range.stops_replica() ? "stops the partition"
                                               : "stays unreadable";
    table.Add({loss.topic() + "/" + std::to_string(loss.partition()),
               has_offsets ? Table::Cell(range.base_offset()) : Table::Cell(""),
               has_offsets ? Table::Cell(range.end_offset() - 1) : Table::Cell(""), held,
               Table::Cell(fate, Tone::kBad)});
  }
  return "No replica has a sound copy of these entries:\n\n" + table.ToString(color);
}

bool Has(const v1::RecoveryPlan& plan, v1::GroupFate fate) {
  return std::any_of(plan.groups().begin(), plan.groups().end(),
                     [fate](const auto& group) { return group.fate() == fate; });
}

std::string Paragraph(const std::string& text) {
  return "\n" + Wrapped(text, 0, kAdviceWidth) + "\n";
}

/// What follows where the entries are given up; empty: they held only records.
std::string_view EffectOfLostCommands(const v1::PlannedLoss& loss) {
  if (loss.range().only_batches()) return "";
  if (loss.topic() == "__consumer_offsets") {
    return "A lost command of __consumer_offsets may have committed or deleted offsets: a group "
           "may read some records again, and a deleted one may return.";
  }
  if (loss.topic() == "__transaction_state") {
    return "The producers of that partition of __transaction_state are fenced: restart them. A "
           "transaction that had not ended in all of its partitions may end differently in each.";
  }
  return "A lost command may have been a trim: records that it deleted may return until you trim "
         "again. A transaction that was open there may hold readers back for up to "
         "transactions.max_timeout_ms.";
}

std::string AdviceOnLosses(const v1::RecoveryPlan& plan) {
  std::set<std::string_view> paragraphs;
  for (const v1::PlannedLoss& loss : plan.losses()) {
    if (!loss.give_up()) {
      paragraphs.insert(
          "Readers and new replicas stop at such entries."
          " To give up just those entries, and keep all others: --give-up "
          "TOPIC/PARTITION. Run `jangada node scrub` first, which finds them all.");
      continue;
    }
    paragraphs.insert(EffectOfLostCommands(loss));
    if (loss.range().base_offset() == loss.range().end_offset()) continue;
    paragraphs.insert(
        "In a compacted topic, a key whose newest record or tombstone is given up may get an older "
        "value back, and keeps it. Write or delete such keys again. Restart the Kafka producers "
        "whose last batches are among these: they may fail with OUT_OF_ORDER_SEQUENCE_NUMBER.");
  }
  std::string advice;
  for (const std::string_view text : paragraphs) {
    if (!text.empty()) advice += Paragraph(std::string(text));
  }
  return advice;
}

std::string Advice(const v1::RecoveryPlan& plan, const RecoverOptions& options) {
  std::string advice;
  if (Has(plan, v1::GROUP_CONTINUES)) {
    advice += Paragraph(
        "Records up to COMMITTED are known to be committed; those from there up to KEPT are kept "
        "too, though some of them may never have been acknowledged. (A node that was restarted "
        "since knows only what its last checkpoint says of that.) If a lost disk is still "
        "available, start its node instead.");
  }
  if (!plan.groups().empty() && std::ranges::any_of(plan.nodes(), &v1::PlannedNode::gone)) {
    advice += Paragraph(
        "A node is taken for lost if nothing accepts connections at its address. A node that runs "
        "behind a cut network looks the same. Before you apply the plan, make sure that these "
        "nodes do not run and cannot start again, for instance by powering off their machines. "
        "Never start the lost disks afterwards: together they may still form their own majority, "
        "and would serve clients a divergent history.");
  }
  if (std::ranges::any_of(plan.nodes(), [](const auto& node) { return node.remove(); })) {
    advice += Paragraph(
        "Stop the consumers first: a group that has read beyond KEPT is moved back only if it has "
        "no members. Topics in the trash that have no majority without the removed nodes are "
        "erased.");
  }
  if (Has(plan, v1::GROUP_LOST)) {
    advice += Paragraph(
        "What is lost stays as it is, and holds up the removal of its node, until it is given up "
        "by name: --give-up TOPIC/PARTITION.");
  }
  advice += AdviceOnLosses(plan);
  if (!ChangesAnything(plan)) return advice;
  if (options.save.empty()) {
    return advice + Paragraph(
                        "Nothing was changed. Write the plan to a file with --save FILE, then "
                        "carry it out with --apply FILE.");
  }
  return advice + "\nNothing was changed. To carry out exactly this: jangada recover --apply " +
         options.save + "\n";
}

std::string Shown(const v1::RecoveryPlan& plan, const RecoverOptions& options,
                  const std::string& revived_access, bool color) {
  const std::string untouched = Grouped(plan.untouched_partitions());
  const std::string losses = plan.losses().empty() ? "" : LossTable(plan, color);
  if (plan.groups().empty() && !losses.empty()) return losses + Advice(plan, options);
  if (plan.groups().empty()) {
    return "nothing needs to be recovered: a majority of every partition's replicas answers, " +
           untouched + " of " + untouched + "\n";
  }
  return "cluster              " + plan.cluster_id() + "\nnodes that answer    " +
         NodesText(plan, [](const v1::PlannedNode& node) { return !node.gone(); }) +
         "\ntaken for lost       " +
         NodesText(plan, [](const v1::PlannedNode& node) { return node.gone(); }) +
         "\nto be removed        " +
         NodesText(plan, [](const v1::PlannedNode& node) { return node.remove(); }) +
         "\nneed nothing         " + untouched + " partitions\n\n" + GroupTable(plan, color) +
         (losses.empty() ? "" : "\n" + losses) + BackupComparisonText(plan, color) +
         revived_access + Advice(plan, options);
}

struct SurveyedPlan {
  v1::RecoveryPlan plan;
  std::vector<v1::SurveyResponse> surveys;
};

/// Nodes need some seconds to notice that others have just gone.
Result<SurveyedPlan> SettledPlan(const Context& context, RecoveryCalls& calls,
                                 const RecoverOptions& options) {
  Surveyor surveyor(calls);
  const PlanOptions wishes{.give_up = options.give_up,
                           .lowest_term = LowestTerm(WallNowUs() / 1'000'000)};
  const int64_t give_up_us = NowUs() + context.timeout_ms * 1000;
  const StopSignal stop;
  for (;;) {
    // Noted first, because silent machines may take all the time, and leave the survey outdated.
    const bool is_last = NowUs() >= give_up_us;
    TRY_ASSIGN(const auto surveys, surveyor.Survey(context.connection.bootstrap));
    Result<v1::RecoveryPlan> plan = MakePlan(surveys, wishes);
    if (plan.ok()) {
      Progress progress(context.output);
      const auto checked =
          CheckCopies(&calls, &surveyor, *plan, surveys, stop, [&progress](const auto& line) {
            if (progress.Due()) progress.Show(line);
          });
      progress.Wipe();
      plan = checked.ok() ? MakePlan(*checked, wishes) : checked.error();
    }
    if (plan.ok()) return SurveyedPlan{*std::move(plan), surveys};
    if (plan.error().code != ErrorCode::kUnavailable || is_last ||
        !stop.WaitFor(kLookAtNodesEveryUs)) {
      return plan.error();
    }
  }
}

Status PlanRecovery(const Context& context, const RecoverOptions& options) {
  if (options.accept_data_loss) {
    return Error{
        ErrorCode::kInvalidArgument,
        "--accept-data-loss goes with --apply FILE; create the plan first, with --save FILE"};
  }
  RecoveryCalls calls(context.client);
  TRY_ASSIGN(SurveyedPlan settled, SettledPlan(context, calls, options));
  v1::RecoveryPlan& plan = settled.plan;
  const auto findings = WhileShowing(context, "reading the backup", [&] {
    return CompareWithBackup(calls, plan, settled.surveys, BackupCallsOf(context).working_ms);
  });
  if (findings) *plan.mutable_backup() = findings->comparison;
  if (!options.save.empty()) TRY(WritePlan(plan, options.save));
  const std::string revived_access =
      RevivedAccessText(plan, findings.value_or(BackupFindings()).revoked_access);
  if (context.output.json) std::cerr << revived_access;
  return context.output.Print(context.output.json
                                  ? PlanText(plan)
                                  : Shown(plan, options, revived_access, context.output.color));
}

std::string LastWord(const v1::RecoveryPlan& plan) {
  const bool is_damage_left =
      !std::ranges::all_of(plan.losses(), &v1::PlannedLoss::give_up) ||
      std::ranges::any_of(plan.groups(), [](const auto& one) { return one.damaged_entries() > 0; });
  const std::string word = is_damage_left
                               ? "done, but damaged entries are left: `jangada recover` lists them"
                               : "recovered";
  const auto is_removed = [](const v1::PlannedNode& node) { return node.remove(); };
  if (std::ranges::none_of(plan.nodes(), is_removed)) return word;
  return word + ". For each lost node (" + NodesText(plan, is_removed) +
         "): `jangada node add NODE`, then start it with an empty data directory; replicas are "
         "restored automatically";
}

/// For a plan that was made while the bucket did not answer. It may do so by now.
Status CompareAgain(const Context& context, v1::RecoveryPlan* plan) {
  constexpr int64_t kLongestComparisonMs = 10'000;  // the partitions are down meanwhile
  RecoveryCalls calls(context.client);
  TRY_ASSIGN(const auto surveys, Surveyor(calls).Survey(context.connection.bootstrap));
  const auto findings = WhileShowing(context, "reading the backup", [&] {
    return CompareWithBackup(calls, *plan, surveys, kLongestComparisonMs);
  });
  if (findings) *plan->mutable_backup() = findings->comparison;
  return {};
}

Status Apply(const Context& context, const RecoverOptions& options) {
  if (!options.give_up.empty() || !options.save.empty()) {
    return Error{ErrorCode::kInvalidArgument,
                 "--apply does what the plan says, no more: give --give-up and --save when you "
                 "create the plan"};
  }
  TRY_ASSIGN(v1::RecoveryPlan plan, ReadPlan(options.apply));
  if (!options.accept_data_loss) {
    if (!plan.backup().problem().empty()) TRY(CompareAgain(context, &plan));
    TRY(CheckKeepsBackedUpRecords(plan));
  }
  if (!plan.backup().problem().empty()) {
    std::cerr << "jangada: warning: the plan was not compared with the backup, which may hold "
                 "records that it gives up\n";
  }
  const std::string gone = NodesText(plan, [](const v1::PlannedNode& node) { return node.gone(); });
  const bool only_losses = plan.groups().empty() && !plan.losses().empty();
  TRY(Confirm(context,
              "carry out " + options.apply +
                  (only_losses ? ", and give up what it names for good?"
                               : ", and never start the old disks of nodes " + gone + " again?")));
  RecoveryCalls calls(context.client);
  const int64_t patience_ms = context.timeout_given ? context.timeout_ms : kUsualPatienceMs;
  Status said;
  Recoverer recoverer(plan, {.calls = calls,
                             .client = context.client,
                             .say =
                                 [&](const std::string& line) {
                                   if (!context.output.json && said.ok()) {
                                     said = context.output.Print(line + "\n");
                                   }
                                 },
                             .patience_us = patience_ms * 1000});
  const Status outcome = recoverer.Run();
  for (const std::string& warning : recoverer.warnings()) {
    std::cerr << "jangada: warning: " << Printable(warning) << "\n";
  }
  TRY(outcome);
  TRY(said);
  TRY(Answer(context, PlanText(plan), LastWord(plan)));
  if (!recoverer.leaves_clients_at_risk()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "the partitions are recovered, but clients may skip or lose records until you do "
               "what the warning says"};
}

constexpr const char* kRecoverShape = R"({
  "format": "integer", "cluster_id": "string",
  "nodes": [{"node_id": "integer", "grpc_address": "string", "disk_id": "string", "gone": "boolean", "remove": "boolean"}],
  "groups": [{"group_id": "integer", "topic": "string", "partition": "integer", "fate": "string", "node_id": "integer",
              "last?": {"index": "integer", "term": "integer"}, "term": "integer", "revision": "integer",
              "replicas": ["integer"], "log_start_offset": "integer", "committed_offset": "integer",
              "end_offset": "integer", "may_lack_records": "boolean", "damaged": "boolean",
              "damaged_entries": "integer"}],
  "untouched_partitions": "integer",
  "losses": [{"group_id": "integer", "topic": "string", "partition": "integer", "give_up": "boolean",
              "range": {"base_offset": "integer", "end_offset": "integer", "only_batches": "boolean",
                        "first_index": "integer", "last_index": "integer", "stops_replica": "boolean"}}],
  "backup?": {"url": "string", "backup_id": "string", "problem": "string",
              "only_in_backup": [{"topic": "string", "partition": "integer", "base_offset": "integer",
                                  "end_offset": "integer"}]}
})";

}  // namespace

Command RecoverRow() {
  const auto options = std::make_shared<RecoverOptions>();
  return {
      .name = "recover",
      .about = "Recover from permanently lost disks: create a plan, then apply it",
      .more =
          "Where a majority of the replicas is lost, a partition stops, because the remaining "
          "replicas cannot know what the lost ones acknowledged. This overrules that: for each "
          "such partition, and for the controller, the most up-to-date replica continues alone; "
          "then the lost nodes are removed, new ones can be admitted, and replicas are restored. "
          "Without --apply it decides nothing: it reads those copies whole and prints what is "
          "left, up to where that is known "
          "to be committed, and what is at risk. It also lists the damaged entries of which no "
          "replica has a sound copy, and the records that only the cluster's backup still holds. "
          "Name every node that still runs with -b, or one "
          "that knows the others. Never start a lost disk again afterwards: together they may "
          "still form their own majority, and would serve clients a divergent history.",
      .options =
          {{.names = "--give-up",
            .value = "TOPIC/PARTITION",
            .target = &options->give_up,
            .help = "Let a partition of which nothing is left restart empty, or give up the "
                    "entries of one that have no sound copy; a topic without a "
                    "number: all of its partitions. May be repeated",
            .comma_separated = true},
           {.names = "--save",
            .value = "FILE",
            .target = &options->save,
            .help = "Write the plan there, as JSON",
            .completion = Completion::kFiles},
           {.names = "--apply",
            .value = "FILE",
            .target = &options->apply,
            .help =
                "Carry out the plan of this file. Refused if a node that it lists as lost answers, "
                "or anything else is not as it was; may be repeated after an interruption",
            .completion = Completion::kFiles},
           {.names = "--accept-data-loss",
            .target = &options->accept_data_loss,
            .help = "With --apply: carry out a plan that gives up records which the backup holds"}},
      .examples = {{"What can be saved?", "jangada recover --save plan.json"},
                   {"Save it", "jangada recover --apply plan.json"},
                   {"The only replica of a partition is gone",
                    "jangada recover --give-up events/3 --save plan.json"}},
      .json = kRecoverShape,
      .also = {"rescue", "repair", "force", "salvage"},
      .run = [options](const Context& context) {
        return options->apply.empty() ? PlanRecovery(context, *options) : Apply(context, *options);
      }};
}

}  // namespace jangada::client
