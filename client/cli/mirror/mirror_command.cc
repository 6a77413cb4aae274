#include "client/cli/mirror/mirror_command.h"

#include <algorithm>
#include <csignal>
#include <tuple>
#include <utility>

#include "base/printable.h"
#include "client/cli/parser/values.h"
#include "server/cluster/mirror_state.h"

namespace jangada::client {

Option SourceOption(MirrorOptions* options, bool required) {
  return {.names = "--source",
          .value = "FILE",
          .target = &options->source,
          .help =
              "Kafka client properties for the source: bootstrap.servers, and TLS and SASL if it "
              "has them",
          .required = required,
          .completion = Completion::kFiles};
}

Option TopicsOption(MirrorOptions* options) {
  return {.names = "--topics",
          .value = "PATTERN",
          .target = &options->topics,
          .help = "Names or regular expressions with commas between them; '.*' is all",
          .required = options->topics.empty(),
          .refuses_empty = true};
}

Option ExcludeOption(MirrorOptions* options) {
  return {.names = "--exclude",
          .value = "PATTERN",
          .target = &options->exclude,
          .help = "Topics that are left out, though --topics matches them"};
}

Option GroupsOption(MirrorOptions* options) {
  return {.names = "--groups",
          .value = "PATTERN",
          .target = &options->groups,
          .help = "The consumer groups and queues whose offsets are copied; '' is none"};
}

Result<MirrorSetup> MirrorSetup::Make(const Context& context, const MirrorOptions& options) {
  std::ignore =
      std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes to sockets that a broker may have closed
  TRY_ASSIGN(const auto topics, mirror::NamePattern::Make(options.topics, "--topics"));
  TRY_ASSIGN(const auto excluded, mirror::NamePattern::Make(options.exclude, "--exclude"));
  TRY_ASSIGN(mirror::NamePattern groups, mirror::NamePattern::Make(options.groups, "--groups"));
  mirror::SourceOptions source;
  if (!options.source.empty()) {
    TRY_ASSIGN(source, mirror::ReadSourceOptions(options.source));
  }
  return MirrorSetup{std::move(source),
                     topics.Without(excluded),
                     std::move(groups),
                     {context.client, context.timeout_ms}};
}

Error NoneMatches(const std::string& what, const MirrorOptions& options) {
  return {ErrorCode::kNotFound,
          "no " + what + " matches --topics '" + options.topics +
              (options.exclude.empty() ? "" : "' without --exclude '" + options.exclude) +
              "'; a pattern must match the whole name"};
}

std::vector<mirror::Omission> OmissionsOf(const v1::DescribeMirrorsResponse& mirrors,
                                          int64_t ago_ms) {
  std::vector<mirror::Omission> all;
  for (const v1::MirrorProcess& process : mirrors.processes()) {
    if (process.silent_ms() > ago_ms + server::kMirrorSilentMs) continue;
    for (const auto* omissions : {&process.topics(), &process.groups()}) {
      for (const auto& one : *omissions) all.push_back({one.name(), one.text(), one.is_fault()});
    }
  }
  mirror::SortFaultsFirst(all);
  return all;
}

std::string AsList(const std::vector<std::string>& lines) {
  constexpr size_t kMostListed = 20;
  std::string text;
  for (size_t i = 0; i < std::min(lines.size(), kMostListed); ++i)
    text += "  " + Printable(lines[i]) + "\n";
  if (lines.size() <= kMostListed) return text;
  return text + "  and " + Grouped(static_cast<int64_t>(lines.size() - kMostListed)) + " more\n";
}

std::string AgeText(int64_t ms) {
  if (ms < 0) return "unknown";
  return ms < 1000 ? "0s" : DurationText(ms / 1000 * 1000);
}

Command MirrorCommands() {
  return {.name = "mirror",
          .about = "Copy topics from Kafka or another Jangada with the same offsets, and cut over",
          .examples = {{"Follow all topics of a Kafka cluster",
                        "jangada mirror run --source kafka.properties --topics '.*'"}},
          .also = {"migrate", "replicate", "standby", "mirrormaker"},
          .commands = {MirrorPlanRow(), MirrorRunRow(), MirrorStatusRow(), MirrorVerifyRow(),
                       MirrorPromoteRow(), MirrorDemoteRow(), MirrorTrimRow(), MirrorOffsetsRow()}};
}

}  // namespace jangada::client
