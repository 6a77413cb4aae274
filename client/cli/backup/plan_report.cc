#include "client/cli/backup/plan_report.h"

#include <vector>

#include "base/printable.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/help.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

constexpr size_t kParagraphWidth = 100;

std::string DateText(int64_t date_ms) {
  return date_ms > 0 ? TimeText(date_ms) : "an unknown time";
}

std::string PlanParagraph(const std::string& text) {
  return "\n" + Wrapped(Printable(text), 0, kParagraphWidth) + "\n";
}

std::string Heading(const v1::RestorePlan& plan) {
  return LabelledLine("bucket", plan.url()) +
         LabelledLine("backup",
                      plan.backup_id() + ", generation " + std::to_string(plan.generation())) +
         LabelledLine("of cluster", plan.source_cluster_id()) +
         LabelledLine("last written", DateText(plan.owner_wrote_ms())) +
         LabelledLine("moment", plan.goes_back() ? TimeText(plan.until_ms()) : "the newest") +
         LabelledLine("complete until", DateText(plan.complete_ms())) +
         LabelledLine("also restores",
                      Joined({Counted(plan.groups(), "group"), Counted(plan.queues(), "queue"),
                              Counted(plan.users(), "user"), Counted(plan.acls(), "ACL"),
                              Counted(plan.quotas(), "quota")},
                             ", "));
}

std::string NotesOn(const v1::RestorePlan::Topic& topic) {
  std::vector<std::string> notes;
  if (topic.in_trash()) notes.emplace_back("in the trash");
  if (topic.compacted()) notes.emplace_back("compacted: serves once it is downloaded");
  if (topic.replication_factor() != topic.former_replication_factor()) {
    notes.push_back("had " + Counted(topic.former_replication_factor(), "replica"));
  }
  return Joined(notes, "; ");
}

std::string TopicTable(const v1::RestorePlan& plan, bool color) {
  Table table({"TOPIC", "PARTITIONS", "REPLICAS", "OFFSETS", "SIZE", "NOTE"});
  for (const v1::RestorePlan::Topic& topic : plan.topics()) {
    int64_t offsets = 0;
    for (const v1::RestorePlan::Partition& partition : topic.partitions()) {
      offsets += partition.end_offset() - partition.log_start_offset();
    }
    table.Add({topic.name(), topic.partitions_size(), topic.replication_factor(), offsets,
               BytesText(topic.bytes()), NotesOn(topic)});
  }
  return table.rows() == 0 ? "\nThe backup has no topic at that moment.\n"
                           : "\n" + table.ToString(color);
}

std::string MissingTable(const v1::RestorePlan& plan, bool color) {
  Table table({"PARTITION", "FIRST", "NEXT", "COMPLETE UNTIL", "MISSING"});
  for (const v1::RestorePlan::Topic& topic : plan.topics()) {
    for (const v1::RestorePlan::Partition& partition : topic.partitions()) {
      if (partition.missing().empty()) continue;
      table.Add({topic.name() + "/" + std::to_string(partition.partition()),
                 partition.log_start_offset(), partition.end_offset(),
                 partition.complete_ms() > 0 ? TimeText(partition.complete_ms()) : "",
                 Table::Cell(partition.missing(), Tone::kBad)});
    }
  }
  if (table.rows() == 0) return "";
  return "\nThese partitions lack more than their last seconds:\n\n" + table.ToString(color);
}

std::string Transactions(const v1::RestorePlan& plan) {
  std::string text;
  if (plan.aborted_transactions() > 0) {
    text = "The restore aborts " + Counted(plan.aborted_transactions(), "committed transaction") +
           " of which the bucket lacks a part or the input. ";
  }
  text += plan.tears().empty()
              ? "Each transaction is restored whole, with its offsets, or not at all."
              : "Some transactions may be torn: committed in some partitions, and "
                "aborted or missing in others.";
  text = PlanParagraph(text);
  for (const std::string& tear : plan.tears()) text += PlanParagraph("Warning: " + tear);
  return text;
}

std::string Repeats(const v1::RestorePlan& plan, bool color) {
  if (plan.groups() == 0 && plan.queues() == 0 && plan.repeats().empty()) return "";
  std::string text = PlanParagraph("Groups and queues may repeat the work that they did after " +
                                   DateText(plan.repeats_from_ms()) + ".");
  Table table({"KIND", "NAME", "REPEATS FROM", "CAUSE"});
  for (const v1::RestorePlan::Repeat& repeat : plan.repeats()) {
    table.Add({repeat.kind(), repeat.name(), DateText(repeat.from_ms()), repeat.cause()});
  }
  if (table.rows() > 0) text += "\nThese repeat more than seconds:\n\n" + table.ToString(color);
  if (plan.earlier_positions_ms() == 0) return text;
  return text +
         PlanParagraph(
             "Warning: at the time that --positions has chosen, groups and queues skip the work "
             "whose results are missing from the backup. Without that option they resume at " +
             DateText(plan.earlier_positions_ms()) + ", and skip nothing.");
}

std::string Losses(const v1::RestorePlan& plan, bool color) {
  return PlanParagraph(std::string(plan.goes_back() ? "All that came later is lost"
                                                    : "The last seconds are lost") +
                       ": records and commits that were acknowledged after " +
                       DateText(plan.complete_ms()) +
                       " may be missing, and new records get their offsets again.") +
         Transactions(plan) + Repeats(plan, color);
}

std::string Preparations() {
  return PlanParagraph(
      "Before applications reach the restored cluster, stop all consumers and transactional "
      "producers, and delete the state.dir of each Kafka Streams instance. Their positions and "
      "local state may hold work that the restore gives up.");
}

std::string NextStep(const v1::RestorePlan& plan, const std::string& saved_as) {
  const std::string effect = PlanParagraph(
      plan.goes_back()
          ? "Applying this plan is a rehearsal: the cluster reads the backup and writes nothing to "
            "the bucket. With --take-over it owns the backup instead, and continues it from that "
            "moment."
          : "Applying this plan takes the backup over: the cluster that wrote it can no longer "
            "upload. With --rehearse this cluster only reads the backup.");
  if (saved_as.empty()) {
    return effect + PlanParagraph(
                        "Nothing was changed. Write the plan to a file with --save FILE, "
                        "then carry it out with --apply FILE.");
  }
  return effect + "\nNothing was changed. To carry it out: jangada cluster restore --apply " +
         Printable(saved_as) + "\n";
}

}  // namespace

std::string RestorePlanText(const v1::RestorePlan& plan, const std::string& saved_as, bool color) {
  std::string text = Heading(plan) + TopicTable(plan, color) + MissingTable(plan, color);
  for (const std::string& warning : plan.warnings()) text += PlanParagraph("Warning: " + warning);
  return text + Losses(plan, color) + Preparations() + NextStep(plan, saved_as);
}

}  // namespace jangada::client
