#include "client/cli/mirror/failover_losses.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <tuple>

#include "client/cli/mirror/mirror_command.h"
#include "client/cli/parser/values.h"
#include "server/cluster/topic_config.h"

namespace jangada::client {
namespace {

using Lines = std::vector<std::string>;

/// The mirrors that have a source.
struct Copies {
  std::vector<v1::MirrorPartition> partitions;
  std::map<std::string, int32_t> leaderless;  // partitions, for each of the topics
};

Copies CopiesOf(const v1::DescribeMirrorsResponse& mirrors) {
  Copies copies;
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    if (topic.is_mirror() && !topic.source_cluster_id().empty())
      copies.leaderless[topic.name()] = topic.partitions();
  }
  for (const v1::MirrorPartition& one : mirrors.partitions()) {
    if (!copies.leaderless.contains(one.topic())) continue;
    --copies.leaderless[one.topic()];
    copies.partitions.push_back(one);
  }
  return copies;
}

/// The oldest copies come first.
Lines AgesOfCopies(Copies copies) {
  Lines lines;
  for (const auto& [topic, count] : copies.leaderless) {
    if (count > 0)
      lines.push_back(topic + " has " + Counted(count, "partition") + " without a leader");
  }
  std::ranges::sort(copies.partitions, {}, [](const v1::MirrorPartition& one) {
    return std::tuple(-one.lag_ms(), std::string_view(one.topic()), one.partition());
  });
  for (const v1::MirrorPartition& one : copies.partitions) {
    // A copy without lag is at least as old as its last report.
    const int64_t age_ms =
        one.lag_ms() == 0 ? std::max(one.silent_ms(), one.complete_ago_ms()) : one.lag_ms();
    std::string line = mirror::NameOf({one.topic(), one.partition()}) + " ends at offset " +
                       std::to_string(one.end_offset());
    line += age_ms < 0 ? ", and its age is not known"
                       : ", and may lack the last " + AgeText(age_ms + 999);
    if (one.lag_records() > 0)
      line += "; it lacks at least " + Counted(one.lag_records(), "record");
    if (one.needs_verify()) line += "; it may lack tombstones";
    if (one.has_diverged_at())
      line += "; it has diverged from the source at offset " + std::to_string(one.diverged_at()) +
              " or earlier";
    lines.push_back(line);
  }
  return lines;
}

Lines AgeOfOffsets(const Copies& copies) {
  std::set<std::string> unknown;
  int64_t age_ms = -1;
  for (const auto& [topic, count] : copies.leaderless) {
    if (count > 0) unknown.insert(topic);
  }
  for (const v1::MirrorPartition& one : copies.partitions) {
    if (one.has_offsets_age_ms()) age_ms = std::max(age_ms, one.offsets_age_ms());
    if (!one.has_offsets_age_ms()) unknown.insert(one.topic());
  }
  if (age_ms < 0 && unknown.empty()) return {};
  if (age_ms < 0) {
    return {
        "the age of the groups' offsets is not known; groups, topics and partitions may be "
        "missing"};
  }
  Lines lines = {"the groups' offsets are up to " + AgeText(age_ms + 999) +
                 " old; newer groups, topics and partitions may be missing"};
  for (const std::string& topic : unknown)
    lines.push_back("the age of the groups' offsets in " + topic + " is not known");
  return lines;
}

/// The process may have ended with its source.
Lines LastOmissions(const v1::DescribeMirrorsResponse& mirrors, const Copies& copies) {
  int64_t silent_ms = 0;
  for (const v1::MirrorPartition& one : copies.partitions)
    silent_ms = std::max(silent_ms, one.silent_ms());
  Lines lines;
  for (const mirror::Omission& omission : OmissionsOf(mirrors, silent_ms))
    lines.push_back(omission.text);
  return lines;
}

/// Retention is off in a mirror, and a copy may lack the retention of its source.
Result<Lines> ExpiredRecords(const mirror::Target& target,
                             const v1::DescribeMirrorsResponse& mirrors) {
  TRY_ASSIGN(const TopicsView view, target.client.DescribeTopics({}, target.timeout_ms));
  std::map<std::string, int64_t> retention_ms;
  const int64_t now_ms = target.DateMs();
  for (const TopicView& topic : view.topics) {
    const auto config = server::ParseTopicConfig(server::ValidOverrides(topic.configs));
    if (topic.is_mirror && config.ok() && config->retention_ms >= 0 &&
        config->retention_ms < now_ms)
      retention_ms[topic.name] = config->retention_ms;
  }
  std::vector<const v1::MirrorPartition*> asked;
  std::vector<OffsetQuery> queries;
  for (const v1::MirrorPartition& one : mirrors.partitions()) {
    if (!retention_ms.contains(one.topic())) continue;
    asked.push_back(&one);
    queries.push_back({{one.topic(), one.partition()},
                       OffsetQuery::At::kTimestamp,
                       now_ms - retention_ms[one.topic()]});
  }
  if (queries.empty()) return Lines();
  TRY_ASSIGN(const auto first_kept, target.client.ListOffsets(queries, target.timeout_ms));
  std::map<std::string, int64_t> expired;
  for (size_t i = 0; i < asked.size(); ++i) {
    const OffsetAnswer& kept = first_kept[i];
    const int64_t end = kept.offset < 0 ? asked[i]->records_end_offset() : kept.offset;
    if (end <= asked[i]->start_offset()) continue;
    // The offsets before it may be a gap.
    const OffsetQuery oldest{queries[i].where, OffsetQuery::At::kTimestamp, 0};
    TRY_ASSIGN(const auto first, target.client.ListOffsets({oldest}, target.timeout_ms));
    if (first.front().offset >= 0 && first.front().offset < end)
      expired[asked[i]->topic()] += end - first.front().offset;
  }
  Lines lines;
  for (const auto& [topic, count] : expired) {
    std::string& line =
        lines.emplace_back("retention will delete about " + Counted(count, "record"));
    line += " of " + topic + ", which are older than " + DurationText(retention_ms[topic]);
    line += "; to keep them, first run: jangada topic alter " + topic + " --set retention.ms=-1";
  }
  return lines;
}

}  // namespace

std::vector<Lines> FailoverLosses(const mirror::Target& target,
                                  const v1::DescribeMirrorsResponse& mirrors) {
  const Copies copies = CopiesOf(mirrors);
  const Result<Lines> expired = ExpiredRecords(target, mirrors);
  return {AgesOfCopies(copies), AgeOfOffsets(copies), LastOmissions(mirrors, copies),
          expired.ok()
              ? *expired
              : Lines{"what retention will delete is not known: " + expired.error().message}};
}

}  // namespace jangada::client
