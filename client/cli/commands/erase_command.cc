// jangada node erase
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/maintenance.h"
#include "client/cli/commands/choose_nodes.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtErasureEveryUs = 100'000;

struct NodeErasure {
  NodeView node;
  std::optional<int64_t> erased_before_start_ms = {};  // set by the first answer
  bool ended = false;
  Status outcome = {};
};

/// Of a pass that no longer runs.
Status OutcomeOf(const NodeErasure& erasure, const MaintenanceCalls::Erased& state) {
  if (!state.error.empty()) return Error{ErrorCode::kFailedPrecondition, state.error};
  if (state.erased_before_ms == erasure.erased_before_start_ms) {
    return Error{ErrorCode::kUnavailable, "it stopped meanwhile; run the command again"};
  }
  if (state.damaged_stores.empty()) return {};
  return Error{ErrorCode::kFailedPrecondition,
               "it keeps the damaged store " + state.damaged_stores.front() +
                   ", which may hold the only copy of some records; see `jangada status`"};
}

/// The first look starts the pass.
void Look(MaintenanceCalls& calls, NodeErasure& erasure) {
  const auto state = calls.Erase(erasure.node, /*start=*/!erasure.erased_before_start_ms);
  erasure.ended = !state.ok() || !state->running;
  if (!state.ok()) {
    erasure.outcome = state.error();
    return;
  }
  if (!erasure.erased_before_start_ms) erasure.erased_before_start_ms = state->erased_before_ms;
  if (erasure.ended) erasure.outcome = OutcomeOf(erasure, *state);
}

std::string Summary(const Output& output, const std::vector<NodeErasure>& erasures) {
  Table table({"NODE", "ERASED"});
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  for (const NodeErasure& erasure : erasures) {
    table.Add({erasure.node.id, erasure.outcome.ok() ? Table::Cell("yes", Tone::kGood)
                                                     : Table::Cell("no", Tone::kBad)});
    nodes.push_back({{"node", erasure.node.id}, {"erased", erasure.outcome.ok()}});
  }
  if (!output.json) return table.ToString(output.color);
  return nlohmann::ordered_json{{"nodes", nodes}}.dump(2) + "\n";
}

Status Erase(const Context& context, const std::vector<int32_t>& ids) {
  TRY_ASSIGN(const std::vector<NodeView> nodes, ChooseNodes(context, ids));
  std::vector<NodeErasure> erasures;
  for (const NodeView& node : nodes) erasures.push_back({.node = node});
  MaintenanceCalls calls(context.client, context.timeout_ms);
  const StopSignal stop;
  Progress progress(context.output);
  while (true) {
    for (NodeErasure& erasure : erasures) {
      if (!erasure.ended) Look(calls, erasure);
    }
    const auto ended = std::ranges::count_if(erasures, &NodeErasure::ended);
    if (ended == std::ssize(erasures)) break;
    if (progress.Due()) {
      progress.Show("erasing: " + std::to_string(ended) + " of " + std::to_string(nodes.size()) +
                    " nodes are done");
    }
    if (!stop.WaitFor(kLookAtErasureEveryUs)) {
      return Error{ErrorCode::kInternal, "stopped waiting; the nodes go on erasing"};
    }
  }
  progress.Wipe();
  TRY(context.output.Print(Summary(context.output, erasures)));
  for (const NodeErasure& erasure : erasures) {
    if (erasure.outcome.ok()) continue;
    return Error{erasure.outcome.error().code, "deleted records may be left on node " +
                                                   std::to_string(erasure.node.id) + ": " +
                                                   Sentence(erasure.outcome.error().message)};
  }
  return {};
}

}  // namespace

Command NodeEraseRow() {
  const auto ids = std::make_shared<std::vector<int32_t>>();
  return {.name = "erase",
          .about = "Remove the bytes of deleted records from all files of nodes now",
          .more =
              "Purged, trimmed and expired records cannot be read any more, but stay in the files "
              "for a while. The nodes remove them by themselves within storage.erase_within_hours; "
              "this does it now, and waits. It deletes no record that can still be read, and no "
              "topic in the trash. Exits with 5 if some may be left.",
          .arguments = {{.names = "NODE",
                         .target = ids.get(),
                         .help = "The ids of the nodes",
                         .at_least = 1,
                         .default_text = "all nodes",
                         .completion = Completion::kNodes}},
          .examples = {{"After a topic with personal data was purged", "jangada node erase"}},
          .json = R"({"nodes": [{"node": "integer", "erased": "boolean"}]})",
          .also = {"shred", "wipe", "sanitize"},
          .run = [ids](const Context& context) { return Erase(context, *ids); }};
}

}  // namespace jangada::client
