// jangada node erase
#include <algorithm>
#include <iostream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/maintenance.h"
#include "client/cli/commands/bucket_command.h"
#include "client/cli/commands/choose_nodes.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/sentences.h"
#include "client/cli/output/table.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

constexpr int64_t kLookAtErasureEveryUs = 100'000;

struct NodeEraseOptions {
  std::vector<int32_t> ids;
  bool bucket = false;
};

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

/// `bucket_erased`: nullopt without a bucket.
std::string Summary(const Output& output, const std::vector<NodeErasure>& erasures,
                    std::optional<bool> bucket_erased) {
  Table table({"NODE", "ERASED"});
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  for (const NodeErasure& erasure : erasures) {
    table.Add({erasure.node.id, erasure.outcome.ok() ? Table::Cell("yes", Tone::kGood)
                                                     : Table::Cell("no", Tone::kBad)});
    nodes.push_back({{"node", erasure.node.id}, {"erased", erasure.outcome.ok()}});
  }
  nlohmann::ordered_json document{{"nodes", nodes}};
  if (bucket_erased) {
    table.Add({"bucket", *bucket_erased ? Table::Cell("yes", Tone::kGood)
                                        : Table::Cell("no", Tone::kWarning)});
    document["bucket_erased"] = *bucket_erased;
  }
  return output.json ? document.dump(2) + "\n" : table.ToString(output.color);
}

Result<std::vector<NodeErasure>> EraseNodes(const Context& context,
                                            const std::vector<NodeView>& nodes) {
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
  return erasures;
}

/// The bucket is erased only on request, because that also gives up all earlier moments of the
/// backup.
Status Erase(const Context& context, const NodeEraseOptions& options) {
  TRY_ASSIGN(const std::vector<NodeView> nodes, ChooseNodes(context, options.ids));
  if (options.bucket) TRY(ConfirmBucketErasure(context));
  TRY_ASSIGN(const std::vector<NodeErasure> erasures, EraseNodes(context, nodes));
  const Result<int64_t> bucket = options.bucket ? EraseBucket(context) : Result<int64_t>(0);
  std::optional<bool> bucket_erased;
  if (options.bucket || HasBucket(context)) bucket_erased = options.bucket && bucket.ok();
  TRY(context.output.Print(Summary(context.output, erasures, bucket_erased)));
  if (bucket_erased && !options.bucket && !context.output.json) {
    std::cerr << "jangada: warning: the bucket keeps deleted records for up to "
                 "object_storage.erase_within_hours; `jangada bucket erase` removes them now\n";
  }
  for (const NodeErasure& erasure : erasures) {
    if (erasure.outcome.ok()) continue;
    return Error{erasure.outcome.error().code, "deleted records may be left on node " +
                                                   std::to_string(erasure.node.id) + ": " +
                                                   Sentence(erasure.outcome.error().message)};
  }
  return bucket.ok() ? Status() : bucket.error();
}

}  // namespace

Command NodeEraseRow() {
  const auto options = std::make_shared<NodeEraseOptions>();
  return {
      .name = "erase",
      .about = "Remove the bytes of deleted records from all files of nodes now",
      .more =
          "Purged, trimmed and expired records cannot be read any more, but stay in the files "
          "for a while. The nodes remove them by themselves within storage.erase_within_hours; "
          "this does it now, and waits. It deletes no record that can still be read, and no "
          "topic in the trash. Exits with 5 if some may be left on a node. The backup in a bucket "
          "keeps its copies unless --bucket is given, and the answer says so.",
      .arguments = {{.names = "NODE",
                     .target = &options->ids,
                     .help = "The ids of the nodes",
                     .at_least = 1,
                     .default_text = "all nodes",
                     .completion = Completion::kNodes}},
      .options = {{.names = "--bucket",
                   .target = &options->bucket,
                   .help = "Then do `jangada bucket erase`, after which no restore can go back to "
                           "an earlier moment"}},
      .examples = {{"After a topic with personal data was purged", "jangada node erase"}},
      .json =
          R"({"nodes": [{"node": "integer", "erased": "boolean"}], "bucket_erased?": "boolean"})",
      .also = {"shred", "wipe", "sanitize"},
      .run = [options](const Context& context) { return Erase(context, *options); }};
}

}  // namespace jangada::client
