// jangada mirror verify
#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "client/cli/mirror/mirror_command.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"
#include "client/mirror/verifier.h"
#include "server/cluster/mirror_steps.h"

namespace jangada::client {
namespace {

constexpr int64_t kReportIntervalMs = 5'000;
/// A mirroring process may first have to find another node.
constexpr int64_t kReportPatienceUs = 20'000'000;
constexpr int64_t kLookForReportEveryUs = 500'000;

struct VerifyReport {
  int64_t records = 0;
  int64_t lag_records = 0;
  bool has_other_records = false;
  std::vector<std::string> differences;
  size_t leaderless_topics = 0;  // each has a line among the differences
  std::vector<std::string> notes;
  json::Json partitions = json::Json::array();

  void Add(const mirror::Verified& one, const v1::MirrorPartition& copy) {
    const mirror::Comparison& found = one.comparison;
    const std::string name = mirror::NameOf(one.where);
    records += found.records;
    lag_records += one.source_end - one.range.to;
    if (found.first_difference >= 0) {
      has_other_records = true;
      differences.push_back(name + " at offset " + std::to_string(found.first_difference) + ": " +
                            found.difference);
    } else if (copy.has_diverged_at()) {
      differences.push_back(name + ": " + server::DivergedReason(copy.diverged_at()));
    } else if (!copy.stop_reason().empty() && copy.end_offset() < one.source_end) {
      differences.push_back(name + " has stopped: " + copy.stop_reason());
    }
    if (copy.kept_end() > 0) notes.push_back(mirror::KeptRecords(one.where, copy.kept_end()));
    if (copy.start_offset() > one.source_start) {
      notes.push_back(mirror::LateStart(one.where, copy.start_offset(), one.source_start));
    }
    partitions.push_back({{"topic", one.where.topic},
                          {"partition", one.where.partition},
                          {"from_offset", one.range.from},
                          {"to_offset", one.range.to},
                          {"source_end_offset", one.source_end},
                          {"records", found.records},
                          {"first_difference", json::OrNull(found.first_difference)}});
  }
};

/// By name: the mirrors that can be compared. The others are differences.
std::map<std::string, mirror::MirroredTopic> Comparable(const v1::DescribeMirrorsResponse& mirrors,
                                                        const mirror::SourceCluster& cluster,
                                                        VerifyReport& report) {
  std::map<std::string, mirror::MirroredTopic> comparable;
  std::set<std::string> here;
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    here.insert(topic.name());
    if (!topic.is_mirror() && cluster.topics.contains(topic.name()) &&
        !mirror::HasSource(topic, cluster)) {
      report.differences.push_back(topic.name() + " is not mirrored here");
    } else if (!topic.is_mirror()) {
      report.notes.push_back(topic.name() + " was promoted, and is left out");
    } else if (!mirror::HasSource(topic, cluster)) {
      report.differences.push_back(
          topic.name() + " is no mirror of a topic that the source has now, or its ACLs hide it");
    } else if (topic.partitions() != std::ssize(cluster.topics.at(topic.name()).partitions)) {
      report.differences.push_back(topic.name() +
                                   " has another number of partitions at the source");
    } else if (topic.sum().partitions() < topic.partitions()) {
      ++report.leaderless_topics;
      report.differences.push_back(topic.name() +
                                   " cannot be compared: a partition has no leader here");
    } else {
      comparable[topic.name()] = topic;
    }
  }
  for (const auto& [name, topic] : cluster.topics) {
    if (!here.contains(name)) report.differences.push_back(name + " is not mirrored here");
  }
  return comparable;
}

/// Only the settings that this cluster takes: the processes name the others.
Status CompareSettings(const mirror::Target& target, mirror::Source& source,
                       const std::map<std::string, mirror::MirroredTopic>& topics,
                       VerifyReport& report) {
  std::vector<std::string> names;
  names.reserve(topics.size());
  for (const auto& [name, topic] : topics) names.push_back(name);
  TRY_ASSIGN(const auto settings, source.SettingsOf(names));
  TRY_ASSIGN(const TopicsView view, target.client.DescribeTopics({}, target.timeout_ms));
  for (const TopicView& topic : view.topics) {
    if (!topics.contains(topic.name)) continue;
    const Result<mirror::Settings>& of_source = settings.at(topic.name);
    if (!of_source.ok() || topic.configs_hidden) {
      report.notes.push_back("the settings of " + topic.name +
                             " cannot be read, and are not compared");
      continue;
    }
    server::TopicInfo copy;
    copy.configs = topic.configs;
    for (const auto& [key, value] :
         server::SettingChanges(copy, server::SortSourceSettings(*of_source).taken)) {
      report.differences.push_back(topic.name + " has another " + key +
                                   " than the source, which has " + value.value_or("the default"));
    }
  }
  return {};
}

bool HasReportWithin(int64_t age_ms, const v1::DescribeMirrorsResponse& mirrors) {
  return std::ranges::any_of(mirrors.processes(), [age_ms](const v1::MirrorProcess& one) {
    return one.silent_ms() <= age_ms;
  });
}

/// A report is lost with the node that held it, and another node may still have an older one. While
/// a process may be running, this waits for its next report.
Status AwaitReport(const MirrorSetup& setup, int64_t patience_us,
                   v1::DescribeMirrorsResponse& mirrors) {
  const auto may_be_followed = [](const mirror::MirroredTopic& topic) {
    return topic.sum().has_source() && topic.sum().silent_partitions() < topic.sum().partitions();
  };
  const mirror::Stop never;
  const int64_t until_us = NowUs() + patience_us;
  while (!HasReportWithin(kReportIntervalMs, mirrors) &&
         std::ranges::any_of(mirrors.topics(), may_be_followed) && NowUs() < until_us) {
    never.Pause(kLookForReportEveryUs);
    TRY_ASSIGN(mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/true));
  }
  return {};
}

