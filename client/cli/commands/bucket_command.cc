// jangada bucket status | verify | erase | take-over
#include "client/cli/commands/bucket_command.h"

#include <memory>
#include <string>

#include "base/printable.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/backup/backup_wait.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/sentences.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtVerificationEveryUs = 100'000;

/// kFailedPrecondition: the cluster has none.
Result<std::string> BucketUrl(const Context& context) {
  TRY_ASSIGN(const v1::DescribeBackupResponse backup, BackupCallsOf(context).Describe());
  if (backup.state() != v1::DescribeBackupResponse::OFF) return Printable(backup.url());
  return Error{ErrorCode::kFailedPrecondition,
               "the cluster has no bucket; set object_storage.url on its nodes"};
}

// ---- status ----

Status ShowBackup(const Context& context) {
  TRY_ASSIGN(const v1::DescribeBackupResponse backup, BackupCallsOf(context).Describe());
  return context.output.Print(context.output.json ? json::Document(BackupJson(backup))
                                                  : BackupText(backup, context.output.color));
}

Command BucketStatusRow() {
  return {
      .name = "status",
      .about =
          "The backup's age (the recovery point, RPO), what the bucket holds, and why uploads are "
          "stalled",
      .more =
          "The bucket has every record that was acknowledged longer ago than the backup's "
          "age. Each node uploads the partitions that it leads. STORED counts their chunks, "
          "and PENDING the bytes that are in no chunk yet, although a tail may hold them. The "
          "state is off, not-begun, running, restoring or read-only. It sends no request to "
          "the bucket.",
      .examples = {{"How much would a restore lose now?", "jangada bucket status"}},
      .json =
          R"({"state": "string", "url": "string|null", "complete_ms": "integer|null", "age_ms": "integer|null",
 "partitions": "integer", "incomplete_partitions": "integer", "bucket_bytes": "integer",
 "pending_bytes": "integer", "missed_records": "integer", "backup_id": "string|null",
 "generation": "integer", "restored_partitions": "integer", "erase_ms": "integer|null",
 "erased_ms": "integer|null",
 "last_sweep?": {"ended_ms": "integer", "error": "string|null", "objects": "integer",
                 "deleted_objects": "integer", "fault_count": "integer"},
 "nodes": [{"node": "integer", "url": "string|null", "problem": "string|null",
            "probe_failure": "string|null", "uploads": "boolean",
            "complete_ms": "integer|null", "partitions": "integer", "incomplete_partitions": "integer",
            "tiered_partitions": "integer", "waiting_compactions": "integer", "bucket_bytes": "integer",
            "pending_bytes": "integer", "missed_records": "integer",
            "requests": {"puts": "integer", "gets": "integer", "lists": "integer", "deletes": "integer",
                         "failures": "integer", "uploaded_bytes": "integer",
                         "downloaded_bytes": "integer"}}]})",
      .also = {"describe", "show", "info", "list"},
      .run = ShowBackup};
}

// ---- verify ----

/// Returns the node's verification once none runs there.
Result<v1::Verification> AwaitVerification(const Context& context, const std::string& node,
                                           const StopSignal& stop) {
  Progress progress(context.output);
  do {
    TRY_ASSIGN(v1::Verification check, BackupCallsOf(context).Verify(node, {}));
    if (check.began_ms() == 0 || check.ended_ms() > 0) return check;
    if (!progress.Due()) continue;
    progress.Show(ProgressBar(check.bytes(), check.total_bytes()) + " " + BytesText(check.bytes()) +
                  " of " + BytesText(check.total_bytes()) + ", " +
                  Counted(check.fault_count(), "fault"));
  } while (stop.WaitFor(kLookAtVerificationEveryUs));
  return Error{ErrorCode::kInternal, "stopped waiting; the node goes on verifying"};
}

Error DamagedBackup(const BackupCalls& calls) {
  const Result<v1::DescribeBackupResponse> backup = calls.Describe();
  const bool owns = backup.ok() && backup->state() == v1::DescribeBackupResponse::RUNNING;
  return {ErrorCode::kFailedPrecondition,
          owns ? "the backup is damaged. The cluster now uploads again what its disks still hold; "
                 "verify again in a minute. Put other objects back from a copy, or give their "
                 "records up with `jangada topic trim`"
               : "the backup is damaged; put those objects back from a copy, or verify it at the "
                 "cluster that owns it, which then uploads them again"};
}

