// jangada config list | set | unset
#include <memory>

#include "client/admin/cluster_config.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/context.h"
#include "client/cli/input/setting_units.h"
#include "client/cli/output/json.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

using Words = std::vector<std::string>;

constexpr const char* kChangedConfigShape = R"({"set": {"*": "string"}, "unset": ["string"]})";

ClusterConfigCalls ConfigCallsOf(const Context& context) {
  return {context.client, context.timeout_ms};
}

Status ListOptions(const Context& context) {
  TRY_ASSIGN(const std::vector<ClusterOption> options, ConfigCallsOf(context).List());
  if (context.output.json) return context.output.Print(json::ClusterOptions(options));
  Table table({"OPTION", "VALUE", "SOURCE", "UNIT"});
  for (const ClusterOption& option : options) {
    const Tone tone = option.source == "default" ? Tone::kPlain : Tone::kWarning;
    table.Add({option.key, {option.value, tone}, option.source, option.unit});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Status SetOptions(const Context& context, Words words) {
  const auto is_pair = [](const std::string& word) { return word.find('=') != word.npos; };
  if (words.size() == 2 && !is_pair(words[0]) && !is_pair(words[1])) {
    words = {words[0] + "=" + words[1]};  // as git and rpk take it
  }
  TRY_ASSIGN(const auto values, ParsePairs(words, "`config set`"));
  TRY_ASSIGN(const Settings plain, WithoutUnits(values));
  TRY(ConfirmOptionChanges(context, {.set = plain, .reset = {}}));
  TRY(ConfigCallsOf(context).Alter(plain, {}));
  return Answer(context, json::AlteredOptions({.set = values, .reset = {}}),
                "set for all nodes: " + Joined(words, ", "));
}

Status UnsetOptions(const Context& context, const Words& keys) {
  TRY(ConfirmOptionChanges(context, {.set = {}, .reset = keys}));
  TRY(ConfigCallsOf(context).Alter({}, keys));
  return Answer(context, json::AlteredOptions({.set = {}, .reset = keys}),
                "each node uses its own value of " + Joined(keys, ", "));
}

Command ConfigListRow() {
  return {.name = "list",
          .about = "The options that can be changed without a restart",
          .more =
              "SOURCE says where the value on the node that answers comes from: cluster (`jangada "
              "config set`), node (its file or command line) or default. `jangada cluster config` "
              "shows all options of a node.",
          .examples = {{"With their values", "jangada config list"}},
          .json = R"({"options": [
  {"key": "string", "value": "string", "source": "string", "unit": "string", "help": "string"}]})",
          .also = {"ls", "get", "show", "describe"},
          .run = ListOptions};
}

Command SetRow() {
  const auto words = std::make_shared<Words>();
  return {
      .name = "set",
      .about = "Set options for all nodes, without a restart",
      .more =
          "The cluster stores the values. They override each node's file and command line, "
          "also after restarts and on nodes that join later. Several options change all "
          "together or not at all. Times and sizes take units, such as 7d or 1GiB. It asks, "
          "or needs --yes, before an option erases topics in the trash or the offsets of groups.",
      .arguments = {{.names = "SETTING",
                     .target = words.get(),
                     .help = "KEY=VALUE; a single one also as KEY VALUE",
                     .required = true}},
      .examples = {{"Kafka clients no longer create topics by using them",
                    "jangada config set kafka.auto_create_topics=false"}},
      .json = kChangedConfigShape,
      .also = {"alter", "edit", "update"},
      .run = [words](const Context& context) { return SetOptions(context, *words); }};
}

Command UnsetRow() {
  const auto keys = std::make_shared<Words>();
  return {
      .name = "unset",
      .about = "Let each node use its own value of options again",
      .arguments =
          {{.names = "KEY", .target = keys.get(), .help = "An option's name", .required = true}},
      .examples = {{"Back to each node's file, or the default", "jangada config unset log.level"}},
      .json = kChangedConfigShape,
      .also = {"reset", "delete", "rm"},
      .run = [keys](const Context& context) { return UnsetOptions(context, *keys); }};
}

}  // namespace

Command ConfigCommands() {
  return {.name = "config",
          .about = "Change options of all nodes while they run",
          .examples = {{"What can be changed", "jangada config list"}},
          .also = {"configs", "settings"},
          .commands = {ConfigListRow(), SetRow(), UnsetRow()}};
}

}  // namespace jangada::client