/// Only a mirroring process knows which groups are selected, and who owns their offsets.
void AddOmissions(const v1::DescribeMirrorsResponse& mirrors, VerifyReport& report) {
  for (const mirror::Omission& one : OmissionsOf(mirrors)) {
    std::vector<std::string>& lines = one.is_fault ? report.differences : report.notes;
    if (std::ranges::count(lines, one.text) == 0) lines.push_back(one.text);
  }
  if (!HasReportWithin(server::kMirrorSilentMs, mirrors))
    report.notes.emplace_back(
        "the groups are not checked, because no mirroring process reports on them");
}

Status PrintVerified(const Context& context, const VerifyReport& report) {
  const bool is_equal = report.differences.empty();
  std::string text = AsList(report.notes) + AsList(report.differences);
  if (is_equal) {
    text += Counted(report.records, "record") + " in " +
            Counted(std::ssize(report.partitions), "partition") +
            (report.records == 1 ? " is equal" : " are equal");
    text += report.lag_records == 0 ? "\n"
                                    : "; the source has " + Grouped(report.lag_records) +
                                          " more that are not copied yet\n";
  }
  if (context.output.json) {
    text = json::Document({{"equal", is_equal},
                           {"records", report.records},
                           {"differences", report.differences},
                           {"notes", report.notes},
                           {"partitions", report.partitions}});
  }
  TRY(context.output.Print(text));
  if (is_equal) return {};
  if (report.differences.size() == report.leaderless_topics) {
    return Error{ErrorCode::kUnavailable,
                 "not all topics could be compared; `jangada status` says why a leader is missing"};
  }
  return Error{ErrorCode::kFailedPrecondition,
               report.has_other_records
                   ? "the copy and its source differ; if the source's records are the right ones, "
                     "delete the topic here to have it copied again"
                   : "the copy and its source differ; `jangada mirror status` says what to do"};
}

/// Has the partition remember what the comparison has found.
Status StoreVerdict(const mirror::Target& target, mirror::Verifier& verifier,
                    const mirror::MirroredTopic& topic, const v1::MirrorPartition& copy,
                    const mirror::Verified& verified, VerifyReport& report) {
  const std::string name = mirror::NameOf(verified.where);
  if (const Status stored = verifier.StoreDivergence(verified, topic); !stored.ok())
    report.notes.push_back("the divergence of " + name +
                           " is not stored: " + stored.error().message);
  if (!copy.needs_verify() || verified.comparison.first_difference >= 0) return {};
  v1::ImportRequest passed;
  mirror::ImportPart& part = *passed.add_partitions() =
      mirror::ProbeOf(verified.where, topic.topic_id());
  part.set_verified_end(copy.end_offset());
  TRY_ASSIGN(const auto answer, mirror::ImportAnswer(target.Import({}, passed).front()));
  if (answer.state().needs_verify())
    report.notes.push_back(name + " must be verified again when it has caught up");
  return {};
}