Status VerifyBucket(const Context& context, bool quick) {
  const BackupCalls calls = BackupCallsOf(context);
  TRY_ASSIGN(const std::string node, calls.FindVerifier());
  const StopSignal stop;
  // One that runs already may be a quick one, or have passed an object that was damaged since.
  TRY(AwaitVerification(context, node, stop));
  v1::VerifyBackupRequest request;
  request.set_start(true);
  request.set_quick(quick);
  TRY_ASSIGN(const v1::Verification started, calls.Verify(node, request));
  TRY_ASSIGN(const v1::Verification ended, AwaitVerification(context, node, stop));
  if (ended.began_ms() != started.began_ms()) {
    return Error{
        ErrorCode::kUnavailable,
        "node " + node + " restarted or began another check meanwhile; run the command again"};
  }
  if (context.output.json) {
    TRY(context.output.Print(json::Document(VerificationJson(ended))));
  } else if (ended.error().empty() || ended.fault_count() > 0) {
    TRY(context.output.Print(VerificationText(ended, quick, context.output.color)));
  }
  if (ended.fault_count() > 0) return DamagedBackup(calls);
  if (!ended.probe_failure().empty()) {
    return Error{ErrorCode::kFailedPrecondition,
                 "a restore would be refused: " + Sentence(ended.probe_failure())};
  }
  if (ended.error().empty()) return {};
  return Error{ErrorCode::kUnavailable, "the check ended early: " + Sentence(ended.error())};
}

Command BucketVerifyRow() {
  const auto quick = std::make_shared<bool>(false);
  return {
      .name = "verify",
      .about = "Check that the bucket holds all that a restore needs",
      .more =
          "One node downloads every object that a restore of the newest moment needs, and "
          "checks its checksums. Each missing or damaged object is listed with its "
          "partition and offsets, and the cluster uploads again what it still has. A cluster "
          "that owns the backup also probes the store with a small object, as a restore does. "
          "Exits with 5 if there are faults or the store fails the probe, and with 4 if the check "
          "could not be completed.",
      .options = {{.names = "--quick",
                   .target = quick.get(),
                   .help = "Only check that each object exists with its size; read no records"}},
      .examples = {{"Read the whole backup", "jangada bucket verify"},
                   {"Look only for missing objects", "jangada bucket verify --quick"}},
      .json =
          R"({"sound": "boolean", "error": "string|null", "objects": "integer", "bytes": "integer",
 "probed": "boolean", "probe_failure": "string|null", "unneeded_objects": "integer", "fault_count": "integer",
 "faults": [{"key": "string", "what": "string", "topic": "string|null", "partition": "integer|null",
             "base_offset": "integer|null", "end_offset": "integer|null"}]})",
      .also = {"check", "scrub", "fsck"},
      .run = [quick](const Context& context) { return VerifyBucket(context, *quick); }};
}

// ---- erase ----

Status ConfirmAndEraseBucket(const Context& context) {
  TRY(ConfirmBucketErasure(context));
  TRY_ASSIGN(const int64_t erased_ms, EraseBucket(context));
  return Answer(context, json::Document({{"erased_ms", erased_ms}}),
                "the bucket holds nothing that was deleted before " + TimeText(erased_ms) +
                    ", and no restore can go back further");
}

Command BucketEraseRow() {
  return {.name = "erase",
          .about = "Remove deleted records from the bucket now, and with them all earlier moments",
          .more =
              "Purged, trimmed, expired and compacted records leave the bucket by themselves "
              "within object_storage.erase_within_hours; this does it now, and waits. Afterwards "
              "`jangada cluster restore --until` cannot go back to an earlier moment. It deletes "
              "no record that can still be read, and no topic in the trash. In a full bucket it "
              "first deletes the chunks of purged topics, which needs no upload. A bucket with "
              "versioning keeps what is deleted. Asks first, or needs --yes. "
              "`jangada node erase` does the same for the nodes' disks.",
          .examples = {{"After a topic with personal data was purged", "jangada bucket erase"}},
          .json = R"({"erased_ms": "integer"})",
          .also = {"shred", "wipe", "sanitize"},
          .run = ConfirmAndEraseBucket};
}

