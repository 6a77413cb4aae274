// jangada cluster restore: plans the restore of a bucket's backup into an empty cluster, and
// applies the plan.
#include <iostream>
#include <memory>
#include <string>

#include "base/invalid.h"
#include "base/printable.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/backup/backup_wait.h"
#include "client/cli/backup/plan_file.h"
#include "client/cli/backup/plan_report.h"
#include "client/cli/commands/commands.h"
#include "client/cli/input/start_position.h"
#include "client/cli/output/json_values.h"

namespace jangada::client {
namespace {

struct RestoreOptions {
  std::string backup_id;
  std::string until;
  std::string positions;
  std::string save;
  std::string apply;
  bool rehearse = false;
  bool take_over = false;
  bool force = false;
  bool no_other_cluster = false;
  bool skip_damaged = false;
};

Result<int64_t> ParseMoment(const std::string& option, const std::string& text) {
  const Result<StartPosition> position = ParseStartPosition(text);
  if (!position.ok() && text.starts_with('@')) return position.error();  // it names the right unit
  if (position.ok() && position->kind == StartPosition::Kind::kTime && position->time_ms > 0) {
    return position->time_ms;
  }
  return Invalid(option + " '" + text +
                 "' is no moment; use a time such as 2026-11-22T04:00:00Z, an age such as 15m, or "
                 "@milliseconds");
}

Status PlanRestore(const Context& context, const RestoreOptions& options) {
  if (options.rehearse || options.take_over || options.force || options.no_other_cluster ||
      options.skip_damaged) {
    return Invalid(
        "--rehearse, --take-over, --force, --no-other-cluster and --skip-damaged go with --apply "
        "FILE; create the plan first, with --save FILE");
  }
  v1::PlanRestoreRequest request;
  request.set_backup_id(std::string(Trimmed(options.backup_id)));
  if (!options.until.empty()) {
    TRY_ASSIGN(const int64_t until_ms, ParseMoment("--until", options.until));
    request.set_until_ms(until_ms);
  }
  if (!options.positions.empty()) {
    TRY_ASSIGN(const int64_t positions_ms, ParseMoment("--positions", options.positions));
    request.set_positions_ms(positions_ms);
  }
  TRY_ASSIGN(const v1::RestorePlan plan, WhileShowing(context, "reading the backup", [&] {
               return BackupCallsOf(context).PlanRestore(request);
             }));
  if (!options.save.empty()) TRY(WriteRestorePlan(plan, options.save));
  return context.output.Print(context.output.json
                                  ? RestorePlanJson(plan)
                                  : RestorePlanText(plan, options.save, context.output.color));
}

Result<BackupStep> JudgeRestore(const v1::DescribeBackupResponse& backup) {
  const bool is_restoring = backup.state() == v1::DescribeBackupResponse::RESTORING;
  return BackupStep{
      .done = backup.state() == v1::DescribeBackupResponse::RUNNING ||
              backup.state() == v1::DescribeBackupResponse::READ_ONLY,
      .reached = backup.restored_partitions(),
      .line = ProgressBar(backup.restored_partitions(), backup.partitions()) + " " +
              Grouped(backup.restored_partitions()) + " of " +
              Counted(backup.partitions(), "partition") + " serve",
      .obstacle = is_restoring ? "" : "the node that answers has not heard of the restore"};
}

std::string RestoredSentence(int32_t partitions, bool is_rehearsal) {
  const std::string restored = "restored " + Counted(partitions, "partition");
  if (!is_rehearsal) return restored + "; this cluster owns the backup now, and continues it";
  return restored +
         " as a rehearsal: this cluster backs nothing up until `jangada bucket take-over`\n"
         "not checked: " +
         kUnprobed;
}

Status ApplyRestore(const Context& context, const RestoreOptions& options) {
  if (!options.backup_id.empty() || !options.until.empty() || !options.positions.empty() ||
      !options.save.empty()) {
    return Invalid(
        "--apply does what the plan says: give --backup, --until, --positions and --save when you "
        "create the plan");
  }
  if (options.rehearse && options.take_over) {
    return Invalid("a rehearsal takes nothing over: give --rehearse or --take-over");
  }
  TRY_ASSIGN(const v1::RestorePlan plan, ReadRestorePlan(options.apply));
  v1::ApplyRestoreRequest request;
  *request.mutable_plan() = plan;
  request.mutable_plan()->clear_topics();  // the node reads them from the bucket
  request.mutable_plan()->clear_warnings();
  request.mutable_plan()->clear_repeats();
  request.set_rehearse(options.rehearse || (plan.goes_back() && !options.take_over));
  request.set_force(options.force);
  request.set_no_other_cluster(options.no_other_cluster);
  request.set_skip_damaged(options.skip_damaged);
  if (!request.rehearse()) {
    TRY(Confirm(context, "restore the backup in " + Printable(plan.url()) +
                             " and take it over, so that no other cluster can upload to it?"));
  }
  TRY(WhileShowing(context, "creating the topics",
                   [&] { return BackupCallsOf(context).ApplyRestore(request); }));
  TRY_ASSIGN(
      const v1::DescribeBackupResponse backup,
      AwaitBackup(context, "the restore goes on by itself, and the same command waits for it again",
                  JudgeRestore));
  const bool is_rehearsal = backup.state() == v1::DescribeBackupResponse::READ_ONLY;
  if (is_rehearsal && !request.rehearse()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "the cluster is restored, but only reads the backup, as after a rehearsal; run "
                 "`jangada bucket take-over`"};
  }
  if (options.skip_damaged) {
    std::cerr << "jangada: warning: where records were given up, transactions may be torn, "
                 "whatever the plan says; the nodes' logs name their offsets\n";
  }
  json::Json document = json::Json::parse(RestorePlanJson(plan));
  document["rehearsal"] = is_rehearsal;
  if (is_rehearsal) document["not_checked"] = kUnprobed;
  return Answer(context, json::Document(document),
                RestoredSentence(backup.partitions(), is_rehearsal));
}

std::vector<Option> OptionsOfRestore(RestoreOptions& options) {
  return {
      {.names = "--backup",
       .value = "ID",
       .target = &options.backup_id,
       .help = "Which backup, if the bucket holds several",
       .refuses_empty = true},
      {.names = "--until",
       .value = "TIME",
       .target = &options.until,
       .help = "Go back to this moment: 2026-11-22T04:00:00Z, a local time without the zone, an "
               "age such as 15m, or @milliseconds",
       .default_text = "the newest",
       .refuses_empty = true},
      {.names = "--positions",
       .value = "TIME",
       .target = &options.positions,
       .help =
           "Have groups and queues resume at this time. With a later time than the default they "
           "skip the work whose results are missing; the plan offers one if a partition is far "
           "behind",
       .default_text = "seconds before the end of the earliest partition",
       .refuses_empty = true},
      {.names = "--save",
       .value = "FILE",
       .target = &options.save,
       .help = "Write the plan there, as JSON",
       .completion = Completion::kFiles,
       .refuses_empty = true},
      {.names = "--apply",
       .value = "FILE",
       .target = &options.apply,
       .help = "Carry out the plan of this file, and wait until all partitions serve; may be "
               "repeated after an interruption",
       .completion = Completion::kFiles,
       .refuses_empty = true},
      {.names = "--rehearse",
       .target = &options.rehearse,
       .help = "Only read the backup, and write nothing to the bucket; the default for a plan with "
               "--until"},
      {.names = "--take-over",
       .target = &options.take_over,
       .help = "Own and continue the backup, also with a plan that goes back"},
      {.names = "--force",
       .target = &options.force,
       .help = "Take over also if the owner wrote within the last minute"},
      {.names = "--no-other-cluster",
       .target = &options.no_other_cluster,
       .help = "Take over also on a store without conditional PUT: you vouch that no other cluster "
               "uses the bucket"},
      {.names = "--skip-damaged",
       .target = &options.skip_damaged,
       .help = "Give up records that cannot be read from the bucket, which may tear transactions; "
               "otherwise their partition waits"}};
}

constexpr const char* kRestoreShape = R"({
  "url": "string", "backup_id": "string", "source_cluster_id": "string", "generation": "integer",
  "owner_generation": "integer", "owner_wrote_ms": "integer", "until_ms": "integer", "goes_back": "boolean",
  "complete_ms": "integer", "positions_ms": "integer", "repeats_from_ms": "integer", "first_term": "integer",
  "topics": [{"name": "string", "topic_id": "string", "replication_factor": "integer",
              "former_replication_factor": "integer", "compacted": "boolean", "in_trash": "boolean",
              "bytes": "integer",
              "partitions": [{"partition": "integer", "log_start_offset": "integer", "end_offset": "integer",
                              "complete_ms": "integer", "missing": "string", "may_tear": "boolean",
                              "term": "integer"}]}],
  "groups": "integer", "queues": "integer", "users": "integer", "acls": "integer", "quotas": "integer",
  "warnings": ["string"], "aborted_transactions": "integer", "tears": ["string"],
  "repeats": [{"kind": "string", "name": "string", "from_ms": "integer", "cause": "string"}],
  "earlier_positions_ms": "integer", "revoked_access": ["string"],
  "rehearsal?": "boolean", "not_checked?": "string"
})";

}  // namespace

