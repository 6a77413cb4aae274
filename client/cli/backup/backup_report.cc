#include "client/cli/backup/backup_report.h"

#include <algorithm>

#include "base/printable.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using json::Json;
using Described = v1::DescribeBackupResponse;

constexpr size_t kLabelWidth = 16;

std::string StateName(Described::State state) {
  switch (state) {
    case Described::OFF: return "off";
    case Described::NOT_BEGUN: return "not-begun";
    case Described::RUNNING: return "running";
    case Described::RESTORING: return "restoring";
    case Described::READ_ONLY: return "read-only";
    default: return "unknown";
  }
}

Json DateOrNull(int64_t date_ms) { return date_ms > 0 ? Json(date_ms) : Json(); }

/// Nodes' clocks differ, so a date may lie a little ahead.
int64_t AgeMs(const Described& backup, int64_t date_ms) {
  return std::max<int64_t>(0, backup.now_ms() - date_ms);
}

std::string AgeText(const Described& backup, int64_t date_ms) {
  return DurationText((AgeMs(backup, date_ms) + 999) / 1000 * 1000);
}

std::string AgeSentence(const Described& backup) {
  if (backup.complete_ms() > 0) return AgeText(backup, backup.complete_ms()) + " old";
  if (backup.incomplete_partitions() == 0) return "not dated yet";
  return "not dated, because of " + Counted(backup.incomplete_partitions(), "partition") +
         " without a leader that has caught up with the bucket";
}

/// Chunks alone would be nothing during a quiet cluster's first hour.
std::string Holdings(const Described& backup) {
  return BytesText(backup.bucket_bytes()) + " in chunks, " + BytesText(backup.pending_bytes()) +
         " in tails or still to upload";
}

std::string StateSentence(const Described& backup) {
  switch (backup.state()) {
    case Described::OFF: return "off: the node that was asked has no object_storage.url";
    case Described::NOT_BEGUN:
      return std::ranges::all_of(backup.nodes(),
                                 [](const auto& node) { return node.problem().empty(); })
                 ? "not begun: it begins with the first topic"
                 : "not begun: `jangada bucket status` says why";
    case Described::RESTORING:
      return "restoring: " + Grouped(backup.restored_partitions()) + " of " +
             Counted(backup.partitions(), "partition") + " serve";
    case Described::READ_ONLY:
      return "read-only: nothing is backed up until `jangada bucket take-over`";
    default: return StateName(backup.state());
  }
}

std::string NodeTable(const Described& backup, bool color) {
  Table table({"NODE", "UPLOADS", "AGE", "PARTITIONS", "TIERED", "STORED", "PENDING", "PROBLEM"});
  for (const v1::NodeBackup& node : backup.nodes()) {
    const std::string& problem = node.problem().empty() ? node.probe_failure() : node.problem();
    table.Add({node.node(), node.uploads() ? "yes" : "no",
               node.complete_ms() > 0 ? AgeText(backup, node.complete_ms()) : "", node.partitions(),
               node.tiered_partitions(), BytesText(node.bucket_bytes()),
               BytesText(node.pending_bytes()), Table::Cell(problem, Tone::kBad)});
  }
  return table.ToString(color);
}

/// Of the node that swept last; null: none has since it started.
const v1::Verification* LastSweep(const Described& backup) {
  const v1::Verification* last = nullptr;
  for (const v1::NodeBackup& node : backup.nodes()) {
    if (node.last_sweep().ended_ms() > (last == nullptr ? 0 : last->ended_ms())) {
      last = &node.last_sweep();
    }
  }
  return last;
}

std::string SweepSentence(const v1::Verification& sweep) {
  const std::string when = TimeText(sweep.ended_ms()) + ": ";
  if (!sweep.error().empty()) return when + "ended early: " + sweep.error();
  return when + Counted(sweep.objects(), "object") + ", " + Grouped(sweep.deleted_objects()) +
         " deleted, " + Counted(sweep.fault_count(), "fault") +
         (sweep.fault_count() > 0 ? "; `jangada bucket verify` names them" : "");
}

