// The questions before a change of settings that would delete data. Without a terminal such a
// change is refused, and with --yes nothing is even looked up. Where the loss cannot be counted,
// the question says so: a cluster in trouble must still take the change.
#pragma once

#include <string>

#include "client/cli/context.h"

namespace jangada::client {

/// Before a topic is compacted for the first time. kFailedPrecondition: it was not confirmed.
Status ConfirmCompaction(const Context& context, const std::string& topic);

/// Compaction, or retention by age or size that deletes records at once. The same error.
Status ConfirmTopicChanges(const Context& context, const std::string& topic,
                           const ConfigChanges& changes);

/// `changes` with the value of topics.default_retention_ms in place of a reset of retention.ms, so
/// that ConfirmTopicChanges asks about what will happen. Asks itself if the caller cannot read that
/// option. The same error.
Result<ConfigChanges> ResolveRetentionReset(const Context& context, const std::string& topic,
                                            ConfigChanges changes);

/// Options that erase topics in the trash, or the offsets of groups. The same error.
Status ConfirmOptionChanges(const Context& context, const ConfigChanges& changes);

/// Fails where some leader does not answer, or the topic is compacted and not empty.
Result<int64_t> CountRecords(const Context& context, const std::string& topic);

/// "its 600 records", or "its records" where they could not be counted.
std::string ItsRecords(const Result<int64_t>& count);

}  // namespace jangada::client
