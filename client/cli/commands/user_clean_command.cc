// jangada user clean
#include "client/cli/commands/user_clean_command.h"

#include <memory>
#include <string>

#include "base/printable.h"
#include "base/utf8.h"
#include "client/admin/maintenance.h"
#include "client/cli/commands/choose_nodes.h"
#include "client/cli/context.h"
#include "client/cli/output/security_json.h"
#include "client/cli/stop_signal.h"

namespace jangada::client {
namespace {

struct CleanArguments {
  std::string name;
  bool dry_run = false;
};

/// Each node removes what its own coordinators keep, a part at a time. It adds to `sum`.
Status AskEveryNode(const Context& context, const std::string& principal, bool dry_run,
                    MaintenanceCalls::Unused& sum) {
  TRY_ASSIGN(const std::vector<NodeView> nodes, ChooseNodes(context, {}));
  MaintenanceCalls calls(context.client, context.timeout_ms);
  Status failure;
  for (const NodeView& node : nodes) {
    Result<MaintenanceCalls::Unused> part = calls.RemoveUnused(node, principal, dry_run);
    for (; part.ok(); part = calls.RemoveUnused(node, principal, dry_run)) {
      sum.groups += part->groups;
      sum.transactional_ids += part->transactional_ids;
      if (!part->has_more) break;
    }
    if (!part.ok()) {
      failure = part.error();  // a node that is down leads no coordinator, so it may not matter
      continue;
    }
    sum.groups_in_use += part->groups_in_use;
    sum.transactional_ids_in_use += part->transactional_ids_in_use;
    sum.coordinators += part->coordinators;
    sum.all_coordinators = part->all_coordinators;
  }
  if (sum.coordinators == sum.all_coordinators && (failure.ok() || sum.coordinators > 0)) return {};
  if (!failure.ok()) return failure;
  return Error{
      ErrorCode::kUnavailable,
      "some coordinators have no leader just now: see `jangada status`, and run this again"};
}

/// It asks again while coordinators change their leaders.
Result<MaintenanceCalls::Unused> RemoveEverywhere(const Context& context,
                                                  const std::string& principal, bool dry_run) {
  constexpr int64_t kPauseUs = 200'000;
  const int64_t give_up_us = NowUs() + context.timeout_ms * 1000;
  const StopSignal stop;
  MaintenanceCalls::Unused sum;
  for (;;) {
    const Status asked = AskEveryNode(context, principal, dry_run, sum);
    if (asked.ok()) return sum;
    if (asked.error().code != ErrorCode::kUnavailable || NowUs() >= give_up_us ||
        !stop.WaitFor(kPauseUs)) {
      return asked.error();
    }
    sum = {.groups = dry_run ? 0 : sum.groups,
           .transactional_ids = dry_run ? 0 : sum.transactional_ids};
  }
}

std::string GroupsAndIds(uint64_t groups, uint64_t ids) {
  return std::to_string(groups) + (groups == 1 ? " group and " : " groups and ") +
         std::to_string(ids) + (ids == 1 ? " transactional id" : " transactional ids");
}

Status CleanUser(const Context& context, const CleanArguments& given) {
  if (!IsUtf8(given.name)) return Error{ErrorCode::kInvalidArgument, "a user's name must be UTF-8"};
  const std::string principal = given.name.starts_with("User:") ? given.name : "User:" + given.name;
  const std::string of_user = " of " + Printable(principal);
  TRY_ASSIGN(MaintenanceCalls::Unused unused, RemoveEverywhere(context, principal, true));
  if (!given.dry_run && unused.groups + unused.transactional_ids > 0) {
    TRY(ConfirmLoss(context,
                    "Remove " + GroupsAndIds(unused.groups, unused.transactional_ids) + of_user +
                        ", with the groups' offsets?",
                    [&unused] { return unused.groups > 0; }));
    TRY_ASSIGN(unused, RemoveEverywhere(context, principal, false));
  }
  std::string text = (given.dry_run ? "would remove " : "removed ") +
                     GroupsAndIds(unused.groups, unused.transactional_ids) + of_user;
  if (unused.groups_in_use + unused.transactional_ids_in_use > 0) {
    text += "; " + GroupsAndIds(unused.groups_in_use, unused.transactional_ids_in_use) +
            " are in use and stay";
  } else if (unused.groups + unused.transactional_ids == 0) {
    text += "; it holds none, so check the name against `jangada status`";
  }
  return Answer(context, json::CleanedUser(principal, given.dry_run, unused), text);
}

}  // namespace

Command UserCleanRow() {
  const auto given = std::make_shared<CleanArguments>();
  return {.name = "clean",
          .about = "Remove the unused groups and transactional ids of a user",
          .more =
              "A group belongs to the user that joined it last, and a transactional id to the user "
              "that initialized it last. ANONYMOUS stands for all clients without a name, and "
              "holds what is older than the shares. Groups with members and ids with an "
              "open transaction stay. "
              "Stop the user's applications first: a removed group has lost its offsets, and a "
              "producer whose id is removed must start again.",
          .arguments = {{.names = "NAME",
                         .target = &given->name,
                         .help = "The user's name, or its certificate's subject",
                         .required = true}},
          .options = {{.names = "--dry-run",
                       .target = &given->dry_run,
                       .help = "Count them, and remove nothing"}},
          .examples = {{"What would go", "jangada user clean alice --dry-run"}},
          .json = R"({"principal": "string", "dry_run": "boolean", "groups": "integer",
 "transactional_ids": "integer", "groups_in_use": "integer", "transactional_ids_in_use": "integer"})",
          .run = [given](const Context& context) { return CleanUser(context, *given); }};
}

}  // namespace jangada::client