Json NodeJson(const v1::NodeBackup& node) {
  const v1::NodeBackup::Requests& requests = node.requests();
  return {{"node", node.node()},
          {"url", json::TextOrNull(node.url())},
          {"problem", json::TextOrNull(node.problem())},
          {"probe_failure", json::TextOrNull(node.probe_failure())},
          {"uploads", node.uploads()},
          {"complete_ms", DateOrNull(node.complete_ms())},
          {"partitions", node.partitions()},
          {"incomplete_partitions", node.incomplete_partitions()},
          {"tiered_partitions", node.tiered_partitions()},
          {"waiting_compactions", node.waiting_compactions()},
          {"bucket_bytes", node.bucket_bytes()},
          {"pending_bytes", node.pending_bytes()},
          {"missed_records", node.missed_records()},
          {"requests",
           {{"puts", requests.puts()},
            {"gets", requests.gets()},
            {"lists", requests.lists()},
            {"deletes", requests.deletes()},
            {"failures", requests.failures()},
            {"uploaded_bytes", requests.uploaded_bytes()},
            {"downloaded_bytes", requests.downloaded_bytes()}}}};
}

bool HasOffsets(const v1::Verification::Fault& fault) {
  return !fault.topic().empty() && fault.base_offset() < fault.end_offset();
}

std::string FaultTable(const v1::Verification& verification, bool color) {
  Table table({"PARTITION", "FIRST", "LAST", "OBJECT", "FAULT"});
  for (const v1::Verification::Fault& fault : verification.faults()) {
    table.Add({fault.topic().empty() ? "" : fault.topic() + "/" + std::to_string(fault.partition()),
               HasOffsets(fault) ? std::to_string(fault.base_offset()) : "",
               HasOffsets(fault) ? std::to_string(fault.end_offset() - 1) : "", fault.key(),
               Table::Cell(fault.what(), Tone::kBad)});
  }
  const int64_t unlisted = verification.fault_count() - verification.faults_size();
  return table.ToString(color) + (unlisted > 0 ? "and " + Grouped(unlisted) + " more\n" : "");
}

}  // namespace

std::string LabelledLine(const std::string& label, const std::string& value) {
  std::string line = label;
  line.resize(std::max(kLabelWidth, label.size() + 1), ' ');
  return line + Printable(value) + "\n";
}

std::string BackupLine(const Described& backup) {
  const std::string url = Printable(backup.url());
  if (backup.state() != Described::RUNNING) return StateSentence(backup) + " (" + url + ")";
  return AgeSentence(backup) + ", " + Counted(backup.partitions(), "partition") + " in " + url +
         " (" + Holdings(backup) + ")";
}

Json BackupSummaryJson(const Described& backup) {
  const bool is_complete = backup.complete_ms() > 0;
  return {{"state", StateName(backup.state())},
          {"url", json::TextOrNull(backup.url())},
          {"complete_ms", DateOrNull(backup.complete_ms())},
          {"age_ms", is_complete ? Json(AgeMs(backup, backup.complete_ms())) : Json()},
          {"partitions", backup.partitions()},
          {"incomplete_partitions", backup.incomplete_partitions()},
          {"bucket_bytes", backup.bucket_bytes()},
          {"pending_bytes", backup.pending_bytes()},
          {"missed_records", backup.missed_records()}};
}

