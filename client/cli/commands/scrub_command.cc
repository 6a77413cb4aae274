// jangada node scrub
#include <algorithm>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/maintenance.h"
#include "client/cli/commands/choose_nodes.h"
#include "client/cli/commands/commands.h"
#include "client/cli/context.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtScrubEveryUs = 100'000;
/// Repairs that make no progress for so long wait for a node that is down.
constexpr int64_t kScrubRepairPatienceUs = 5'000'000;

struct NodeScrub {
  NodeView node;
  MaintenanceCalls::Scrubbed state = {};
  std::optional<uint64_t> repaired_before = {};  // set by the first answer
  int64_t progressed_us = 0;
  std::optional<Error> error = {};
  bool ended = false;

  uint64_t repaired() const { return state.repaired_entries - repaired_before.value_or(0); }
};

/// The first look starts the pass.
void Look(MaintenanceCalls& calls, NodeScrub& scrub) {
  const auto state = calls.Scrub(scrub.node, /*start=*/!scrub.repaired_before);
  if (!state.ok()) {
    scrub.error = state.error();
    scrub.ended = true;
    return;
  }
  if (!scrub.repaired_before) scrub.repaired_before = state->repaired_entries;
  if (state->running || state->waiting_entries != scrub.state.waiting_entries)
    scrub.progressed_us = NowUs();
  scrub.state = *state;
  scrub.ended = !state->running && (state->waiting_entries == 0 ||
                                    NowUs() - scrub.progressed_us > kScrubRepairPatienceUs);
}

std::string ProgressLine(const std::vector<NodeScrub>& scrubs) {
  int64_t checked = 0;
  int64_t total = 0;
  uint64_t damaged = 0;
  for (const NodeScrub& scrub : scrubs) {
    checked += scrub.state.checked_bytes;
    total += scrub.state.total_bytes;
    damaged += scrub.state.damaged_entries;
  }
  return ProgressBar(checked, total) + " " + BytesText(checked) + " of " + BytesText(total) + ", " +
         std::to_string(damaged) + " damaged";
}

std::string Summary(const Output& output, const std::vector<NodeScrub>& scrubs) {
  Table table({"NODE", "CHECKED", "DAMAGED", "REPAIRED", "WAITING", "LOST", "MENDED-FILES"});
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  for (const NodeScrub& scrub : scrubs) {
    if (scrub.error) continue;
    const MaintenanceCalls::Scrubbed& state = scrub.state;
    table.Add({scrub.node.id, BytesText(state.checked_bytes),
               static_cast<int64_t>(state.damaged_entries), static_cast<int64_t>(scrub.repaired()),
               static_cast<int64_t>(state.waiting_entries),
               static_cast<int64_t>(state.lost_entries), static_cast<int64_t>(state.mended_files)});
    nodes.push_back({{"node", scrub.node.id},
                     {"checked_bytes", state.checked_bytes},
                     {"damaged", state.damaged_entries},
                     {"repaired", scrub.repaired()},
                     {"waiting", state.waiting_entries},
                     {"lost", state.lost_entries},
                     {"mended_files", state.mended_files},
                     {"damaged_files", state.damaged_files}});
  }
  if (!output.json) return table.ToString(output.color);
  return nlohmann::ordered_json{{"nodes", nodes}}.dump(2) + "\n";
}

/// OK if every node was checked and is whole now.
Status Verdict(const std::vector<NodeScrub>& scrubs) {
  for (const NodeScrub& scrub : scrubs) {
    const std::string name = "node " + std::to_string(scrub.node.id);
    const MaintenanceCalls::Scrubbed& state = scrub.state;
    if (scrub.error)
      return Error{scrub.error->code,
                   name + " was not scrubbed: " + Sentence(scrub.error->message)};
    if (state.has_lost_store) {
      return Error{ErrorCode::kFailedPrecondition,
                   name +
                       " has lost its store or its newest writes, and is not refilled yet; see "
                       "`jangada status`"};
    }
    if (state.damaged_files > 0) {
      return Error{
          ErrorCode::kFailedPrecondition,
          name +
              " has a damaged file that it cannot repair, and its next start may lose its "
              "store; its log names the file. Do not restart it before each of its partitions, "
              "also those of __consumer_offsets, has two replicas on other nodes"};
    }
    if (state.lost_entries > 0) {
      return Error{ErrorCode::kFailedPrecondition,
                   name +
                       " has damaged entries of which no replica has a sound copy; `jangada "
                       "status` names the offsets"};
    }
    if (state.waiting_entries > 0) {
      return Error{ErrorCode::kFailedPrecondition,
                   name +
                       " has damaged entries that wait for a sound copy; start every node that is "
                       "down, and the repair goes on by itself"};
    }
    if (state.unchecked_replicas > 0) {
      return Error{ErrorCode::kFailedPrecondition,
                   name +
                       " could not read all of its replicas; see its log, and check its disk "
                       "(dmesg, SMART)"};
    }
    if (state.completed_at_ms == 0 || state.total_bytes == 0) {
      return Error{ErrorCode::kUnavailable,
                   name + " restarted meanwhile; it goes on slowly, or run the command again"};
    }
  }
  return {};
}

Status Scrub(const Context& context, const std::vector<int32_t>& ids) {
  TRY_ASSIGN(const std::vector<NodeView> nodes, ChooseNodes(context, ids));
  std::vector<NodeScrub> scrubs;
  for (const NodeView& node : nodes) scrubs.push_back({.node = node});
  MaintenanceCalls calls(context.client, context.timeout_ms);
  const StopSignal stop;
  Progress progress(context.output);
  while (true) {
    for (NodeScrub& scrub : scrubs) {
      if (!scrub.ended) Look(calls, scrub);
    }
    if (std::ranges::all_of(scrubs, &NodeScrub::ended)) break;
    if (progress.Due()) progress.Show(ProgressLine(scrubs));
    if (!stop.WaitFor(kLookAtScrubEveryUs))
      return Error{ErrorCode::kInternal, "stopped waiting; the nodes go on scrubbing"};
  }
  progress.Wipe();
  TRY(context.output.Print(Summary(context.output, scrubs)));
  return Verdict(scrubs);
}

}  // namespace

Command NodeScrubRow() {
  const auto ids = std::make_shared<std::vector<int32_t>>();
  return {
      .name = "scrub",
      .about = "Check all that nodes store now, and repair what is damaged",
      .more =
          "The nodes read their files and every entry from their disks at full speed. They repair "
          "files from parity or memory, and replace damaged entries by sound copies from other "
          "replicas. They do the same slowly by themselves (storage.scrub_interval_hours). Exits "
          "with 5 if damage is left.",
      .arguments = {{.names = "NODE",
                     .target = ids.get(),
                     .help = "The ids of the nodes",
                     .at_least = 1,
                     .default_text = "all nodes",
                     .completion = Completion::kNodes}},
      .examples = {{"After a disk of node 2 has reported errors", "jangada node scrub 2"}},
      .json = R"({"nodes": [{"node": "integer", "checked_bytes": "integer", "damaged": "integer",
            "repaired": "integer", "waiting": "integer", "lost": "integer", "mended_files": "integer",
            "damaged_files": "integer"}]})",
      .also = {"verify", "fsck", "repair"},
      .run = [ids](const Context& context) { return Scrub(context, *ids); }};
}

}  // namespace jangada::client
