// How a node tells the others that its ProducerBudget runs short, so that the leaders of its
// followers keep to that budget too. A node without pressure sends nothing. A program that does not
// know the call answers with an error, and goes on as before. Any thread.
#pragma once

#include "base/bytes.h"
#include "base/ids.h"
#include "base/result.h"
#include "server/cluster/cluster_metadata.h"
#include "server/partition/producer_budget.h"
#include "server/replication/transport.h"

namespace jangada::server {

/// Its payload is the pressure, in one byte.
inline constexpr const char* kProducerPressureMethod = "producers.pressure";

/// To be called about once a second. It also tells `jangada status`.
void ReportProducerPressure(ProducerBudget& budget, NodeId self, const ClusterMetadata& metadata,
                            Transport& transport);

/// `budget` may be null.
Result<Bytes> AnswerProducerPressure(ProducerBudget* budget, NodeId from, const PeerCall& call);

}  // namespace jangada::server