Command RestoreRow() {
  const auto options = std::make_shared<RestoreOptions>();
  return {
      .name = "restore",
      .about = "Restore the backup in a bucket into an empty cluster: create a plan, then apply it",
      .more =
          "The cluster reads the bucket of its own object_storage.url, may have any number of "
          "nodes, and must have no topics. Without --apply nothing is changed: the plan says what "
          "comes back and what is missing. A restore brings back all topics, with their offsets, "
          "and groups, queues, users, ACLs and quotas; editing the plan's list of topics changes "
          "nothing. The last seconds are lost, and their offsets are used again. Each transaction "
          "is restored whole or not at all; the plan names any exception. --apply gives up waiting "
          "when a node's problem holds the restore up for a minute, or when no further partition "
          "serves within --timeout. It asks on a terminal before it takes the backup over; --yes "
          "answers beforehand.",
      .options = OptionsOfRestore(*options),
      .examples = {{"What would come back?", "jangada cluster restore --save plan.json"},
                   {"Restore it", "jangada cluster restore --apply plan.json"},
                   {"Try it beside the running cluster",
                    "jangada cluster restore --apply plan.json --rehearse"},
                   {"Plan a point-in-time restore, to the moment before a mistake",
                    "jangada cluster restore --until 2026-11-22T04:00:00Z --save plan.json"}},
      .json = kRestoreShape,
      .run = [options](const Context& context) {
        return options->apply.empty() ? PlanRestore(context, *options)
                                      : ApplyRestore(context, *options);
      }};
}

}  // namespace jangada::client
