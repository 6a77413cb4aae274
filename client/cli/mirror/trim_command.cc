// jangada mirror trim
#include <iostream>
#include <memory>

#include "client/cli/mirror/mirror_command.h"
#include "client/cli/output/json_values.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

Status TrimKeptRecords(const Context& context, const MirrorOptions& options) {
  TRY_ASSIGN(const MirrorSetup setup, MirrorSetup::Make(context, options));
  TRY_ASSIGN(const auto mirrors, setup.target.Describe(setup.topics, /*with_partitions=*/true));
  if (mirrors.topics().empty()) return NoneMatches("mirror", options);
  std::map<TopicPartition, int64_t> kept_ends;
  std::vector<std::string> lines;
  json::Json partitions = json::Json::array();
  for (const v1::MirrorPartition& one : mirrors.partitions()) {
    if (one.kept_end() == 0) continue;
    const TopicPartition where{one.topic(), one.partition()};
    kept_ends[where] = one.kept_end();
    lines.push_back(mirror::NameOf(where) + " from offset " + std::to_string(one.start_offset()) +
                    " to " + std::to_string(one.kept_end() - 1));
    partitions.push_back(
        {{"topic", one.topic()}, {"partition", one.partition()}, {"start_offset", one.kept_end()}});
  }
  const std::string what = "the kept records of " + Counted(std::ssize(lines), "partition");
  if (MayAsk(context)) std::cerr << AsList(lines);
  if (!lines.empty())
    TRY(ConfirmLoss(context, "Delete " + what + "? The source does not have them."));
  for (const auto& [where, end] : kept_ends)
    TRY(context.client.DeleteRecords(where, end, context.timeout_ms));
  return Answer(
      context, json::Document({{"partitions", partitions}}),
      lines.empty() ? "no partition keeps records that its source lacks" : "deleted " + what);
}

}  // namespace

Command MirrorTrimRow() {
  const auto options = std::make_shared<MirrorOptions>();
  return {
      .name = "trim",
      .about = "Delete the records that mirrors keep because their source may have lost them",
      .more =
          "`jangada mirror status` names these partitions. No other record is deleted. Asks first, "
          "or needs --yes.",
      .options = {TopicsOption(options.get()), ExcludeOption(options.get())},
      .examples = {{"The source was emptied on purpose", "jangada mirror trim --topics events"}},
      .json =
          R"({"partitions": [{"topic": "string", "partition": "integer", "start_offset": "integer"}]})",
      .run = [options](const Context& context) { return TrimKeptRecords(context, *options); }};
}

}  // namespace jangada::client
