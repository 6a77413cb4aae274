// What the commands about topics and partitions share: which partitions are meant, and the table of
// them.
#pragma once

#include <string>
#include <vector>

#include "client/cli/context.h"
#include "client/cli/output/partition_report.h"
#include "client/cli/output/table.h"
#include "client/cli/parser/command.h"

namespace jangada::client {

/// --partition N, which may be repeated.
Option PartitionOption(std::vector<int32_t>* partitions);

/// The partitions `asked` for, or all of the topic's. kUnknownTopic, kNotFound.
Result<std::vector<int32_t>> PartitionsOf(const Context& context, const std::string& topic,
                                          const std::vector<int32_t>& asked);
/// The id of the topic that has this name now.
Result<std::string> TopicIdOf(const Context& context, const std::string& topic);

/// In which colour it is shown.
Tone ToneOf(Standing standing);

/// Names the open transaction at which readers wait. REQUIRES: the partition has one.
std::string HoldingText(const PartitionStateView& state);

/// A row a partition; then a line for each whose readers wait for an open transaction.
std::string PartitionTable(const std::vector<PartitionReport>& reports, bool with_topic,
                           bool color);

/// The state of one partition, as its leader tells it. kUnknownTopic, kNotFound.
Result<PartitionStateView> DescribePartition(const Context& context, const TopicPartition& where,
                                             int64_t timeout_ms);

/// A partition in JSON (Command::json).
inline constexpr const char* kPartitionShape = R"(
  {"topic": "string", "partition": "integer",
   "state": "string", "why": "string|null",
   "leader": "integer|null", "leader_epoch": "integer|null",
   "desired_replicas": ["integer"], "voters": ["integer"], "caught_up": ["integer"],
   "start": "integer|null", "end": "integer|null",
   "holding_transaction?": {"transactional_id": "string|null", "last_stable_offset": "integer",
                            "start_ms": "integer"},
   "compaction?": {"bytes": "integer", "dirty_bytes": "integer", "clean_point": "integer",
                   "cleaned_on_leader": "integer", "cleaned_everywhere": "integer",
                   "delete_horizon": "integer", "waiting_for": ["integer"], "absent": ["integer"],
                   "failure": "string|null", "failed_node": "integer|null",
                   "last_pass?": {"end_ms": "integer", "duration_ms": "integer",
                                  "removed_records": "integer"}},
   "replicas": [{"node": "integer", "voter": "boolean", "live": "boolean",
                 "caught_up": "boolean", "lag_entries": "integer"}]})";

}  // namespace jangada::client
