// What a reader gets of a fetch where the node does the work of a Kafka client: it drops markers
// and aborted batches, and says where reading goes on. Pure; any thread.
#pragma once

#include <cstdint>

#include "server/partition/requests.h"

namespace jangada::server {

/// `fetched`, from `offset` on, without markers and without the batches that its `aborted` names,
/// and with `next_offset` set.
FetchResult WithoutHiddenBatches(FetchResult fetched, int64_t offset);

}  // namespace jangada::server