std::string BackupText(const Described& backup, bool color) {
  std::string text = LabelledLine("state", StateSentence(backup));
  if (backup.state() == Described::OFF) return text;
  text += LabelledLine("bucket", backup.url());
  if (!backup.backup_id().empty()) {
    text += LabelledLine(
        "backup", backup.backup_id() + ", generation " + std::to_string(backup.generation()));
    text +=
        LabelledLine("holds", Counted(backup.partitions(), "partition") + ": " + Holdings(backup));
  }
  if (backup.state() == Described::RUNNING) {
    const std::string until =
        backup.complete_ms() > 0 ? ", complete until " + TimeText(backup.complete_ms()) : "";
    text += LabelledLine("age", AgeSentence(backup) + until);
  }
  if (backup.missed_records() > 0) {
    text += LabelledLine("missed", Counted(backup.missed_records(), "record") +
                                       ", deleted before they were in a chunk");
  }
  if (backup.erase_ms() > backup.erased_ms()) {
    text += LabelledLine("erasing", "since " + TimeText(backup.erase_ms()));
  } else if (backup.erased_ms() > 0) {
    text += LabelledLine("erased", "all that was deleted before " + TimeText(backup.erased_ms()));
  }
  if (const v1::Verification* sweep = LastSweep(backup)) {
    text += LabelledLine("last sweep", SweepSentence(*sweep));
  }
  return text + "\n" + NodeTable(backup, color);
}

Json BackupJson(const Described& backup) {
  Json document = BackupSummaryJson(backup);
  document["backup_id"] = json::TextOrNull(backup.backup_id());
  document["generation"] = backup.generation();
  document["restored_partitions"] = backup.restored_partitions();
  document["erase_ms"] = DateOrNull(backup.erase_ms());
  document["erased_ms"] = DateOrNull(backup.erased_ms());
  if (const v1::Verification* sweep = LastSweep(backup)) {
    document["last_sweep"] = {{"ended_ms", sweep->ended_ms()},
                              {"error", json::TextOrNull(sweep->error())},
                              {"objects", sweep->objects()},
                              {"deleted_objects", sweep->deleted_objects()},
                              {"fault_count", sweep->fault_count()}};
  }
  document["nodes"] = Json::array();
  for (const v1::NodeBackup& node : backup.nodes()) document["nodes"].push_back(NodeJson(node));
  return document;
}

std::string VerificationText(const v1::Verification& verification, bool quick, bool color) {
  const std::string faults = verification.faults().empty() ? "" : FaultTable(verification, color);
  const std::string checked = quick ? "looked for " + Counted(verification.objects(), "object")
                                    : "read " + Counted(verification.objects(), "object") + ", " +
                                          BytesText(verification.bytes());
  std::string text = faults + checked + ": " + Counted(verification.fault_count(), "fault") + "\n";
  if (verification.unneeded_objects() > 0) {
    text += "the bucket also holds " + Counted(verification.unneeded_objects(), "object") +
            " of earlier moments, until object_storage.delete_delay_ms has passed\n";
  }
  if (!verification.probed()) text += std::string("not checked: ") + kUnprobed + "\n";
  return text;
}

Json VerificationJson(const v1::Verification& verification) {
  Json faults = Json::array();
  for (const v1::Verification::Fault& fault : verification.faults()) {
    faults.push_back({{"key", fault.key()},
                      {"what", fault.what()},
                      {"topic", json::TextOrNull(fault.topic())},
                      {"partition", fault.topic().empty() ? Json() : Json(fault.partition())},
                      {"base_offset", HasOffsets(fault) ? Json(fault.base_offset()) : Json()},
                      {"end_offset", HasOffsets(fault) ? Json(fault.end_offset()) : Json()}});
  }
  return {{"sound", verification.error().empty() && verification.fault_count() == 0 &&
                        verification.probe_failure().empty()},
          {"error", json::TextOrNull(verification.error())},
          {"probed", verification.probed()},
          {"probe_failure", json::TextOrNull(verification.probe_failure())},
          {"objects", verification.objects()},
          {"bytes", verification.bytes()},
          {"unneeded_objects", verification.unneeded_objects()},
          {"fault_count", verification.fault_count()},
          {"faults", faults}};
}

}  // namespace jangada::client
