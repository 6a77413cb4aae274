// jangada status: one line for each cause of trouble, the worst first.
#include <nlohmann/json.hpp>

#include "base/printable.h"
#include "client/cli/backup/backup_report.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/cli/status/status_inquiry.h"

namespace jangada::client {
namespace {

using Json = nlohmann::ordered_json;

Table::Cell LabelOf(const v1::Cause& cause) {
  switch (cause.severity()) {
    case v1::Cause::CRITICAL: return {"critical", Tone::kBad};
    case v1::Cause::NOTICE: return {"notice", Tone::kHeading};
    default: return {"warning", Tone::kWarning};
  }
}

std::string AsText(const InquiredStatus& inquired, bool color) {
  const v1::GetStatusResponse& status = inquired.causes;
  std::string text;
  for (const v1::Cause& cause : status.causes()) {
    const Table::Cell label = LabelOf(cause);
    text += (color ? Colored(label.text, label.tone) : label.text) + ": " +
            Printable(cause.text()) + "\n";
  }
  if (inquired.backup) text += "backup: " + BackupLine(*inquired.backup) + "\n";
  const bool green = color && status.healthy();
  return text + (green ? Colored(status.summary(), Tone::kGood) : status.summary()) + "\n";
}

Json AsJson(const v1::Cause& cause) {
  return {{"kind", cause.kind()},
          {"severity", LabelOf(cause).text},
          {"text", cause.text()},
          {"what", cause.what()},
          {"impact", cause.impact().empty() ? Json() : Json(cause.impact())},
          {"next", cause.next()},
          {"since", cause.has_since_ms() ? Json(TimeText(cause.since_ms())) : Json()},
          {"nodes", std::vector<int32_t>(cause.node_ids().begin(), cause.node_ids().end())},
          {"partitions", cause.partitions()}};
}

std::string AsJson(const InquiredStatus& inquired) {
  const v1::GetStatusResponse& status = inquired.causes;
  const auto node_or_null = [](int32_t node) { return node == 0 ? Json() : Json(node); };
  Json document{{"healthy", status.healthy()},
                {"summary", status.summary()},
                {"causes", Json::array()},
                {"cluster_id", status.cluster_id().empty() ? Json() : Json(status.cluster_id())},
                {"answered_by", node_or_null(status.answered_by())},
                {"controller", node_or_null(status.controller())},
                {"nodes", Json::array()}};
  for (const v1::Cause& cause : status.causes()) document["causes"].push_back(AsJson(cause));
  for (const v1::NodeSummary& node : status.nodes()) {
    document["nodes"].push_back(
        {{"node", node.node_id()},
         {"up", node.up()},
         {"leads", node.leaders()},
         {"replicas", node.replicas()},
         {"scrubbed_at_ms", node.scrubbed_at_ms() > 0 ? Json(node.scrubbed_at_ms()) : Json()},
         {"erased_before_ms", node.erased_before_ms() > 0 ? Json(node.erased_before_ms()) : Json()},
         {"repaired_entries", node.repaired_entries()}});
  }
  if (status.has_partitions()) {
    const v1::PartitionCounts& counts = status.partitions();
    document["partitions"] = {
        {"total", counts.total()},         {"without_leader", counts.without_leader()},
        {"read_only", counts.read_only()}, {"short_of_replicas", counts.short_of_replicas()},
        {"at_risk", counts.at_risk()},     {"moving", counts.moving()}};
  }
  if (inquired.backup) document["backup"] = BackupSummaryJson(*inquired.backup);
  return document.dump(2, ' ', false, Json::error_handler_t::replace) + "\n";
}

Status ShowCauses(const Context& context) {
  TRY_ASSIGN(const InquiredStatus inquired, InquireStatus(context.client, context.timeout_ms));
  const v1::GetStatusResponse& status = inquired.causes;
  TRY(context.output.Print(context.output.json ? AsJson(inquired)
                                               : AsText(inquired, context.output.color)));
  if (status.causes().empty() || status.causes(0).severity() != v1::Cause::CRITICAL) return {};
  if (status.answered_by() != 0) return Error{ErrorCode::kUnavailable, status.causes(0).what()};
  return Error{ErrorCode::kUnavailable,
               "no node answers; asked: " + Joined(context.connection.bootstrap, ",") + " (" +
                   context.connection.because + ")"};
}

}  // namespace

Command CausesRow() {
  return {.name = "status",
          .about = "What is wrong, since when, and what to do: one line for each cause",
          .more =
              "The worst cause comes first and a summary last. critical: clients are refused, and "
              "the exit code is 4. warning: clients are served, with less safety or speed. notice: "
              "the cluster is healthy. Times are local. A cluster with a bucket has a line on its "
              "backup. `jangada cluster status` lists every node "
              "and every partition in trouble.",
          .examples = {{"The first check in an incident", "jangada status"}},
          .json = R"({"healthy": "boolean", "summary": "string",
 "causes": [{"kind": "string", "severity": "string", "text": "string", "what": "string",
             "impact": "string|null", "next": "string", "since": "string|null",
             "nodes": ["integer"], "partitions": "integer"}],
 "cluster_id": "string|null", "answered_by": "integer|null", "controller": "integer|null",
 "nodes": [{"node": "integer", "up": "boolean", "leads": "integer", "replicas": "integer",
            "scrubbed_at_ms": "integer|null", "erased_before_ms": "integer|null",
            "repaired_entries": "integer"}],
 "partitions?": {"total": "integer", "without_leader": "integer", "read_only": "integer",
                 "short_of_replicas": "integer", "at_risk": "integer", "moving": "integer"},
 "backup?": {"state": "string", "url": "string|null", "complete_ms": "integer|null",
             "age_ms": "integer|null", "partitions": "integer", "incomplete_partitions": "integer",
             "bucket_bytes": "integer", "pending_bytes": "integer", "missed_records": "integer"}})",
          .also = {"health", "doctor", "diagnose"},
          .run = ShowCauses};
}

}  // namespace jangada::client
