// The aborted transactions that a Fetch response names for one partition. Pure; any thread.
#pragma once

#include <span>
#include <vector>

#include "server/kafka/protocol/messages/01_fetch.h"
#include "server/partition/requests.h"

namespace jangada::server::kafka {

/// Those of `aborted` that have a batch or their marker in `served`, which may be fewer batches
/// than were read. Each begins at its first batch there, and they ascend. That means the same to a
/// client as Kafka's list, in the order of the markers; but kafkajs takes one entry a record from
/// the front, and shows aborted records where transactions interleave in any other list.
std::vector<FetchResponse::AbortedTransaction> AbortedListOf(
    std::span<const FetchedBatch> served, std::span<const AbortedRecords> aborted);

}  // namespace jangada::server::kafka
