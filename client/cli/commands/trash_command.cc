#include "client/cli/commands/trash_command.h"

#include <memory>

#include "client/admin/trash.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/erasing_changes.h"
#include "client/cli/output/json.h"
#include "client/cli/output/maintenance_json.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/values.h"

namespace jangada::client {
namespace {

struct TrashOptions {
  std::string name;
  std::string id;
  std::string new_name;
  bool purge = false;
};

TrashCalls TrashCallsOf(const Context& context) { return {context.client, context.timeout_ms}; }

Option DeletedTopicArgument(std::string* name) {
  return {
      .names = "TOPIC", .target = name, .help = "The name that the topic had", .required = true};
}

/// The question says whether the deletion can be undone, which only the cluster knows.
Status ConfirmDeletion(const Context& context, const TrashOptions& options) {
  if (context.assume_yes) return {};
  TRY_ASSIGN(const TrashView trash,
             options.purge ? Result<TrashView>(TrashView()) : TrashCallsOf(context).List());
  const bool is_permanent = trash.retention_ms == 0;
  if (!is_permanent && !MayAsk(context)) return {};
  const Result<int64_t> records = CountRecords(context, options.name);
  if (!records.ok() && records.error().code == ErrorCode::kUnknownTopic) return records.error();
  const std::string question = "delete topic " + options.name + " with " + ItsRecords(records);
  if (is_permanent) {
    return ConfirmLoss(context, question + " permanently?",
                       [&records] { return !records.ok() || *records > 0; });
  }
  return Confirm(context, question + " (`jangada topic undelete` works for " +
                              DurationText(trash.retention_ms) + ", while the disks have space)?");
}

/// False also where the cluster does not say.
bool HasNoTrash(const Context& context) {
  const Result<TrashView> trash = TrashCallsOf(context).List();
  return trash.ok() && trash->retention_ms == 0 && trash->topics.empty();
}

Status DeleteTopic(const Context& context, const TrashOptions& options) {
  TRY(ConfirmDeletion(context, options));
  TRY(options.purge ? TrashCallsOf(context).Erase(options.name)
                    : context.client.DeleteTopic(options.name, context.timeout_ms));
  const bool permanently = options.purge || (!context.output.json && HasNoTrash(context));
  return Answer(context, json::DeletedTopic(options.name),
                "deleted topic " + options.name + (permanently ? " permanently" : ""));
}

Status ListTrash(const Context& context) {
  TRY_ASSIGN(const TrashView trash, TrashCallsOf(context).List());
  if (context.output.json) return context.output.Print(json::Trash(trash));
  if (trash.retention_ms == 0 && trash.topics.empty()) {
    return context.output.Print("deleted topics are erased at once: trash.retention_ms is 0\n");
  }
  Table table({"TOPIC", "PARTITIONS", "REPLICAS", "DELETED", "EXPIRES", "ID"});
  for (const TrashView::Topic& topic : trash.topics) {
    table.Add({topic.name, topic.partitions, topic.replicas, TimeText(topic.deleted_at_ms),
               TimeText(topic.deleted_at_ms + trash.retention_ms), topic.id});
  }
  return context.output.Print(table.ToString(context.output.color));
}

Status UndeleteTopic(const Context& context, const TrashOptions& options) {
  const Status undeleted = TrashCallsOf(context).Undelete(
      options.name, std::string(Trimmed(options.id)), options.new_name);
  if (!undeleted.ok()) {
    Error error = undeleted.error();
    if (error.message.ends_with("a new name")) error.message += " with --as";
    return error;
  }
  const bool renamed = !options.new_name.empty();
  return Answer(context, json::UndeletedTopic(renamed ? options.new_name : options.name),
                "undeleted topic " + options.name + (renamed ? " as " + options.new_name : ""));
}

Status PurgeTopic(const Context& context, const TrashOptions& options) {
  const std::string which = options.id.empty() ? "every" : "that";
  TRY(ConfirmLoss(context,
                  "erase " + which + " deleted topic called " + options.name + " permanently?"));
  TRY(TrashCallsOf(context).Purge(options.name, std::string(Trimmed(options.id))));
  return Answer(context, json::DeletedTopic(options.name),
                "purged " + options.name + " from the trash");
}

}  // namespace

Command DeleteTopicRow() {
  const auto options = std::make_shared<TrashOptions>();
  return {
      .name = "delete",
      .about = "Delete a topic with all its records",
      .more =
          "The topic is gone for clients at once, and its name is free. Its records stay in the "
          "trash for a day (trash.retention_ms) while the disks have space; until then `jangada "
          "topic undelete` brings it back. Asks first on a terminal. Without one, "
          "it needs --yes to delete records permanently.",
      .arguments = {TopicArgument(&options->name)},
      .options = {{.names = "--purge",
                   .target = &options->purge,
                   .help = "Erase it permanently and free its space, bypassing the trash"}},
      .examples = {{"Without confirmation", "jangada topic delete events --yes"},
                   {"Permanently", "jangada topic delete events --purge"}},
      .json = R"({"topic": "string", "deleted": "boolean"})",
      .also = {"rm", "remove", "drop", "destroy"},
      .run = [options](const Context& context) { return DeleteTopic(context, *options); }};
}

Command TrashRow() {
  return {.name = "trash",
          .about = "The deleted topics that can still be undeleted",
          .more = "A topic is purged before it expires if a disk that holds it runs short.",
          .examples = {{"Oldest first", "jangada topic trash"}},
          .json = R"({"topics": [
  {"topic": "string", "id": "string", "partitions": "integer", "replicas": "integer",
   "deleted_at_ms": "integer"}],
 "retention_ms": "integer"})",
          .also = {"list-deleted", "bin"},
          .run = ListTrash};
}

Command UndeleteTopicRow() {
  const auto options = std::make_shared<TrashOptions>();
  return {.name = "undelete",
          .about = "Bring a deleted topic back from the trash",
          .more =
              "It has its id, its settings and its records at their offsets. Under its old name it "
              "also has the offsets that consumer groups committed.",
          .arguments = {DeletedTopicArgument(&options->name)},
          .options = {{.names = "--as",
                       .value = "NAME",
                       .target = &options->new_name,
                       .help = "A new name for it, where another topic has taken the old one"},
                      {.names = "--id",
                       .value = "ID",
                       .target = &options->id,
                       .help = "Which one, where the trash holds several topics of that name"}},
          .examples = {{"Undo a deletion", "jangada topic undelete events"},
                       {"Beside a new topic of its name",
                        "jangada topic undelete events --as events-old"}},
          .json = R"({"topic": "string", "undeleted": "boolean"})",
          .also = {"restore", "recover", "undo", "undrop"},
          .run = [options](const Context& context) { return UndeleteTopic(context, *options); }};
}

Command PurgeTopicRow() {
  const auto options = std::make_shared<TrashOptions>();
  return {.name = "purge",
          .about = "Erase a deleted topic from the trash permanently",
          .more =
              "Never touches a live topic; `jangada topic trim` empties one. Asks first, or "
              "needs --yes.",
          .arguments = {DeletedTopicArgument(&options->name)},
          .options = {{.names = "--id",
                       .value = "ID",
                       .target = &options->id,
                       .help = "Which one",
                       .default_text = "every deleted topic of that name"}},
          .examples = {{"Free its space now", "jangada topic purge events --yes"}},
          .json = R"({"topic": "string", "deleted": "boolean"})",
          .also = {"erase"},
          .run = [options](const Context& context) { return PurgeTopic(context, *options); }};
}

}  // namespace jangada::client
