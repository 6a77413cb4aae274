// jangada mirror promote, and jangada mirror demote
#include <iostream>
#include <memory>

#include "base/invalid.h"
#include "client/cli/input/internal_topics.h"
#include "client/cli/mirror/cut_over.h"
#include "client/cli/mirror/failover_losses.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

struct PromoteOptions {
  MirrorOptions mirror;
  CutOverOptions cut_over;
  bool source_lost = false;
};

Result<CutOver> PromoteWithoutSource(const Context& context, const MirrorOptions& options,
                                     const MirrorSetup& setup) {
  TRY_ASSIGN(const auto mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/true));
  if (mirrors.topics().empty()) return NoneMatches("mirror", options);
  CutOver done;
  for (const std::vector<std::string>& losses : FailoverLosses(setup.target, mirrors)) {
    done.notes.insert(done.notes.end(), losses.begin(), losses.end());
    done.listed_notes += AsList(losses);
  }
  // With -o json, a refusal is the only line on stderr.
  if (MayAsk(context) || (!context.assume_yes && !context.output.json))
    std::cerr << done.listed_notes;
  TRY(ConfirmLoss(context, "Promote " + Counted(mirrors.topics_size(), "topic") +
                               " without what the source may still have?"));
  for (const mirror::MirroredTopic& topic : mirrors.topics()) {
    if (topic.is_mirror()) TRY(setup.target.Promote(topic.name()));
    done.topics.push_back(topic.name());
  }
  TRY(AwaitGenerations(context, setup, done.topics, /*as_mirrors=*/false));
  return done;
}

Status PromoteMirrors(const Context& context, const PromoteOptions& options) {
  if (options.source_lost != options.mirror.source.empty()) {
    return Invalid(
        "give either --source FILE, or --source-lost if the source cannot be reached any more");
  }
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options.mirror));
  TRY_ASSIGN(const CutOver done,
             options.source_lost
                 ? PromoteWithoutSource(context, options.mirror, setup)
                 : PromoteChecked(context, options.mirror, setup, options.cut_over));
  std::string sentence =
      done.listed_notes + "promoted " + Counted(std::ssize(done.topics), "topic");
  if (done.groups > 0) sentence += " with the offsets of " + Counted(done.groups, "group");
  return Answer(
      context,
      json::Document({{"topics", done.topics}, {"groups", done.groups}, {"notes", done.notes}}),
      sentence + "; start the clients here");
}

Status DemoteTopics(const Context& context, const MirrorOptions& options) {
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options));
  TRY_ASSIGN(const std::vector<TopicEntry> all, context.client.ListTopics(context.timeout_ms));
  std::vector<std::string> names;
  for (const TopicEntry& topic : all) {
    if (IsInternalTopic(topic.name)) continue;
    if (setup.topics.Matches(topic.name)) names.push_back(topic.name);
  }
  if (names.empty()) return NoneMatches("topic", options);
  const std::string what = Counted(std::ssize(names), "topic");
  if (MayAsk(context)) std::cerr << AsList(names);
  TRY(Confirm(context, "Refuse all producers of " + what + "?"));
  for (const std::string& name : names) TRY(setup.target.Demote(name));
  TRY(AwaitGenerations(context, setup, names, /*as_mirrors=*/true));
  return Answer(context, json::Document({{"topics", names}}),
                "demoted " + what + "; producers are refused");
}

}  // namespace

Command MirrorPromoteRow() {
  const auto options = std::make_shared<PromoteOptions>();
  return {.name = "promote",
          .about =
              "Make mirrors ordinary topics, once nothing is missing; exits with 5 if something is",
          .more =
              "Stop the source's producers and consumers first, and keep `jangada mirror run` "
              "running. It requires "
              "equal topics, partitions, ends and last records, no open transaction, no member in "
              "a group that reads "
              "the topics, no queue that would repeat finished jobs or lose dead ones, "
              "and a source that stays quiet. Then it copies the settings and the "
              "groups' offsets once "
              "more and promotes. "
              "It exits with 1 if the source has taken a record meanwhile.",
          .options = {SourceOption(&options->mirror, /*required=*/false),
                      TopicsOption(&options->mirror),
                      ExcludeOption(&options->mirror),
                      GroupsOption(&options->mirror),
                      {.names = "--wait",
                       .value = "TIME",
                       .target = &options->cut_over.wait,
                       .help = "For so long an obstacle may last"},
                      {.names = "--quiet",
                       .value = "TIME",
                       .target = &options->cut_over.quiet,
                       .help = "For so long nothing may change at the source"},
                      {.names = "--allow-undrained-queues",
                       .target = &options->cut_over.allows_undrained_queues,
                       .help = "Accept that queues repeat the finished jobs after their oldest "
                               "unfinished one, and forget their dead jobs"},
                      {.names = "--source-lost",
                       .target = &options->source_lost,
                       .help = "Check nothing. It says how old the copies and the groups' offsets "
                               "are, and what retention will delete. A transaction may "
                               "then be torn between partitions. "
                               "It also takes a demotion back. Asks first, or needs --yes"}},
          .examples = {{"A planned cut-over",
                        "jangada mirror promote --source kafka.properties --topics '.*'"},
                       {"After a disaster", "jangada mirror promote --source-lost --topics '.*'"}},
          .json = R"({"topics": ["string"], "groups": "integer", "notes": ["string"]})",
          .also = {"failover", "cutover"},
          .run = [options](const Context& context) { return PromoteMirrors(context, *options); }};
}

Command MirrorDemoteRow() {
  const auto options = std::make_shared<MirrorOptions>();
  return {.name = "demote",
          .about =
              "Make topics of this cluster refuse producers, so that their standby can be promoted",
          .more =
              "A demoted topic is a mirror without a source. It keeps its records, and `jangada "
              "mirror run` can "
              "copy into it from the cluster that has taken over.",
          .options = {TopicsOption(options.get()), ExcludeOption(options.get())},
          .examples = {{"At the cluster that hands over", "jangada mirror demote --topics '.*'"}},
          .json = R"({"topics": ["string"]})",
          .run = [options](const Context& context) { return DemoteTopics(context, *options); }};
}

}  // namespace jangada::client
