// jangada mirror status, and jangada mirror offsets
#include <algorithm>
#include <memory>
#include <set>

#include "client/cli/mirror/mirror_command.h"
#include "client/cli/output/json_values.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

std::string MirrorStateOf(const mirror::MirroredTopic& topic) {
  const v1::MirrorSum& sum = topic.sum();
  if (!topic.is_mirror()) return "promoted";
  if (topic.source_cluster_id().empty()) return "demoted";
  if (sum.stopped_partitions() > 0) return "stopped";
  if (sum.silent_partitions() > 0) return "silent";
  if (sum.partitions() < topic.partitions()) return "unavailable";
  if (sum.unverified_partitions() > 0) return "unverified";
  return sum.unreported_partitions() > 0 ? "waiting" : "mirroring";
}

bool KnowsLag(const mirror::MirroredTopic& topic) {
  const v1::MirrorSum& sum = topic.sum();
  return sum.has_source() && sum.partitions() - sum.unreported_partitions() == topic.partitions();
}

/// -1: not known.
int64_t OffsetsAgeMs(const auto& sum_or_partition) {
  return sum_or_partition.has_offsets_age_ms() ? sum_or_partition.offsets_age_ms() : -1;
}

json::Json MirrorsAsJson(const v1::DescribeMirrorsResponse& mirrors) {
  json::Json topics = json::Json::array();
  json::Json partitions = json::Json::array();
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    topics.push_back(
        {{"topic", topic.name()},
         {"state", MirrorStateOf(topic)},
         {"partitions", topic.partitions()},
         {"source_cluster_id", json::TextOrNull(topic.source_cluster_id())},
         {"lag_records", json::OrNull(KnowsLag(topic) ? topic.sum().lag_records() : -1)},
         {"lag_ms", json::OrNull(KnowsLag(topic) ? topic.sum().lag_ms() : -1)},
         {"offsets_age_ms", json::OrNull(OffsetsAgeMs(topic.sum()))}});
  }
  for (const v1::MirrorPartition& one : mirrors.partitions()) {
    partitions.push_back({{"topic", one.topic()},
                          {"partition", one.partition()},
                          {"start_offset", one.start_offset()},
                          {"end_offset", one.end_offset()},
                          {"lag_records", json::OrNull(one.lag_records())},
                          {"lag_ms", json::OrNull(one.lag_ms())},
                          {"silent_ms", one.silent_ms()},
                          {"missed_offsets", one.skipped_offsets()},
                          {"needs_verify", one.needs_verify()},
                          {"stop_reason", json::TextOrNull(one.stop_reason())},
                          {"kept_end", json::OrNull(one.kept_end() > 0 ? one.kept_end() : -1)},
                          {"offsets_age_ms", json::OrNull(OffsetsAgeMs(one))}});
  }
  json::Json omissions = json::Json::array();
  for (const mirror::Omission& one : OmissionsOf(mirrors))
    omissions.push_back({{"name", one.name}, {"text", one.text}, {"is_fault", one.is_fault}});
  return {{"topics", topics}, {"partitions", partitions}, {"omissions", omissions}};
}

Status ShowMirrors(const Context& context, const MirrorOptions& options) {
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options));
  TRY_ASSIGN(v1::DescribeMirrorsResponse mirrors,
             setup.target.Describe(setup.topics, /*with_partitions=*/true));
  std::set<std::string> followed;
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    if (topic.is_mirror()) followed.insert(topic.name());
  }
  auto& partitions = *mirrors.mutable_partitions();
  partitions.erase(
      std::remove_if(partitions.begin(), partitions.end(),
                     [&followed](const auto& one) { return !followed.contains(one.topic()); }),
      partitions.end());
  if (context.output.json) return context.output.Print(json::Document(MirrorsAsJson(mirrors)));
  std::vector<std::string> omissions;
  for (const mirror::Omission& one : OmissionsOf(mirrors)) omissions.push_back(one.text);
  if (mirrors.topics().empty())
    return context.output.Print("no topic is a mirror\n" + AsList(omissions));
  Table table({"TOPIC", "STATE", "PARTITIONS", "LAG", "BEHIND", "SOURCE", "OFFSETS"});
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    const std::string state = MirrorStateOf(topic);
    const bool has_lag = KnowsLag(topic);
    const bool is_bad = topic.sum().has_source() && state != "waiting";
    const Tone tone = state == "mirroring" ? Tone::kGood : is_bad ? Tone::kBad : Tone::kPlain;
    table.Add({topic.name(),
               {state, tone},
               int64_t{topic.partitions()},
               has_lag ? std::to_string(topic.sum().lag_records()) : "",
               has_lag ? AgeText(topic.sum().lag_ms()) : "",
               topic.source_cluster_id(),
               topic.sum().has_source() ? AgeText(OffsetsAgeMs(topic.sum())) : ""});
  }
  std::vector<std::string> faults;
  for (const v1::MirrorPartition& one : partitions) {
    const std::string name = mirror::NameOf({one.topic(), one.partition()});
    if (!one.stop_reason().empty()) faults.push_back(name + " has stopped: " + one.stop_reason());
    if (one.needs_verify())
      faults.push_back(name + " may lack tombstones: run `jangada mirror verify`");
    if (one.kept_end() > 0)
      faults.push_back(mirror::KeptRecords({one.topic(), one.partition()}, one.kept_end()));
    if (one.skipped_offsets() > 0) {
      faults.push_back(name + ": the source deleted " + Counted(one.skipped_offsets(), "offset") +
                       " before the mirror came to them");
    }
  }
  const std::string lines = AsList(faults) + AsList(omissions);
  return context.output.Print(table.ToString(context.output.color) +
                              (lines.empty() ? "" : "\n" + lines));
}