// ---- take-over ----

struct TakeOverOptions {
  bool force = false;
  bool upload_again = false;
  bool no_other_cluster = false;
};

Status TakeOverBucket(const Context& context, const TakeOverOptions& options) {
  TRY_ASSIGN(const std::string url, BucketUrl(context));
  TRY(ConfirmLoss(context,
                  "make this cluster the owner of the backup in " + url +
                      ", so that no other cluster can upload to it?",
                  [&options] { return options.force; }));
  v1::TakeOverBackupRequest request;
  request.set_force(options.force);
  request.set_upload_again(options.upload_again);
  request.set_no_other_cluster(options.no_other_cluster);
  TRY_ASSIGN(const uint32_t generation, WhileShowing(context, "taking the backup over", [&] {
               return BackupCallsOf(context).TakeOver(request);
             }));
  return Answer(context, json::Document({{"generation", generation}}),
                "this cluster owns the backup, as generation " + std::to_string(generation) +
                    "; `jangada bucket status` shows when it is complete");
}

Command BucketTakeOverRow() {
  const auto options = std::make_shared<TakeOverOptions>();
  return {
      .name = "take-over",
      .about = "Make this cluster the owner of a backup that it only reads",
      .more =
          "After a rehearsal, or a restore from copied directories, a cluster reads its backup "
          "and uploads nothing. This makes it the owner, and the former owner stops "
          "uploading. Refused if that one wrote within the last minute. Asks first on a "
          "terminal. Without one, --force needs --yes.",
      .options = {{.names = "--force",
                   .target = &options->force,
                   .help = "Also if the owner wrote within the last minute, or has newer records"},
                  {.names = "--upload-again",
                   .target = &options->upload_again,
                   .help = "Upload again all that the nodes hold: the bucket is another one, or "
                           "has lost objects"},
                  {.names = "--no-other-cluster",
                   .target = &options->no_other_cluster,
                   .help = "Also on a store without conditional PUT: you vouch that no other "
                           "cluster uses the bucket"}},
      .examples = {{"Keep the cluster of a rehearsal", "jangada bucket take-over"},
                   {"After object_storage.url was changed to an empty bucket",
                    "jangada bucket take-over --upload-again"}},
      .json = R"({"generation": "integer"})",
      .also = {"takeover", "own", "promote", "adopt"},
      .run = [options](const Context& context) { return TakeOverBucket(context, *options); }};
}

}  // namespace

bool HasBucket(const Context& context) { return BucketUrl(context).ok(); }

Status ConfirmBucketErasure(const Context& context) {
  TRY_ASSIGN(const std::string url, BucketUrl(context));
  return ConfirmLoss(context,
                     "erase all deleted records from " + url +
                         ", so that no restore can go back (--until) to a moment before now?");
}

Result<int64_t> EraseBucket(const Context& context) {
  TRY_ASSIGN(const int64_t erase_ms, BackupCallsOf(context).Erase());
  const int64_t began_us = NowUs();
  const auto judge = [&](const v1::DescribeBackupResponse& backup) -> Result<BackupStep> {
    if (backup.erased_ms() >= erase_ms) return BackupStep{.done = true};
    if (backup.state() == v1::DescribeBackupResponse::READ_ONLY) {
      return Error{ErrorCode::kFailedPrecondition,
                   "another cluster has taken the backup over meanwhile; erase it from there"};
    }
    return BackupStep{.line = "erasing the bucket: " +
                              DurationText((NowUs() - began_us) / 1'000'000 * 1000)};
  };
  TRY(AwaitBackup(context, "the erasure goes on by itself: see `jangada bucket status`", judge));
  return erase_ms;
}

Command BucketCommands() {
  return {
      .name = "bucket",
      .about = "The continuous backup in a bucket; `jangada cluster restore` restores it",
      .examples = {{"How old is the backup?", "jangada bucket status"}},
      .also = {"backup", "restore", "s3", "tiering"},
      .commands = {BucketStatusRow(), BucketVerifyRow(), BucketEraseRow(), BucketTakeOverRow()}};
}

}  // namespace jangada::client
