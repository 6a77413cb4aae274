// jangada consume in the table of commands: its arguments, options and help.
#include <memory>

#include "base/invalid.h"
#include "client/cli/commands/commands.h"
#include "client/cli/commands/consume_command.h"
#include "client/cli/output/partition_table.h"

namespace jangada::client {
namespace {

Option FormatRow(ConsumeOptions* options) {
  return {.names = "--format",
          .value = "FORMAT",
          .target = &options->format,
          .help =
              "%k key, %v value, %o offset, %n topic, %p partition, %t timestamp in ms, %T the "
              "same as a time, %h headers, %% percent; \\n \\t \\r \\0 \\\\",
          .default_text = "%v\\n"};
}

std::vector<Option> ConsumeOptionRows(ConsumeOptions* options, bool* from_beginning) {
  return {
      {.names = "--from",
       .value = "PLACE",
       .target = &options->from,
       .help = "beginning, end, an offset, -N (the last N offsets of each partition), an age "
               "such as 5m or 1h30m, a time such as 2026-11-22, '2026-11-22 14:30' (both "
               "local) or 2026-11-22T04:00:00Z, or @milliseconds since 1970",
       .default_text = "beginning",
       .refuses_empty = true},
      {.names = "--from-beginning",
       .target = from_beginning,
       .help = "The same as --from beginning"},
      {.names = "--until",
       .value = "PLACE",
       .target = &options->until,
       .help = "Where to stop, before that record; the same places",
       .default_text = "the end, as it is at the start"},
      PartitionOption(&options->partitions),
      {.names = "-k,--key",
       .value = "K",
       .target = &options->keys,
       .help = "Only the records with this key; may be repeated. All partitions are searched"},
      {.names = "-g,--group",
       .value = "GROUP",
       .target = &options->group,
       .help = "Join this consumer group: share the partitions with its members, begin at its "
               "offsets (at --from where it has none), and commit what is done, as "
               "--queue defines it"},
      {.names = "--incremental",
       .target = &options->incremental,
       .help = "With --group: give up only the partitions that move, as Kafka's consumers do "
               "with group.protocol=consumer; such a member may join beside Kafka's"},
      {.names = "--queue",
       .value = "QUEUE",
       .target = &options->queue,
       .help = "Work in this queue, which is created if need be: share the records with its "
               "workers, accept each once it is done, and stop when none is waiting. A record is "
               "done once a file or a terminal has it, or the reader of a pipe takes the next. "
               "The reader's last record is done when the input ends, or if the reader is still "
               "there shortly before the lock ends: after 24s by default, and in a group",
       .refuses_empty = true},
      {.names = "-n,--count",
       .value = "N",
       .target = &options->count,
       .help = "Stop after N records; waits for them, and fails if they do not come within "
               "--timeout",
       .at_least = 1},
      {.names = "-f,--follow",
       .target = &options->follow,
       .help = "Print new records until interrupted"},
      {.names = "--latest",
       .target = &options->latest,
       .help = "Print only the present value of each key, as key, tab and value, once all is "
               "read. Deleted keys and records without a key are left out. Each partition "
               "counts by itself"},
      {.names = "--max-memory",
       .value = "SIZE",
       .target = &options->max_memory,
       .help = "What --latest holds at most; a topic with more is read several times"},
      {.names = "--isolation",
       .value = "LEVEL",
       .target = &options->isolation,
       .help = "Whether records of open and aborted transactions are left out, or printed",
       .one_of = {kReadCommitted, "read-uncommitted"},
       .default_text = kReadCommitted},
      FormatRow(options)};
}

}  // namespace

Command ConsumeRow() {
  const auto options = std::make_shared<ConsumeOptions>();
  const auto from_beginning = std::make_shared<bool>();
  return {
      .name = "consume",
      .about = "Print records; stops at the end that the topic had at the start, by default",
      .more =
          "Records of one partition come in the order of their offsets, partitions in any order. "
          "It continues when leaders change, waits for the transactions that were open at its "
          "start, and gives up when nothing comes for --timeout before "
          "the end is reached. --follow ends only by an interrupt, with 0, and reports on stderr "
          "what it waits for when no node can be reached. With --timeout it waits only so long for "
          "its first node. If one of several topics is deleted, it reads the others on.",
      .arguments = {{.names = "TOPIC",
                     .target = &options->topics,
                     .help = "The topics' names",
                     .required = true,
                     .comma_separated = true,
                     .completion = Completion::kTopics}},
      .options = ConsumeOptionRows(options.get(), from_beginning.get()),
      .examples = {{"All records", "jangada consume events"},
                   {"The last five of each partition, then every new one",
                    "jangada consume events --from -5 --follow"},
                   {"Two topics, from five minutes ago on",
                    "jangada consume orders refunds --from 5m -f --format '%n %v\\n'"},
                   {"With everything that belongs to a record, as `produce --json` reads it",
                    "jangada consume events -o json"},
                   {"One customer's records of the last day",
                    "jangada consume orders refunds --key alice --from 1d"},
                   {"What is new since the last time", "jangada consume events --group audit"},
                   {"Take one job", "jangada consume jobs --queue mailers --count 1"},
                   {"The present value of each key", "jangada consume customers --latest"},
                   {"One hour",
                    "jangada consume events --from 2026-11-22T04:00:00Z --until "
                    "2026-11-22T05:00:00Z"}},
      .json = R"({"topic": "string", "partition": "integer", "offset": "integer",
 "timestamp_ms": "integer",
 "key?": "string|null", "key_base64?": "string",
 "value?": "string|null", "value_base64?": "string",
 "headers": [{"name": "string", "name_base64?": "string",
              "value?": "string|null", "value_base64?": "string"}]})",
      .also = {"read", "subscribe", "sub", "tail", "fetch", "cat"},
      .run = [options, from_beginning](const Context& context) -> Status {
        if (*from_beginning && !options->from.empty())
          return Invalid("give --from or --from-beginning, not both");
        if (*from_beginning) options->from = "beginning";
        return ConsumeCommand(context, *options);
      }};
}

}  // namespace jangada::client
