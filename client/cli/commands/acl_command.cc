// jangada acl allow | deny | list | delete
#include <iostream>
#include <memory>

#include "base/printable.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/commands/node_warnings.h"
#include "client/cli/context.h"
#include "client/cli/input/acl_arguments.h"
#include "client/cli/output/security_json.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

std::string Shape(bool with_enforced) {
  const std::string acls = R"({"acls": [
  {"permission": "string", "principal": "string", "host": "string", "operation": "string",
   "resource_type": "string", "pattern_type": "string", "resource_name": "string"}])";
  return acls + (with_enforced ? ",\n \"enforced\": \"boolean\"}" : "}");
}

SecurityCalls AclCallsOf(const Context& context) { return {context.client, context.timeout_ms}; }

std::string TableOf(const Context& context, const std::vector<AclView>& acls) {
  Table table({"PERMISSION", "PRINCIPAL", "HOST", "OPERATION", "RESOURCE", "PATTERN", "NAME"});
  for (const AclView& acl : acls) {
    table.Add({{acl.permission, acl.permission == "deny" ? Tone::kBad : Tone::kPlain},
               acl.principal,
               acl.host,
               acl.operation,
               acl.resource_type,
               acl.pattern_type,
               acl.resource_name});
  }
  return table.ToString(context.output.color);
}

Status Print(const Context& context, const AclListView& view) {
  if (context.output.json) return context.output.Print(json::Acls(view.acls, view.enforced));
  for (const std::string& warning : view.warnings) {
    std::cerr << "jangada: warning: " << Printable(warning) << "\n";
  }
  const char* note = "\nnot enforced: the node that answered does not have security.acls: true\n";
  return context.output.Print(TableOf(context, view.acls) + (view.enforced ? "" : note));
}

Status CreateAcls(const Context& context, const AclArguments& given) {
  TRY_ASSIGN(const std::vector<AclView> acls, AclsOf(given));
  TRY(ConfirmNewAcls(context, acls));
  TRY_ASSIGN(const AclListView created, AclCallsOf(context).CreateAcls(acls));
  return Print(context, created);
}

Status ListAcls(const Context& context, const AclArguments& given) {
  TRY_ASSIGN(const std::vector<AclView> filters, AclFiltersOf(given));
  TRY_ASSIGN(const AclListView found, AclCallsOf(context).ListAcls(filters));
  return Print(context, found);
}

Status DeleteAcls(const Context& context, const AclArguments& given) {
  TRY_ASSIGN(const std::vector<AclView> filters, AclFiltersOf(given));
  if (given.principals.empty() && filters.front().resource_type.empty() && !given.all) {
    return Error{
        ErrorCode::kInvalidArgument,
        "name a principal or a resource, or give --all for those of everybody on everything"};
  }
  const Error none{ErrorCode::kNotFound,
                   "no ACL matches, so none was deleted; see `jangada acl list`"};
  if (!context.assume_yes && StdinIsTerminal()) {
    TRY_ASSIGN(const AclListView found, AclCallsOf(context).ListAcls(filters));
    if (found.acls.empty()) return none;
    const std::string warnings = WarningsFor(
        context, "you would lose rights of your own",
        [&filters](const PreviewCalls& preview) { return preview.DeleteAcls(filters); });
    TRY(Confirm(context, TableOf(context, found.acls) + warnings + "Delete " +
                             Counted(std::ssize(found.acls), "ACL") + "?"));
  }
  TRY_ASSIGN(const std::vector<AclView> deleted, AclCallsOf(context).DeleteAcls(filters));
  if (deleted.empty()) return none;
  return Answer(context, json::Acls(deleted, std::nullopt),
                TableOf(context, deleted) + "\ndeleted " + Counted(std::ssize(deleted), "ACL"));
}

