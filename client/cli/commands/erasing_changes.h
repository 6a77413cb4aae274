// The questions before a change of settings that would delete data or move keys. Without a terminal
// such a change is refused, and with --yes nothing is even looked up. Where the loss cannot be
// counted, the question says so: a cluster in trouble must still take the change.
#pragma once

#include <string>
#include <vector>

#include "client/admin/security.h"
#include "client/cli/context.h"

namespace jangada::client {

/// As Confirm, for a change that loses no record now, but needs --yes where nobody can answer.
Status ConfirmRisk(const Context& context, const std::string& question);

/// Before a topic is compacted for the first time. kFailedPrecondition: it was not confirmed.
Status ConfirmCompaction(const Context& context, const std::string& topic);

/// Asks if the node warns of the change, or gives no estimate. The same error, or the node's
/// refusal.
Status ConfirmTopicChanges(const Context& context, const std::string& topic,
                           const ConfigChanges& changes);

/// `changes` with the value of topics.default_retention_ms in place of a reset of retention.ms. The
/// change may go to an older node, which would not apply the default that the estimate assumes.
Result<ConfigChanges> ResolveRetentionReset(const Context& context, const std::string& topic,
                                            ConfigChanges changes);

/// Before a topic whose records have keys gets more partitions. Errors as of ConfirmTopicChanges.
Status ConfirmGrowth(const Context& context, const std::string& topic, int32_t partitions);

/// What the node says of a move that leaves a partition with fewer replicas. Errors: its refusal.
Result<std::string> WarningsOfMove(const Context& context, const TopicPartition& where,
                                   const std::vector<int32_t>& replicas);

/// On a terminal, before the caller loses a right of its own. Errors: also the node's refusal.
Status ConfirmNewAcls(const Context& context, const std::vector<AclView>& acls);

/// Options that erase topics in the trash, or the offsets of groups. As ConfirmTopicChanges.
Status ConfirmOptionChanges(const Context& context, const ConfigChanges& changes);

/// Fails where some leader does not answer, or the topic is compacted and not empty.
Result<int64_t> CountRecords(const Context& context, const std::string& topic);

/// "its 600 records", or "its records" where they could not be counted.
std::string ItsRecords(const Result<int64_t>& count);

}  // namespace jangada::client