Status PrintOffsetsForKafka(const Context& context, const MirrorOptions& options,
                            const std::string& group) {
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options));
  TRY_ASSIGN(const auto offsets, context.client.CommittedOffsets(group, context.timeout_ms));
  TRY_ASSIGN(const auto mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/false));
  std::set<std::string> mirrored;
  for (const mirror::MirroredTopic& topic : mirrors.topics()) mirrored.insert(topic.name());
  std::string lines;
  for (const auto& [where, offset] : offsets) {
    if (!mirrored.contains(where.topic)) continue;
    lines +=
        where.topic + "," + std::to_string(where.partition) + "," + std::to_string(offset) + "\n";
  }
  if (!lines.empty()) return context.output.Print(lines);
  return Error{ErrorCode::kNotFound, "group '" + group + "' has no offset in a mirrored topic"};
}

}  // namespace

Command MirrorStatusRow() {
  const auto options = std::make_shared<MirrorOptions>(MirrorOptions{.source = {}, .topics = ".*"});
  return {
      .name = "status",
      .about = "Show how far the mirrors are behind their source, in records and in time",
      .more =
          "A topic is mirroring, waiting (for the first report to a new leader), stopped (a line "
          "below says why), silent (no process has reported "
          "for 45 s), unverified, unavailable (a partition has no leader), demoted or promoted. "
          "OFFSETS is the age of the groups' offsets. The last lines name the topics, settings and "
          "groups that are selected and not copied.",
      .options = {TopicsOption(options.get()), ExcludeOption(options.get())},
      .examples = {{"All mirrors", "jangada mirror status"}},
      .json = R"({"topics": [{"topic": "string", "state": "string", "partitions": "integer",
   "source_cluster_id": "string|null", "lag_records": "integer|null", "lag_ms": "integer|null",
   "offsets_age_ms": "integer|null"}],
 "partitions": [{"topic": "string", "partition": "integer", "start_offset": "integer",
   "end_offset": "integer", "lag_records": "integer|null", "lag_ms": "integer|null",
   "silent_ms": "integer", "missed_offsets": "integer", "needs_verify": "boolean",
   "stop_reason": "string|null", "kept_end": "integer|null", "offsets_age_ms": "integer|null"}],
 "omissions": [{"name": "string", "text": "string", "is_fault": "boolean"}]})",
      .also = {"list", "lag", "describe"},
      .run = [options](const Context& context) { return ShowMirrors(context, *options); }};
}

Command MirrorOffsetsRow() {
  const auto options = std::make_shared<MirrorOptions>(MirrorOptions{.source = {}, .topics = ".*"});
  const auto group = std::make_shared<std::string>();
  return {.name = "offsets",
          .about = "Print a group's offsets in mirrored topics, to take the group back to Kafka",
          .more =
              "The lines are for kafka-consumer-groups.sh --group GROUP --reset-offsets "
              "--from-file FILE "
              "--execute. They fit Kafka's log only until the first record is produced here.",
          .arguments = {{.names = "GROUP",
                         .target = group.get(),
                         .help = "The consumer group",
                         .required = true}},
          .options = {TopicsOption(options.get()), ExcludeOption(options.get())},
          .examples = {{"For Kafka's tool", "jangada mirror offsets billing >billing.csv"}},
          .run = [options, group](const Context& context) {
            return PrintOffsetsForKafka(context, *options, *group);
          }};
}

}  // namespace jangada::client