/// Adds the arguments that all four commands share. Those that filter have no permission yet.
Command WithAclOptions(Command command, const std::shared_ptr<AclArguments>& given,
                       Status (*run)(const Context&, const AclArguments&)) {
  const bool filters = given->permission.empty();
  command.arguments = {{.names = "PRINCIPAL",
                        .target = &given->principals,
                        .help = "A user or a certificate's subject, with or without User:, or a "
                                "token's Group:NAME; '*' is everybody",
                        .required = !filters}};
  std::vector<Option> options = {
      {.names = "--topic",
       .value = "NAME",
       .target = &given->topics,
       .help = "A topic, or '*'; may be repeated",
       .comma_separated = true,
       .completion = Completion::kTopics},
      {"--group", "NAME", &given->groups, "A consumer group, or '*'; may be repeated"},
      {"--cluster", "", &given->cluster, "The cluster: its nodes, options, users and ACLs"},
      {"--transactional-id", "ID", &given->transactional_ids, "A transactional id, or '*'"},
      {"--prefixed", "", &given->prefixed, "The names are prefixes"},
      {.names = "--host",
       .value = "IP",
       .target = &given->hosts,
       .help = "Only for clients at this address, or in a range such as 10.0.0.0/8",
       .comma_separated = true},
      {.names = "--operation",
       .value = "LIST",
       .target = &given->operations,
       .help = "Of all, read, write, create, delete, alter, describe, describe-configs, "
               "alter-configs, cluster-action, idempotent-write",
       .comma_separated = true}};
  if (given->permission != "deny") {
    options.push_back({"--producer", "", &given->producer,
                       "Write, describe and create the topics, and use the transactional ids"});
    options.push_back(
        {"--consumer", "", &given->consumer, "Read and describe the topics, and read the groups"});
  }
  if (filters) {
    options.push_back(
        {"--match", "", &given->match, "Also the wildcards and prefixes that apply to the names"});
    options.push_back({.names = "--permission",
                       .value = "KIND",
                       .target = &given->permission,
                       .help = "Only ACLs of this kind",
                       .one_of = {"allow", "deny"}});
  }
  command.options.insert(command.options.begin(), options.begin(), options.end());
  command.run = [given, run](const Context& context) { return run(context, *given); };
  return command;
}

Command AllowRow() {
  const auto given = std::make_shared<AclArguments>();
  given->permission = "allow";
  const Command command = {
      .name = "allow",
      .about = "Allow operations on topics, groups, transactional ids or the cluster",
      .more =
          "It creates one ACL for each combination, all or none. Whoever may read, write, delete "
          "or alter a resource may also describe it.",
      .examples = {{"A producer", "jangada acl allow alice --producer --topic orders"},
                   {"A consumer of all that begins with shop.",
                    "jangada acl allow bob --consumer --topic shop. --group shop. --prefixed"},
                   {"A group of the identity provider",
                    "jangada acl allow Group:oidc:payments --producer --topic payments"},
                   {"A certificate that may look at the cluster",
                    "jangada acl allow CN=monitor --cluster --operation describe"}},
      .json = Shape(true),
      .also = {"create", "add", "grant"}};
  return WithAclOptions(command, given, CreateAcls);
}

Command DenyRow() {
  const auto given = std::make_shared<AclArguments>();
  given->permission = "deny";
  const Command command = {
      .name = "deny",
      .about = "Deny operations, whatever other ACLs allow",
      .more = "It does not bind super users.",
      .examples = {{"An exception to a prefix",
                    "jangada acl deny bob --topic shop.cards --operation all"}},
      .json = Shape(true)};
  return WithAclOptions(command, given, CreateAcls);
}

Command AclListRow() {
  const Command command = {
      .name = "list",
      .about = "The ACLs, or those that match",
      .more = "Names are compared as they are written: '*' selects the ACLs that say '*'.",
      .examples = {{"Those of a user", "jangada acl list alice"},
                   {"All that apply to a topic", "jangada acl list --topic shop.orders --match"}},
      .json = Shape(true),
      .also = {"ls", "describe", "show"}};
  return WithAclOptions(command, std::make_shared<AclArguments>(), ListAcls);
}

Command AclDeleteRow() {
  const auto given = std::make_shared<AclArguments>();
  const Command command = {
      .name = "delete",
      .about = "Delete the ACLs that match",
      .more = "It deletes what `jangada acl list` shows for the same arguments.",
      .options = {{"--all", "", &given->all, "Needed where no principal and no resource is named"}},
      .examples = {{"All of a user", "jangada acl delete alice"},
                   {"One role", "jangada acl delete alice --producer --topic orders"}},
      .json = Shape(false),
      .also = {"rm", "remove", "revoke"}};
  return WithAclOptions(command, given, DeleteAcls);
}

}  // namespace

Command AclCommands() {
  return {.name = "acl",
          .about = "Say who may do what, at both APIs",
          .examples = {{"A producer", "jangada acl allow alice --producer --topic orders"}},
          .also = {"acls"},
          .commands = {AllowRow(), DenyRow(), AclListRow(), AclDeleteRow()}};
}

}  // namespace jangada::client
