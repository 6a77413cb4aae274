// The transactions that a NodeReport names: those that have been open for long, and those that
// keep timing out. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "server/transactions/requests.h"

namespace jangada::v1 {
class NodeReport;
}

namespace jangada::server {

/// A report names so many partitions of a transaction.
inline constexpr size_t kReportedParticipants = 3;

/// `open`: of the transactional ids that the node coordinates.
void AddLongTransactions(std::vector<TransactionDescription> open, v1::NodeReport& report);
void AddTimeoutStreaks(const std::vector<TransactionDescription>& ids, v1::NodeReport& report);

}  // namespace jangada::server