void AddGroupsBeyondCopies(const Result<std::vector<std::string>>& beyond, VerifyReport& report) {
  if (!beyond.ok()) {
    report.notes.push_back("the groups' offsets are not compared with the copies' ends: " +
                           beyond.error().message);
    return;
  }
  report.differences.insert(report.differences.end(), beyond->begin(), beyond->end());
}

Status VerifyMirrors(const Context& context, const MirrorOptions& options) {
  TRY_ASSIGN(MirrorSetup setup, MirrorSetup::Make(context, options));
  if (context.timeout_given)
    setup.source.timeout_ms = std::min(setup.source.timeout_ms, context.timeout_ms);
  const mirror::Stop never;
  mirror::Source source(setup.source, never.requested());
  TRY_ASSIGN(auto mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/true));
  TRY_ASSIGN(mirror::SourceCluster cluster, source.Describe(setup.topics, mirror::Brokers::kAll));
  if (mirrors.topics().empty() && cluster.topics.empty()) return NoneMatches("topic", options);
  TRY_ASSIGN(const std::set<std::string> compacted, setup.target.CompactedTopics());
  VerifyReport report;
  const auto topics = Comparable(mirrors, cluster, report);
  TRY(CompareSettings(setup.target, source, topics, report));
  std::erase_if(cluster.topics, [&topics](const auto& one) { return !topics.contains(one.first); });
  int64_t total = 0;
  int64_t done = 0;
  for (const v1::MirrorPartition& copy : mirrors.partitions()) {
    if (topics.contains(copy.topic())) total += copy.end_offset() - copy.start_offset();
  }
  Progress bar(context.output);
  mirror::Verifier verifier(&source, setup.target, setup.topics, cluster, [&](int64_t offsets) {
    done = std::min(done + offsets, total);
    if (bar.Due())
      bar.Show(ProgressBar(done, total) + " compared " + Grouped(done) + " of " +
               Counted(total, "record"));
  });
  const int64_t timeout_us = context.timeout_ms * 1000;
  if (context.timeout_given) verifier.set_patience_us(timeout_us);
  const Result<mirror::Ends> ends = verifier.ConfirmedEnds();
  if (!ends.ok())
    return Error{ends.error().code, "the source's ends are not known: " + ends.error().message};
  mirror::Ends copy_ends;
  for (const v1::MirrorPartition& copy : mirrors.partitions()) {
    const auto topic = topics.find(copy.topic());
    if (topic == topics.end()) continue;
    const TopicPartition where{copy.topic(), copy.partition()};
    const Result<mirror::Verified> verified =
        verifier.Compare(copy, ends->at(where), compacted.contains(copy.topic()));
    if (!verified.ok())
      return Error{verified.error().code,
                   mirror::NameOf(where) + " cannot be compared: " + verified.error().message};
    report.Add(*verified, copy);
    copy_ends[where] = copy.end_offset();
    TRY(StoreVerdict(setup.target, verifier, topic->second, copy, *verified, report));
  }
  bar.Wipe();
  AddGroupsBeyondCopies(verifier.GroupsBeyondCopies(setup.groups, std::move(copy_ends)), report);
  TRY(AwaitReport(
      setup, context.timeout_given ? std::min(timeout_us, kReportPatienceUs) : kReportPatienceUs,
      mirrors));
  AddOmissions(mirrors, report);
  return PrintVerified(context, report);
}

}  // namespace

Command MirrorVerifyRow() {
  const auto options = std::make_shared<MirrorOptions>();
  return {
      .name = "verify",
      .about =
          "Compare every committed record of the mirrors with the source; exits with 5 if one "
          "differs",
      .more =
          "It compares offsets, keys, values, headers and timestamps up to where each copy "
          "ends, and may run "
          "while the source is in use. Of a compacted topic the last value of each key counts. "
          "It also fails for a setting that differs, a partition that has stopped, and a topic "
          "or a group that is not copied.",
      .options = {SourceOption(options.get()), TopicsOption(options.get()),
                  ExcludeOption(options.get())},
      .examples = {{"Before the cut-over",
                    "jangada mirror verify --source kafka.properties --topics '.*'"}},
      .json =
          R"({"equal": "boolean", "records": "integer", "differences": ["string"], "notes": ["string"],
 "partitions": [{"topic": "string", "partition": "integer", "from_offset": "integer", "to_offset": "integer",
   "source_end_offset": "integer", "records": "integer", "first_difference": "integer|null"}]})",
      .also = {"compare", "check"},
      .run = [options](const Context& context) { return VerifyMirrors(context, *options); }};
}

}  // namespace jangada::client
